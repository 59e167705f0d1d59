using Orchestrator.Control.Services;
using Orchestrator.Control.StoredData;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>The runs of one one-shot: the stored records, brought up to date with its tasks. Every reader therefore
/// sees a run that the leader has yet to store. Pure.</summary>
public sealed class OneShotHistory(StateSnapshot state, Service service)
{
    private const int MaxRuns = 10;

    /// <summary>Oldest first. A run that was cancelled before it started is not listed.</summary>
    public ImmutableArray<OneShotRun> Runs
    {
        get
        {
            if (field.IsDefault)
                field = UpToDateRuns();
            return field;
        }
    }

    /// <summary>The run of the current spec, if it has not ended. It may be waiting to start.</summary>
    public OneShotRun? UnderWay => !service.IsHeld && Runs is [.., { Outcome: JobOutcome.Active } run] ? run : null;

    /// <summary>Without a run that still waits to start.</summary>
    public ImmutableArray<OneShotRun> Started => Runs.RemoveAll(run => !HasStarted(run));

    /// <summary>Whether the service is a one-shot with records. A Helm hook follows Helm's rules instead.</summary>
    public static bool IsKept(StateSnapshot state, Service service) => MayBeKept(service)
        && (service.IsHeld || OneShots.IsDeclared(service.Spec) || OneShots.DependentsOf(state, service).Any());

    public static bool MayBeKept(Service service) =>
        OneShots.RunsToCompletion(service) && !ServiceOptions.Schedule.IsSet(service.Spec)
        && !service.Spec.Labels.ContainsKey(WorkloadLabels.Hook);

    public static bool HasNoReplicas(StateSnapshot state, Service service) =>
        service.Spec.Mode.Kind == ModeKind.Replicated && state.ReplicasOf(service) == 0;

    /// <returns>the change that stores a new run or outcome; null if the records are up to date</returns>
    public static Change? Unstored(StateSnapshot state, Service service)
    {
        if (!IsKept(state, service) && !FinishedServices.HasRecords(state, service))
            return null;
        var stored = service.OneShot ?? new();
        var current = stored with { Runs = new OneShotHistory(state, service).Runs };
        return Canonical.Same(stored, current) ? null : Change.Update(service with { OneShot = current });
    }

    /// <summary>The revisions that later decisions compare with: of the last run, of one that follows it, and of the
    /// completed ones, to whose images the stack may return.</summary>
    public static IEnumerable<ulong> NeededRevisions(Service service)
    {
        var runs = service.OneShot?.Runs ?? [];
        return runs.Where(run => run.Outcome == JobOutcome.Complete).Concat(runs.TakeLast(2))
            .Select(run => run.Revision);
    }

    public static ImmutableArray<OneShotRun> Trimmed(IEnumerable<OneShotRun> runs) => [.. runs.TakeLast(MaxRuns)];

    /// <returns>null if the run's revision has expired</returns>
    public ServiceSpec? SpecOf(OneShotRun run) => state.Revision(service.Id, run.Revision)?.Spec;

    /// <returns>the digest of the run's image; null if its revision has expired</returns>
    public string? ImageOf(OneShotRun run) => SpecOf(run) is { } spec ? DeployedImages.DigestOf(spec) : null;

    /// <summary>The last known digests of the project files.</summary>
    public ImmutableSortedDictionary<string, string> KnownFiles => KnownFilesAfter(Runs.LastOrDefault());

    public OneShotRun? LastRunOf(ulong revision) => Runs.LastOrDefault(run => HasTemplateOf(run, revision));

    public bool HasStarted(OneShotRun run) => run.Outcome != JobOutcome.Active
        || TasksOf(run).Any(task => OneShots.MayBeRunning(state, task) || task.Restart is { Failures: > 0 }
            || (task.IsDesiredToRun() && WasTried(task)));

    private ImmutableArray<OneShotRun> UpToDateRuns()
    {
        var runs = service.OneShot?.Runs ?? [];
        var hasCurrentRun = !service.IsHeld && !HasNoReplicas(state, service) && service.Job?.LastRun != 0;
        if (hasCurrentRun && !IsCurrent(runs.LastOrDefault()))
            runs = runs.Add(NewRun(runs.LastOrDefault()));
        List<OneShotRun> updated = [];
        foreach (var (index, run) in runs.Index())
        {
            var outcome = hasCurrentRun && index == runs.Length - 1 ? OutcomeOfCurrent(run) : OutcomeOfEarlier(run);
            if (outcome is not null)
                updated.Add(WithOutcome(run, outcome.Value));
        }
        return Trimmed(updated);
    }

