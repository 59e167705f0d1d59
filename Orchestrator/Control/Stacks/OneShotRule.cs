using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

public enum OneShotAction
{
    Run,

    /// <summary>A run with the same inputs is under way, and serves this release too.</summary>
    Continue,
    Skip,
}

/// <param name="Service">with the release's changes</param>
public sealed record OneShotVerdict(Service Service, OneShotAction Action, string Reason)
{
    /// <summary>For a skipped one-shot: the stack now has a version from before its last run.</summary>
    public bool AbandonsLastRun { get; init; }

    /// <summary>For a rollback, whose services otherwise wait for no dependency.</summary>
    public bool HoldsDependents { get; init; }

    /// <summary>The run is only a repetition, as in every deployment: the last one has completed with the same inputs,
    /// and the data still has its effects.</summary>
    public bool IsRoutine { get; init; }
}

/// <summary>Decides whether a release runs a one-shot. This is the only place that does, for deployments, rollbacks,
/// rotations and deploy webhooks. Pure; one instance per decision.</summary>
/// <remarks>A one-shot runs if its inputs have changed, if its last run did not complete, or if its data has lost that
/// run's effects. A rollback runs none. An abandoned or older version runs only if a release names it.</remarks>
/// <param name="before">the view of the namespace without the release's changes</param>
/// <param name="after">the same view with them</param>
internal sealed class OneShotRule(StateSnapshot before, StateSnapshot after, Service oneShot, Release release)
{
    private const string Unchanged = "its inputs have not changed since its last run";
    private const string HasEnded = "its last run has ended";

    private readonly Service? _old = before.Service(oneShot.Id);
    private readonly OneShotInputs _inputs = new(after, oneShot, release.Files);

    private OneShotHistory? History => _old is null ? null : field ??= new(before, _old);

    private IReadOnlyList<OneShotRun> Started => field ??= History?.Started ?? [];

    private OneShotRun? LastRun => Started.Count == 0 ? null : Started[^1];

    private OneShotVersions Versions => new(before, oneShot, History);

    private string Image => DeployedImages.DigestOf(oneShot.Spec);

    private string RunHint =>
        $"To run it anyway: swarmnet service run {oneShot.Spec.Name}{Namespaces.Flag(oneShot.Namespace)}";

    /// <summary>For one of the <see cref="FinishedServices"/>. A version is skipped only if it has completed before,
    /// because any other may be a server.</summary>
    /// <returns>null if the release treats it as an ordinary service</returns>
    public OneShotVerdict? DecideIfFinished()
    {
        if (_old is null || !(_old.IsHeld || FinishedServices.HasRecords(before, _old))
            || OneShotHistory.HasNoReplicas(after, oneShot))
            return null;
        var verdict = Decide();
        var isSkipped = verdict.Action == OneShotAction.Skip && release.Kind switch
        {
            ReleaseKind.Deployment => HasCompletedLast(run => History!.ImageOf(run) == Image),
            ReleaseKind.Rollback => HasCompletedLast(HasVersionOf),
            ReleaseKind.Rotation or ReleaseKind.Webhook => _old.IsHeld,
        };
        if (isSkipped)
            return verdict;
        var isDue = release.Kind == ReleaseKind.Deployment ? FinishedServices.HasEnded(before, _old) : _old.IsHeld;
        if (!isDue)
            return null;
        return verdict.Action == OneShotAction.Run && SetupSteps.MayBe(oneShot)
            ? verdict
            : Run(HasEnded) with { IsRoutine = verdict.IsRoutine };

        bool HasCompletedLast(Func<OneShotRun, bool> isOfVersion) =>
            Started.LastOrDefault(isOfVersion) is { Outcome: JobOutcome.Complete };
    }

