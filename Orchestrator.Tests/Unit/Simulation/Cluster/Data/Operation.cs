namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// What users and faults do. Each seed enables a random subset, because one operation often repairs or hides what
/// another has broken.
/// </summary>
internal enum Operation
{
    BackUp, Move, Restore, Reset, RemoveVolume, RemoveStale, RemoveInEngines, Cancel,
    Deploy, Push, CleanUp, RollBack, StartOver, Constrain, Scale, DeletePod, UsePullSecrets,
    Drain, RemoveLabel, RemoveNode, Rebalance, PruneImages, ChangeLoad, Activate,
    FillMemory, Reboot, RestoreCluster,
}
