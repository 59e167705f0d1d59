using Orchestrator.Control.Services;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>What a release does with the one-shots of a namespace. The release first writes their specs like any
/// others. This plan then starts the runs that those writes have not started, holds the ones that must not start, and
/// records both. Pure.</summary>
/// <param name="before">the view of the namespace without the release's changes</param>
/// <param name="after">the same view with them</param>
public sealed class OneShotPlan(StateSnapshot before, StateSnapshot after, Release release)
{
    /// <summary>Ordered by name.</summary>
    public IReadOnlyList<OneShotVerdict> Verdicts => field ??=
    [
        .. Candidates().Select(Decide).OfType<OneShotVerdict>()
            .OrderBy(verdict => verdict.Service.Spec.Name, StringComparer.Ordinal),
    ];

    /// <summary>Whether the release starts a run, or ends one that has not completed.</summary>
    public bool ChangesRuns => !Started.IsEmpty
        || Verdicts.Any(verdict => MustHold(verdict) && before.Service(verdict.Service.Id) is not { IsHeld: true });

    /// <summary>The names of the one-shots that run.</summary>
    public ImmutableArray<string> Started =>
        [.. Verdicts.Where(verdict => verdict.Action == OneShotAction.Run).Select(run => run.Service.Spec.Name)];

    /// <summary>The one-shots that use the volume, and that an unchanged deployment would run.</summary>
    /// <param name="state">the view of the volume's namespace</param>
    /// <param name="volume">in the form of <see cref="Volume.Name"/></param>
    public static IEnumerable<Service> DueAfterRestore(StateSnapshot state, string volume) =>
        from service in state.Services.Values
        where OneShotHistory.IsKept(state, service) && new OneShotData(state, service).Includes(volume)
        where new OneShotRule(state, state, service, new(ReleaseKind.Deployment)).Decide().Action == OneShotAction.Run
        select service;

    /// <returns>changes of the state <c>after</c></returns>
    public ImmutableArray<Change> ChangesFor(OneShotVerdict verdict, DateTimeOffset now) => verdict.Action switch
    {
        OneShotAction.Run => Start(verdict, now),
        OneShotAction.Continue => [],
        OneShotAction.Skip => Skip(verdict),
    };

    /// <summary>The services that the release covers or changes.</summary>
    private IEnumerable<Service> Candidates() => MapDifference
        .Between(before.AllNamespaces.Services, after.AllNamespaces.Services)
        .Select(change => after.Services.GetValueOrDefault(change.Key))
        .Concat(release.Services.Select(after.ServiceNamed)).OfType<Service>().DistinctBy(service => service.Id);

    private OneShotVerdict? Decide(Service service)
    {
        var mayBeServer = FinishedServices.Includes(after, service);
        if (!(mayBeServer || IsOneShot(service)) || CauseFor(service) is not { } cause)
            return null;
        var rule = new OneShotRule(before, after, service, cause);
        return mayBeServer ? rule.DecideIfFinished() : rule.Decide();
    }

    /// <summary>A rollback may also remove the dependency that made the service a one-shot.</summary>
    private bool IsOneShot(Service service) => OneShotHistory.MayBeKept(service)
        && (OneShotHistory.IsKept(after, service) || before.Service(service.Id) is { IsHeld: true }
            || (release.Kind == ReleaseKind.Rollback && WasMigration(service)));

    private bool WasMigration(Service service) => OneShots.IsMigration(after, service)
        || (before.Service(service.Id) is { } old && OneShots.IsMigration(before, old));

    /// <returns>null if the release does not concern the one-shot</returns>
    private Release? CauseFor(Service service)
    {
        if (release.Services.Contains(service.Spec.Name))
            return release;
        var isRotated = before.Service(service.Id) is { } old && old.TemplateRevision != service.TemplateRevision;
        return isRotated ? new(ReleaseKind.Rotation) : null;
    }