    public OneShotVerdict Decide()
    {
        if (OneShotHistory.HasNoReplicas(after, oneShot))
            return Skip("it has no replicas");
        return release.Kind switch
        {
            ReleaseKind.Deployment => Versions.KeepsOlderImage(release.BuiltImages) ? ForOlderImage() : ForChanges(),
            ReleaseKind.Rollback => ForRollback(release.Target!),
            ReleaseKind.Rotation or ReleaseKind.Webhook => Versions.IsAbandoned() && !HasNewImage(oneShot)
                ? Skip($"a rollback has abandoned its last run. {RunHint}", abandons: true)
                : ForChanges(),
        };
    }

    private OneShotVerdict ForChanges()
    {
        var request = RequestOfRelease();
        // A run that has not started yet will also see what this release changes around it.
        if (IsUnderWay() && !IsForced() && (request is null || !History!.HasStarted(History.UnderWay!)))
            return Continue() with { IsRoutine = RepeatsCompletedRun() };
        if (LastRun is not { } last)
            return Run("it has not run yet");
        var due = _inputs.ChangeSince(last)
            ?? (last.Outcome is JobOutcome.Failed or JobOutcome.Stopped ? "its last run did not complete" : null)
            ?? new OneShotData(after, oneShot).LossSince(last);
        var reason = due
            ?? request
            ?? (IsForced() ? "a new run was requested" : null)
            ?? (last.Outcome == JobOutcome.Active ? "its last run may not complete" : null);
        var notCompared = _inputs.Mounted.Where(files => files.Problem.Length > 0)
            .Select(files => $". {files.Name} is not compared, because {files.Problem}");
        if (reason is null)
            return Skip(Unchanged + string.Concat(notCompared));
        var isRoutine = due is null && last.Outcome == JobOutcome.Complete
            && ServiceOptions.Run.Of(oneShot.Spec) is RunPolicy.EveryRelease or RunPolicy.IfFinished;
        return Run(reason) with { IsRoutine = isRoutine };
    }

    /// <summary>The older image runs only on data that has lost the effects of that image's own run, and of all later
    /// ones. If its own run has left the records, all of them are later.</summary>
    private OneShotVerdict ForOlderImage()
    {
        var effective = Started.Where(run => run.Outcome is JobOutcome.Complete or JobOutcome.Active).ToList();
        var ownRun = effective.FindLastIndex(run => run.EndedAt is not null && History!.ImageOf(run) == Image);
        var data = new OneShotData(after, oneShot);
        var losses = (effective.Count > 0 ? effective.Skip(ownRun) : Started.Take(1)).Select(data.LossSince).ToList();
        if (losses is [{ } loss, ..] && !losses.Contains(null))
            return Run(loss);
        return Skip($"the stack keeps an older image than that of its last run. {RunHint}", abandons: true);
    }

    private OneShotVerdict ForRollback(StackRevision target)
    {
        var targetTime = target.Deployment?.StartedAt ?? target.Meta.CreatedAt;
        // The target's services must not start without the migration for which they were still waiting.
        var history = new StackRevisions(before, target.Stack).All;
        var specs = OneShots.DependentsOf(after, oneShot).Select(service => DeployedVersions.SpecIn(target, service));
        var isAwaited = target.HasFailed || (History?.Runs.Any(HasVersionOf) == true
            && specs.Any(spec => DeployedVersions.IsUnproven(history, target, spec)));
        if (IsUnderWay() && (isAwaited || History!.UnderWay!.RequestedAt <= targetTime))
            return Continue() with { HoldsDependents = isAwaited };
        if (isAwaited && !Started.Any(run => run.Outcome == JobOutcome.Complete && HasVersionOf(run)))
            return Run($"revision {target.Number} has not completed it") with { HoldsDependents = true };
        if (LastRun is not { } last)
            return Skip("a rollback runs no one-shot");
        // Project files on the node stay as they are, so only the records show that a later release has changed them.
        var runOfTarget = Started.LastOrDefault(run => run.RequestedAt <= targetTime) ?? last;
        var hasLaterFiles = runOfTarget.Files.Any(pair => last.Files.GetValueOrDefault(pair.Key) != pair.Value);
        return Skip("a rollback runs no one-shot", abandons: hasLaterFiles || !HasVersionOf(last));
    }

