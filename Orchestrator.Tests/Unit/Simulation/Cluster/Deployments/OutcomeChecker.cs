using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Data.TaskFacts;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Deployments run one at a time, success means that their versions run, and the history is true.</summary>
internal sealed class OutcomeChecker(SimulatedCluster cluster, MigrationModel model, ICollection<string> effects)
{
    private const string OneAtATime = "one deployment at a time";
    private const string Success = "success means that the requested version runs";
    private const string History = "the history is true";

    /// <summary>For a leader to record a direct update.</summary>
    private static readonly TimeSpan RecordingTime = TimeSpan.FromMinutes(1);

    private readonly SortedSet<ulong> _succeeded = [];

    /// <summary>By row and version: the last state on which a change of the revision was decided.</summary>
    private readonly Dictionary<(string Key, ulong Version), StateSnapshot> _decidedOn = [];

    private readonly SortedDictionary<ulong, StackRevision> _revisions = [];

    /// <summary>By revision: the services of all deployments that it stands for.</summary>
    private readonly Dictionary<ulong, ImmutableHashSet<string>> _covered = [];

    /// <summary>By revision: the services that one of its deployments has found ready.</summary>
    private readonly Dictionary<ulong, ImmutableHashSet<string>> _proven = [];

    private readonly HashSet<string> _recordedImages = [];

