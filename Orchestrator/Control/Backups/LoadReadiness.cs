using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Decides when a restore may load a database dump into a node's new copy of the volume. The database first
/// starts on that copy in an isolated task, which gets no traffic until the dump is loaded. Pure.</summary>
internal sealed class LoadReadiness(StateSnapshot state, BackupRun run, Volume copy, DateTimeOffset now)
{
    /// <summary>The time allowed for pulling the image and initializing the database.</summary>
    public static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(15);

    /// <summary>The delays between readiness and the load, because a ready database may not listen yet. The long one
    /// is for an empty copy without a health check, where nothing shows that the initialization has ended.</summary>
    /// <remarks><see cref="Assignment.MustListen"/> needs an image that declares a port.</remarks>
    private static readonly TimeSpan ShortDelay = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LongDelay = TimeSpan.FromSeconds(30);

    /// <returns>null if the restore command can run</returns>
    public string? ReasonToWait()
    {
        var isolatedTasks = DumpLoads.IsolatedUsersOf(state, copy);
        if (isolatedTasks.FirstOrDefault(task => task.Status.IsServing) is { } ready)
        {
            // A copy that starts with the old volume's files needs no initialization, so the short delay is enough.
            var needsShortDelay = HasHealthCheck(state.SpecOf(ready)) || run.Kind == RunKind.DumpIntoClone;
            if (now - ready.RunningSince >= (needsShortDelay ? ShortDelay : LongDelay))
                return null;
            return $"task {state.NameOf(ready)} " + (needsShortDelay
                ? "is starting"
                : $"has no health check, so it gets {LongDelay.TotalSeconds:0} s to initialize");
        }
        if (WriterOf(state, copy) is not { } writer)
            return "no task writes to the volume";
        return $"task {state.NameOf(writer)} is starting"
            + (writer.Status.Error is { Length: > 0 } error ? $": {error}" : "");
    }

    /// <returns>why the restore fails; null if it may continue to wait</returns>
    public string? FailureReason() => RunTransitions.NodeProblemOf(state.Node(copy.NodeId), copy.Hostname)
        ?? CrashLoopError() ?? StartError();

    /// <summary>The task may mount other volumes that are being restored too, and needs all of them to start.</summary>
    private string? StartError()
    {
        // The restore of a volume that this run has copied waits for this run's lock, so it must not be awaited.
        var taskVolumes = new VolumeSiblings(state, run.Namespace).MountedWith(run.Volume)
            .Except(run.CopiedSiblings).ToHashSet();
        var restores = state.All(StoredKinds.BackupRuns).Values.Where(other =>
            other.IsRestore && other.Namespace == run.Namespace && taskVolumes.Contains(other.Volume)).ToList();
        var failedMeanwhile = restores.Find(
            other => other.Phase == BackupPhase.Failed && other.PhaseStartedAt > run.Meta.CreatedAt);
        if (failedMeanwhile is not null)
            return $"the restore of volume {failedMeanwhile.Volume}, which the same task mounts, failed";
        // The timeout starts only when the last of these restores has reached this phase.
        if (restores.Exists(other => !other.IsFinished && other.Phase != BackupPhase.Starting))
            return null;
        return now - restores.Append(run).Max(other => other.PhaseStartedAt) > StartTimeout
            ? $"no task became ready on the new copy in {StartTimeout.TotalMinutes:0} minutes: {ReasonToWait()}"
            : null;
    }

    public static string EmptyCopyAdvice(Volume copy) => "If the database cannot start on its files, add "
        + $"--node {copy.Hostname} to load the dump into an empty copy of the volume";

    /// <summary>The newest task, scheduled or pending, that mounts the copy read-write.</summary>
    public static ServiceTask? WriterOf(StateSnapshot state, Volume copy) =>
        new VolumeSiblings(state, copy.Namespace).ServicesOf(copy.DisplayName)
            .SelectMany(service => state.TasksOf(service.Id).Values)
            .Where(task => !task.IsOfJob())
            .Where(task => VolumeMounts.NeedsVolumes(task) && VolumeMounts.CanWrite(state, task, copy))
            .MaxBy(task => task.Meta.CreatedAt);

    private string? CrashLoopError()
    {
        if (WriterOf(state, copy) is not { } writer)
            return null;
        var failed = state.TasksOf(writer.ServiceId).Values.Where(task =>
            task is { IsIsolated: true, Status.State: TaskState.Failed } && task.Meta.CreatedAt > run.Meta.CreatedAt);
        if (failed.Count() < Defaults.CrashLoopFailures)
            return null;
        return $"the task on the new copy keeps failing: {failed.MaxBy(task => task.Meta.CreatedAt)!.Status.Error}"
            + (run.Kind == RunKind.DumpIntoClone ? $". {EmptyCopyAdvice(copy)}" : "");
    }

    private static bool HasHealthCheck(ServiceSpec spec) =>
        spec.Template.Container.Health is { Test: [not "NONE", ..] } || ProbeOptions.DelaysReadiness(spec.Labels);
}
