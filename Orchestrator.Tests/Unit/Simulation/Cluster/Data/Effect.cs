namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Effects that the seeds must reach together, so that no check passes for lack of events.</summary>
internal enum Effect
{
    StoppedBackup, LiveBackup, DumpBackup, ScheduledBackup, BackupOfEmptiedVolume, SnapshotExpired,
    FileRestore, DumpRestore, DumpRestoreOfLostVolume, RestoreOfEmptiedVolume, RestoreInNamespace,
    Move, MoveByDrain, VolumeReset, StaleCopyRemoved, VolumeRemoved, StandaloneMount,
    Update, Rollback, CanaryPromoted, CanaryRolledBack, Drain, Rebalance, ScaledUp, ScaledDown, Idle, Activated,
    ImageCopied, ImagePruned, SecretRemoved, ConfigRemoved, NetworkRemoved, RemovalRefused,
    ResumedWithoutManagers, HandedOverWithoutManagers, ClusterRestored, RestoredStateHadOldCopy,
    GlobalUpdate, ConstraintApplied, MistypedConstraint, MovedByLabel, PodDeleted, PullSecretRemoved,
    NodeRemoved, NodeHadData, MemoryEviction, BoundPathUnderPressure, RestartedAfterReboot, MemberStopped,
    RequestDuringLoad, ImageVolumeKept, ImageVolumeRenewed, ImageVolumeMoved, ImageVolumeRestored,
    ImageVolumeLeftBehind, TwoTasksWrote, FirstWriteAtStop, ReplicasSharedVolume, FolderReused, FolderMoved,
    FolderReplaced,
}