    private ImmutableArray<Change> Start(OneShotVerdict verdict, DateTimeOffset now)
    {
        var service = verdict.Service;
        var forced = WritesStartRun(service) ? [] : ForcedUpdate(service, now);
        var next = forced.IsEmpty ? service : (Service)forced[0].Value!;
        var earlier = StartedRunsOf(service);
        var run = new OneShotRun
        {
            Revision = next.TemplateRevision, JobRun = next.Job?.LastRun ?? 0, RequestedAt = now,
            Reason = verdict.Reason, Files = KnownFilesOf(service),
        };
        next = next with { OneShot = new() { Runs = OneShotHistory.Trimmed(earlier.Add(run)) } };
        if (!FinishedServices.Includes(after, service)) // a server's running replicas would never end
            next = OneShotWaits.AfterOwnRun(before, next);
        return [Change.Update(next), .. forced.Skip(1), .. UnstartedTasks(service)];
    }

    /// <returns>the update of the service comes first</returns>
    private ImmutableArray<Change> ForcedUpdate(Service service, DateTimeOffset now)
    {
        var template = service.Spec.Template with { ForceUpdate = service.Spec.Template.ForceUpdate + 1 };
        var next = service with { Spec = service.Spec with { Template = template } };
        return
        [
            .. Revisions.AddNext(
                after, service, next, UpdateState.Updating, Revisions.InProgress, now, isDeployment: true),
        ];
    }

    private ImmutableArray<Change> Skip(OneShotVerdict verdict)
    {
        var (service, runs) = (verdict.Service, StartedRunsOf(verdict.Service));
        if (runs is [.., var last])
        {
            // Unchanged files get their present digest, which the run may lack or its own writes may have changed.
            var files = verdict.AbandonsLastRun ? last.Files : InputsOf(service).DigestsAfter(last.Files);
            runs = runs.SetItem(runs.Length - 1, last with { IsAbandoned = verdict.AbandonsLastRun, Files = files });
        }
        var reported = StringMap.Empty.AddRange(
            KnownFilesOf(service).Except(runs.LastOrDefault()?.Files ?? StringMap.Empty));
        var next = service with
        {
            OneShot = new() { Runs = runs, IsHeld = MustHold(verdict), ReportedFiles = reported },
        };
        if (next.IsHeld) // undoes the start of an update or of a job's run
            next = next with
            {
                UpdateStatus = null, AwaitedTasks = [],
                Job = service.Job is null ? null : before.Service(service.Id)?.Job ?? new(),
            };
        return Canonical.Same(service, next) ? [] : [Change.Update(next), .. UnstartedTasks(service)];
    }

    private bool MustHold(OneShotVerdict verdict)
    {
        var service = verdict.Service;
        if (verdict.Action != OneShotAction.Skip || OneShotHistory.HasNoReplicas(after, service))
            return false;
        if (before.Service(service.Id) is not { IsHeld: false } || verdict.AbandonsLastRun)
            return true;
        return WritesStartRun(service) || HistoryOf(service)!.Runs is not [.., { Outcome: JobOutcome.Complete }];
    }

    /// <summary>Whether the release's own writes make the reconciler start new tasks.</summary>
    private bool WritesStartRun(Service service)
    {
        if (before.Service(service.Id) is not { } old)
            return true;
        if (service.Job is { } job)
            return job.LastRun != old.Job?.LastRun;
        return !service.IsHeld && service.TemplateRevision != old.TemplateRevision
            && !after.ActiveTasksOf(service.Id).Any(new UpToDate(after, service).Includes);
    }

    private OneShotHistory? HistoryOf(Service service) =>
        before.Service(service.Id) is { } old ? new(before, old) : null;

    private ImmutableArray<OneShotRun> StartedRunsOf(Service service) => HistoryOf(service)?.Started ?? [];

    /// <summary>The record of a waiting run is dropped, so the transaction must fail if that run starts.</summary>
    private IEnumerable<Change> UnstartedTasks(Service service) => before.TasksOf(service.Id).Values
        .Where(task => OneShots.IsUnfinished(task) && !task.MayStart).Select(Change.Precondition);

    private ImmutableSortedDictionary<string, string> KnownFilesOf(Service service) =>
        InputsOf(service).DigestsAfter(HistoryOf(service)?.KnownFiles ?? StringMap.Empty);

    private OneShotInputs InputsOf(Service service) =>
        new(after, service, release.Services.Contains(service.Spec.Name) ? release.Files : []);
}
