using System.Diagnostics;

namespace Orchestrator.Control.Backups;

/// <summary>The phases of each kind of backup and restore, and the work of the node in each. Pure.</summary>
/// <remarks>Every run begins as Queued, ends as Succeeded after its last phase, and can fail in any phase.</remarks>
internal static class RunPhases
{
    private static Step[] Of(BackupRun run) => run.Kind switch
    {
        RunKind.ColdBackup =>
        [
            new(BackupPhase.Preparing, ResticOperation.Prepare),
            new(BackupPhase.Precopying, ResticOperation.Precopy),
            new(BackupPhase.Stopping),
            new(BackupPhase.Saving, ResticOperation.BackUpStopped),
            new(BackupPhase.Pruning, ResticOperation.Prune),
        ],
        RunKind.LiveBackup =>
        [
            new(BackupPhase.Preparing, ResticOperation.Prepare),
            new(BackupPhase.Saving, ResticOperation.BackUpLive),
            new(BackupPhase.Pruning, ResticOperation.Prune),
        ],
        RunKind.DumpBackup or RunKind.ClusterBackup =>
        [
            new(BackupPhase.Preparing, ResticOperation.Prepare),
            new(BackupPhase.Saving, ResticOperation.BackUpStream),
            new(BackupPhase.Pruning, ResticOperation.Prune),
        ],
        RunKind.FileRestore =>
        [
            new(BackupPhase.Preparing, ResticOperation.List),
            new(BackupPhase.Restoring, ResticOperation.RestoreFiles),
            new(BackupPhase.Stopping),
            .. run.SwitchesFolder ? [new(BackupPhase.Switching, ResticOperation.SwitchFolder)] : (Step[])[],
        ],
        RunKind.DumpInPlace =>
        [
            new(BackupPhase.Preparing, ResticOperation.List),
            new(BackupPhase.Importing, ResticOperation.RestoreStream),
        ],
        RunKind.DumpIntoEmptyCopy =>
        [
            new(BackupPhase.Preparing, ResticOperation.List),
            new(BackupPhase.Stopping),
            new(BackupPhase.Starting),
            new(BackupPhase.Importing, ResticOperation.RestoreStream),
        ],
        RunKind.DumpIntoClone =>
        [
            new(BackupPhase.Preparing, ResticOperation.List),
            new(BackupPhase.Stopping),
            new(BackupPhase.Restoring, ResticOperation.CopyVolume),
            new(BackupPhase.Starting),
            new(BackupPhase.Importing, ResticOperation.RestoreStream),
        ],
    };

    /// <returns>the node's work in the current phase; null if the run only waits, or has ended</returns>
    public static ResticOperation? Operation(this BackupRun run) => StepsFrom(run, run.Phase).FirstOrDefault().Work;

    /// <summary>Whether the node has work in the current phase or a later one. False for a queued run.</summary>
    public static bool HasOperationsLeft(this BackupRun run) =>
        StepsFrom(run, run.Phase).Any(step => step.Work is not null);

    public static BackupPhase NextPhase(this BackupRun run) => run.PhaseAfter(run.Phase);

    public static BackupPhase PhaseAfter(this BackupRun run, BackupPhase phase) => StepsFrom(run, phase) switch
    {
        [_, var next, ..] => next.Phase,
        [_] => BackupPhase.Succeeded,
        [] => throw new UnreachableException($"a run of the kind {run.Kind} has no phase {phase}"),
    };

    private static Step[] StepsFrom(BackupRun run, BackupPhase phase) =>
        [.. Of(run).SkipWhile(step => step.Phase != phase)];

    private readonly record struct Step(BackupPhase Phase, ResticOperation? Work = null);
}