    private ImmutableSortedDictionary<string, string> KnownFilesAfter(OneShotRun? last) =>
        (last?.Files ?? StringMap.Empty).SetItems(service.OneShot?.ReportedFiles ?? StringMap.Empty);

    private bool IsCurrent(OneShotRun? run)
    {
        if (run is null || service.Job is not null)
            return run is not null && run.JobRun == service.Job!.LastRun;
        // Scaling starts the tasks of a completed template again.
        var isRepeated = run.Outcome == JobOutcome.Complete && TasksOf(run).Any(OneShots.IsUnfinished);
        return !isRepeated && HasTemplateOf(run, service.TemplateRevision);
    }

    /// <summary>A run that no release has requested. It probably sees the last known project files.</summary>
    private OneShotRun NewRun(OneShotRun? last)
    {
        var run = new OneShotRun
        {
            Revision = service.Job?.Newest?.Revision ?? service.TemplateRevision,
            JobRun = service.Job?.LastRun ?? 0,
            Files = KnownFilesAfter(last),
            IsAbandoned = service.OneShot is null && UnheldOneShots.IsAbandoned(state, service),
        };
        var createdAt = TasksOf(run).Where(task => task.IsDesiredToRun())
            .Min(task => (DateTimeOffset?)task.Meta.CreatedAt);
        return run with { RequestedAt = service.Job?.Newest?.StartedAt ?? createdAt ?? service.Meta.UpdatedAt };
    }

    /// <summary>A completion is final. A failure is not, because the restart policy may retry the task.</summary>
    private JobOutcome OutcomeOfCurrent(OneShotRun run)
    {
        if (run.Outcome == JobOutcome.Complete)
            return run.Outcome;
        if (service.Job is null)
            return JobDependencies.OutcomeOfTasks(state, service);
        return JobRunOf(run)?.Outcome ?? (run.Outcome == JobOutcome.Active ? JobOutcome.Complete : run.Outcome);
    }

    /// <returns>null if the run has been replaced or held before it started</returns>
    private JobOutcome? OutcomeOfEarlier(OneShotRun run)
    {
        if (run.Outcome != JobOutcome.Active)
            return run.Outcome;
        var tasks = TasksOf(run).ToList();
        if (tasks.Exists(task => OneShots.MayBeRunning(state, task))) // even one with an error may still start
            return JobOutcome.Active;
        var attempts = tasks.Where(WasTried).GroupBy(task => task.SlotKey)
            .Select(slot => slot.MaxBy(task => task.Meta.CreatedAt)!).ToList();
        if (attempts.Count == 0)
            return null;
        if (JobRunOf(run) is { } jobRun)
            return jobRun.Outcome;
        if (attempts.TrueForAll(task => task.Status.State == TaskState.Complete))
            return JobOutcome.Complete;
        return attempts.Exists(TaskExits.HasFailed) ? JobOutcome.Failed : JobOutcome.Stopped;
    }

    private OneShotRun WithOutcome(OneShotRun run, JobOutcome outcome)
    {
        if (outcome == run.Outcome)
            return run;
        if (outcome == JobOutcome.Active)
            return run with { Outcome = outcome, EndedAt = null, Data = StringMap.Empty };
        var lastExit = TasksOf(run).Where(WasTried).Max(task => (DateTimeOffset?)task.Meta.UpdatedAt);
        return run with
        {
            Outcome = outcome, EndedAt = lastExit ?? run.RequestedAt, Data = new OneShotData(state, service).Identities,
        };
    }

    private JobRun? JobRunOf(OneShotRun run) => service.Job?.Runs.FirstOrDefault(item => item.Number == run.JobRun);

    private IEnumerable<ServiceTask> TasksOf(OneShotRun run) => state.TasksOf(service.Id).Values
        .Where(task => service.Job is null ? HasTemplateOf(run, task.Revision) : task.Run == run.JobRun);

    private bool HasTemplateOf(OneShotRun run, ulong revision) => revision == run.Revision
        || (SpecOf(run) is { } spec && state.Revision(service.Id, revision) is { } other
            && TemplateIdentity.AreEquivalent(spec, other.Spec));

    private static bool WasTried(ServiceTask task) =>
        VolumeMounts.HasRun(task) || task.Status.State == TaskState.Rejected;
}
