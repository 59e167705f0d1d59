using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Backups;

/// <summary>
/// Decides when a restore may load (import) a dump into a database. The database starts on a new copy of its volume (a
/// Docker volume on one node), in a task that is isolated: it gets no traffic until the import has ended. Pure.
/// </summary>
internal sealed class LoadReadiness(StateSnapshot state, BackupRun run, Volume copy, DateTimeOffset now)
{
    /// <summary>For pulling the image and initializing the database.</summary>
    public static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(15);

    /// <summary>The wait after the task is ready. Ready normally means listening (<see cref="Assignment.MustListen"/>),
    /// so the delays are for images without ports, and for nodes of version 0.4 and earlier.</summary>
    private static readonly TimeSpan ShortDelay = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LongDelay = TimeSpan.FromSeconds(30);

    /// <returns>null if the restore command can run</returns>
    public string? ReasonToWait()
    {
        if (DumpLoads.IsolatedUsersOf(state, copy).FirstOrDefault(task => task.Status.IsServing) is { } ready)
        {
            // Restored files need no initialization, so they get the short delay too.
            var needsShortDelay = HasHealthCheck(state.SpecOf(ready)) || run.CopiesFiles;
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

    /// <summary>The task may mount further volumes (siblings) that are being restored, and needs all of them.</summary>
    private string? StartError()
    {
        var siblings = new VolumeSiblings(state, run.Namespace).MountedWith(run.Volume).ToHashSet();
        var restores = state.All(StoredKinds.BackupRuns).Values.Where(other =>
            other.IsRestore && other.Namespace == run.Namespace && siblings.Contains(other.Volume)).ToList();
        if (restores.Find(other => other.Phase == BackupPhase.Failed && other.PhaseStartedAt > run.Meta.CreatedAt)
            is { } failed)
            return $"the restore of volume {failed.Volume}, which the same task mounts, failed";
        // The timeout starts only when the last of these restores has reached this phase.
        if (restores.Exists(other => !other.IsFinished && other.Phase != BackupPhase.Starting))
            return null;
        return now - restores.Append(run).Max(other => other.PhaseStartedAt) > StartTimeout
            ? $"no task became ready on the new copy in {StartTimeout.TotalMinutes:0} minutes: {ReasonToWait()}"
            : null;
    }

    public static string EmptyCopyAdvice(Volume copy) => "If the database cannot start on its files, add "
        + $"--node {copy.Hostname} to load the dump into an empty copy of the volume";

    /// <summary>The newest task, placed or waiting, that mounts the copy writable and is not a job's.</summary>
    public static ServiceTask? WriterOf(StateSnapshot state, Volume copy) =>
        new VolumeSiblings(state, copy.Namespace).ServicesOf(copy.DisplayName)
            .SelectMany(service => state.TasksOf(service.Id).Values)
            .Where(task => task.Run == 0 && VolumeMounts.NeedsVolumes(task)
                && DumpLoads.IsWritable(copy, VolumeMounts.Of(state, task)))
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
            + (run.CopiesFiles ? $". {EmptyCopyAdvice(copy)}" : "");
    }

    private static bool HasHealthCheck(ServiceSpec spec) =>
        spec.Template.Container.Health is { Test: [not "NONE", ..] } || ProbeOptions.DelaysReadiness(spec.Labels);
}