    // Causes other than the one-shot's own inputs

    /// <returns>why the release repeats the one-shot although its inputs may be the same, or null</returns>
    private string? RequestOfRelease()
    {
        if (release.Kind == ReleaseKind.Rotation)
            return null;
        // Identical deployments that overlap share one run.
        var isShared = IsUnderWay() && !release.Services.Any(HasChanged);
        if (ServiceOptions.Run.Of(oneShot.Spec) == RunPolicy.EveryRelease && !isShared)
            return "it runs in every release";
        if (ServiceOptions.Run.Of(oneShot.Spec) == RunPolicy.IfFinished && LastRun is { EndedAt: not null })
            return HasEnded;
        // A pipeline may call the webhooks of the one-shot and of its dependents in turn, and expects one run.
        return release.Kind == ReleaseKind.Webhook ? null : NewVolumeOfDependency() ?? NewImageOfDependent();

        bool HasChanged(string name) => before.ServiceNamed(name)?.Revision != after.ServiceNamed(name)?.Revision;
    }

    /// <summary>A dependency that is created again, or gets another volume, may start empty.</summary>
    private string? NewVolumeOfDependency() => (
        from dependency in ServiceOptions.DependsOn.Of(oneShot.Spec)
        let service = after.ResolveService(dependency.Service)
        where service is not null && VolumesOf(service).Except(VolumesOf(before.Service(service.Id))).Any()
        select $"{service.Spec.Name} may start with an empty volume").FirstOrDefault();

    private static IEnumerable<string> VolumesOf(Service? service) => service is null
        ? []
        : service.Spec.Template.AllMounts().Where(mount => mount.Type == MountType.Volume).Select(item => item.Source);

    /// <summary>Covers changes that leave no record: project files that are not compared, and a database that the user
    /// has restored by hand after taking a release back.</summary>
    private string? NewImageOfDependent() => OneShots.DependentsOf(after, oneShot).Where(HasNewImage)
        .Where(dependent => _inputs.Mounted.Count > 0 || DeployedImages.DigestOf(dependent.Spec) == Image
            || (before.Service(dependent.Id) is { PreviousRevision: not null } old
                && OneShotVersions.IsRolledBack(old)))
        .Select(dependent => $"{dependent.Spec.Name} gets a new image").FirstOrDefault();

    /// <summary><c>service update --force</c> raises the counter. More replicas need a run too.</summary>
    private bool IsForced() => _old is not null && (_old.Spec.Template.ForceUpdate != oneShot.Spec.Template.ForceUpdate
        || (!oneShot.Spec.Mode.IsJob && before.ReplicasOf(_old) < after.ReplicasOf(oneShot)));

    private bool IsUnderWay() => History?.UnderWay is { } run && _inputs.ChangeSince(run) is null;

    private bool RepeatsCompletedRun() =>
        Started.LastOrDefault(run => run.EndedAt is not null) is { Outcome: JobOutcome.Complete } last
        && _inputs.ChangeSince(last) is null && new OneShotData(after, oneShot).LossSince(last) is null;

    private bool HasVersionOf(OneShotRun run) => _inputs.VersionChangeSince(run) is null;

    private bool HasNewImage(Service service) => before.Service(service.Id) is { } old
        && old.Spec.Template.Container.Image != service.Spec.Template.Container.Image;

    private OneShotVerdict Run(string reason) => new(oneShot, OneShotAction.Run, reason);

    private OneShotVerdict Continue() => new(oneShot, OneShotAction.Continue, "its run has not ended yet");

    private OneShotVerdict Skip(string reason, bool abandons = false) =>
        new(oneShot, OneShotAction.Skip, reason) { AbandonsLastRun = abandons };
}