    public void Proposed(StateSnapshot state, Transaction transaction)
    {
        foreach (var change in transaction.Changes.Where(change => change.Table == Table.StackRevisions))
            _decidedOn[(change.Key, change.BaseVersion)] = state.In("");
    }

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        var (earlier, revisions) = (before.All(StoredKinds.StackRevisions), after.All(StoredKinds.StackRevisions));
        var command = model.Commands.Between(before, after)?.Command;
        if (command is Command.Deploy { KeepsImages: true } deploy)
            CheckKeptImages(before, after, deploy);
        foreach (var revision in new ViewChanges(before, after).Revisions.Written)
            Written(before, earlier.GetValueOrDefault(revision.Key), revision, command);
        var active = revisions.Values.Where(one => one is { IsExternal: false, Deployment.IsActive: true }).ToList();
        // A deployment ends when a newer one covers one of its services, or overtakes its pruning.
        foreach (var (older, newer) in active.SelectMany((one, index) => active.Skip(index + 1), ValueTuple.Create))
            SafetyViolation.Unless(
                older.Deployment!.Removals.IsEmpty
                && !older.Deployment.Services.Intersect(newer.Deployment!.Services).Any(),
                OneAtATime, () => $"{older.Number} and {newer.Number} are active");
        var requested = revisions.Values.LastOrDefault(one => !one.IsExternal);
        foreach (var service in new ViewChanges(before, after).Services.Deleted)
        {
            effects.Add("pruned");
            SafetyViolation.Unless(
                !requested!.Deployment!.Services.Contains(service.Spec.Name), OneAtATime,
                () => $"{service.Spec.Name} is pruned, but revision {requested.Number} needs it");
        }
        foreach (var (old, task) in new ViewChanges(before, after).Tasks.Updated)
            SafetyViolation.Unless(
                before.SpecOf(old).Name != StackVersion.Migration || !IsToldToStop(task) || IsToldToStop(old)
                    || old.Status.State != TaskState.Running || !before.Node(old.NodeId!.Value)!.IsReady,
                OneAtATime, () => $"the running migration {task.Id} is stopped");
        foreach (var service in new ViewChanges(before, after).Services.Written)
        {
            if (!service.AwaitedTasks.IsEmpty)
                effects.Add("waited for a migration");
            if (ImageOf(service.Spec) != ImageOf(before.Service(service.Id)?.Spec))
                RequireRecord(service.Id, ImageOf(service.Spec));
        }
    }

    /// <summary>One transaction may find that a deployment is ready, and supersede its pruning.</summary>
    public static bool BecomesReady(StackRevision? old, StackRevision revision) => revision.Deployment!.State switch
    {
        DeploymentState.Pruning or DeploymentState.Succeeded =>
            old?.Deployment!.State is not (DeploymentState.Pruning or DeploymentState.Succeeded),
        DeploymentState.Superseded => revision.Deployment.WasReady && old is { Deployment.WasReady: false },
        _ => false,
    };

    private static string ImageOf(ServiceSpec? spec) => spec?.Template.Container.Image ?? "";

    private void Written(StateSnapshot before, StackRevision? old, StackRevision revision, Command? command)
    {
        var deployment = revision.Deployment!;
        // Further changes of other commands replace an external revision that is still rolling out.
        var isReplaced = old is { IsExternal: true, Deployment.State: DeploymentState.Running }
            && !HaveSameServices(old, revision);
        var covered = _covered[revision.Number] =
            (isReplaced ? [] : _covered.GetValueOrDefault(revision.Number, [])).Union(deployment.Services);
        _revisions[revision.Number] = revision;
        _recordedImages.UnionWith(revision.Services.Select(one => $"{one.Spec.Name} {ImageOf(one.Spec)}"));
        if (old is null && revision.RollbackTo is { } target)
        {
            if (command is Command.RollBack { NamesTarget: true, Target.Number: var named })
                SafetyViolation.Unless(target == named, History, () => $"a rollback goes to {target}, not to {named}");
            else
                CheckTarget(before, revision.Number, target);
        }
        if (old?.Deployment!.State != deployment.State)
            effects.Add($"{(revision.IsExternal ? "external " : "")}{deployment.State}");
        if (!BecomesReady(old, revision))
            return;
        // A later deployment of other services does not turn a failure into a success.
        var proven = _succeeded.Add(revision.Number) ? covered : [.. deployment.Services];
        _proven[revision.Number] = _proven.GetValueOrDefault(revision.Number, []).Union(proven);
        var seen = old is null ? before : _decidedOn[(old.Key, old.Meta.Version)];
        foreach (var recorded in revision.Services.Where(one => proven.Contains(one.Spec.Name)))
            CheckReady(seen, revision, recorded.Spec);
    }

    /// <summary>"A failed deployment's build does not count."</summary>
    private void CheckKeptImages(StateSnapshot before, StateSnapshot after, Command.Deploy deploy)
    {
        var history = before.All(StoredKinds.StackRevisions).Values.ToList();
        foreach (var name in deploy.Specs.Select(spec => spec.Name).Where(deploy.Covers))
        {
            var image = ImageOf(after.ServiceNamed(name)!.Spec);
            var origins = _revisions.Values.Where(revision => revision.Services
                .Any(one => ImageOf(one.Spec) == image && _covered[revision.Number].Contains(one.Spec.Name))).ToList();
            SafetyViolation.Unless(
                !origins.TrueForAll(one => one.HasFailed && history.Exists(kept => kept.Number == one.Number))
                || origins.Count == 0 || name == StackVersion.Database,
                History, () => $"{name} keeps {image} of the failed revision {origins[0].Number}");
        }
    }

    private void CheckReady(StateSnapshot state, StackRevision revision, ServiceSpec spec)
    {
        var tasks = state.Tasks.Values.Where(task => state.Service(task.ServiceId)?.Spec.Name == spec.Name).ToList();
        var own = tasks.FindAll(task => ImageOf(state.SpecOf(task)) == ImageOf(spec));
        var goal = spec.Name == StackVersion.Migration ? TaskState.Complete : TaskState.Running;
        // Scaling changes no version.
        var replicas = spec.Name == StackVersion.Database ? state.In("").ServiceNamed(spec.Name)!.Spec.Mode.Replicas : spec.Mode.Replicas;
        var isSkipped = spec.Name == StackVersion.Migration && model.NeedsNoTask(ImageOf(spec));
        if (isSkipped && revision.IsExternal) // only a deployment or a rollback waits for an abandoned run
            return;
        var isReady = (isSkipped || own.Count(task => task.Status.State == goal) >= (int)replicas)
            && tasks.Except(own).All(task => task.Status.State != TaskState.Running || state.Node(task.NodeId!.Value)!.IsDown);
        // Such an image never recovers.
        var hasCrashed = !isSkipped && Images.Is(ImageOf(spec), Images.Fails)
            && own.Exists(task => task.Status.State == TaskState.Failed && Inputs.Of(state.SpecOf(task)) == Inputs.Of(spec)
                && task.Meta.UpdatedAt > revision.Deployment!.StartedAt); // not in an earlier attempt
        SafetyViolation.Unless(isReady && !hasCrashed, Success, () => $"revision {revision.Number} with {spec.Name} {ImageOf(spec)}");
    }

    /// <summary>The stack's state before the rollback is the revision that precedes it.</summary>
    private void CheckTarget(StateSnapshot before, ulong number, ulong target)
    {
        var current = _revisions.GetValueOrDefault(number - 1);
        var since = number - 1;
        while (since > 1 && IsIrreversible(_revisions[since - 1], _revisions[since]))
            since--;
        var retained = before.All(StoredKinds.StackRevisions).Values.Select(one => one.Number);
        var candidates = _succeeded.Where(one => one < since).Intersect(retained).Reverse().ToList();
        // The managers see a failed service only while its deployment is in the history.
        if (current?.RollbackTo == target || candidates.Find(one => one == target || !HoldsFailedService(_revisions[one])) is not (> 0 and var expected))
            return;
        effects.Add("rolled back");
        SafetyViolation.Unless(target == expected, History, () => $"rollback {number} goes to {target}, not to {expected}");
    }

    /// <summary>The revision has only rotated the external secret or repeated the migration, which no rollback undoes.</summary>
    private bool IsIrreversible(StackRevision earlier, StackRevision revision) =>
        (revision.IsExternal || (revision.RollbackTo is null && _succeeded.IsSupersetOf([earlier.Number, revision.Number])))
        && HaveSameServices(earlier, revision);

    private static bool HaveSameServices(StackRevision first, StackRevision second) =>
        first.Services.Select(one => Describe(one.Spec))
            .SequenceEqual(second.Services.Select(one => Describe(one.Spec)));

    private bool HoldsFailedService(StackRevision revision) => revision.RollbackTo is null
        && revision.Services.Select(one => one.Spec.Name).Except(_proven[revision.Number].Add(StackVersion.Migration))
            .Select(name => _covered.Keys.Where(one => one < revision.Number && _covered[one].Contains(name)))
            .Any(earlier => earlier.Any() && !_succeeded.Contains(earlier.Max()));

    private static string Describe(ServiceSpec spec) =>
        $"{spec.Name} {ImageOf(spec)} {Inputs.Of(spec).Settings} {spec.Mode.Replicas} {spec.Update?.FailureAction} {string.Join(' ', spec.Labels)}";

    private void RequireRecord(ServiceId id, string image) => cluster.After(RecordingTime, () =>
    {
        if (cluster.Rules.State.Service(id) is not { } service || ImageOf(service.Spec) != image
            || _recordedImages.Contains($"{service.Spec.Name} {image}"))
            return;
        SafetyViolation.Unless(
            !cluster.IsHealed || cluster.Hosts[0].Clock.Steady - cluster.HealedAt < RecordingTime, History,
            () => $"no revision has {service.Spec.Name} with {image}");
        RequireRecord(id, image);
    });
}
