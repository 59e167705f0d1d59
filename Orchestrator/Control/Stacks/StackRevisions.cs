using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>The revision history of one stack, like that of a Helm release. A revision is a snapshot of the stack's
/// objects. Each service also has its own, separate revision number. Pure; one instance per decision.</summary>
/// <remarks>A revision is unfinished while a client sends its changes, from <see cref="Begin"/> to
/// <see cref="Finish"/>. Its outcome is then determined in one of two ways:
/// 1. Normally, its <c>Deployment</c> record tracks the rollout, which has succeeded once all services were ready.
/// 2. A legacy revision, from version 0.4, has no such record. It has succeeded unless it is marked as failed. The
///    newest one may have failed without being marked yet, so its services are inspected too.</remarks>
/// <param name="state">the view of the stack's namespace</param>
public sealed class StackRevisions(StateSnapshot state, string stack)
{
    /// <summary>Oldest first.</summary>
    public IReadOnlyList<StackRevision> All => field ??=
    [
        .. state.All(StoredKinds.StackRevisions).StartingWith(StackRevision.PrefixOf(state.Scope!, stack))
            .Select(pair => pair.Value),
    ];

    public StackRevision? Newest => All.Count == 0 ? null : All[^1];

    public StackRevision? Unfinished => Newest is { IsUnfinished: true } ? Newest : null;

    /// <summary>Revisions with a rollout in progress. Concurrent rollouts share no service and prune nothing.</summary>
    public IEnumerable<StackRevision> Active => All.Where(revision => revision.Deployment is { IsActive: true });

    public StackRevision? LastSucceeded =>
        All.LastOrDefault(rev => rev.HasSucceeded && !rev.HasFailed && !HasUnmarkedFailure(rev));

    public bool HasFailed(StackRevision revision) => revision.HasFailed || HasUnmarkedFailure(revision);

    /// <summary>The number of the revision to which a rollback returns by default; null if there is none.</summary>
    public ulong? DefaultRollbackTarget
    {
        get
        {
            // Repeating the command continues an incomplete rollback, instead of undoing it.
            var isIncomplete = Newest is { IsUnfinished: true } or { Deployment.WasReady: false };
            if (isIncomplete && Newest?.RollbackTo is { } target)
                return target;
            var earlier = BeforeLastRotations().SkipLast(1).ToList();
            return (earlier.FindLast(IsSafeRollbackTarget) ?? earlier.FindLast(rev => !rev.HasFailed))?.Number;
        }
    }

    /// <summary>Whether commands such as <c>service update</c> changed the stack after its newest revision.</summary>
    public bool HasExternalChanges => Unfinished is null && DiffersFromCurrent(LastFinished);

    private IEnumerable<StackRevision> Finished => All.Where(revision => !revision.IsUnfinished);

    private StackRevision? LastFinished => All.LastOrDefault(revision => !revision.IsUnfinished);

    private UntrackedRevisions ServiceInspector => new(state, All); // reads outcomes from the current services

    public static ulong NumberAfter(IReadOnlyList<StackRevision> all) => all.Count == 0 ? 1 : all[^1].Number + 1;

    /// <summary>Compares the services, Kubernetes Services (<c>ServiceNames</c>), backup policies, secrets and configs.
    /// A removed secret or config is no difference, because a deployment prunes those after its snapshot.</summary>
    public static bool HaveSameObjects(StackRevision earlier, StackRevision current)
    {
        var secretsAndConfigs = earlier.Files.ToDictionary(item => item.Id);
        return AreSame(earlier.Services, current.Services, (a, b) => StackObjects.AreSame(a.Spec, b.Spec))
            && AreSame(earlier.ServiceNames, current.ServiceNames, (a, b) => Canonical.Same(a, b))
            && AreSame(earlier.BackupPolicies, current.BackupPolicies, (a, b) => Canonical.Same(a, b))
            && current.Files.All(item =>
                secretsAndConfigs.TryGetValue(item.Id, out var old) && Canonical.Same(old, item));

        static bool AreSame<T>(ImmutableArray<T> left, ImmutableArray<T> right, Func<T, T, bool> equals) =>
            left.Length == right.Length && left.Zip(right).All(pair => equals(pair.First, pair.Second));
    }

    /// <summary>Returns a copy of the revision that holds a snapshot of the stack's objects and images.</summary>
    public StackRevision Record(StackRevision revision)
    {
        var snapshot = WithCurrentObjects(revision);
        return state.Format < Formats.Version05 ? snapshot : DeployedImages.Record(snapshot, LastFinished, All);
    }

    /// <summary>The finished revisions with failures marked, plus a new one if the stack has changed since.</summary>
    public List<StackRevision> WithCurrentState(DateTimeOffset now)
    {
        var history = Finished.Select(rev => NeedsFailureMark(rev) ? AsFailed(rev) : rev).ToList();
        if (!DiffersFromCurrent(LastFinished))
            return history;
        var current = Record(Unfinished ?? new StackRevision
        {
            Stack = stack, Namespace = state.Scope!, Meta = ObjectMeta.New(now), Number = NumberAfter(history),
            IsExternal = true, // a command such as "service update" made the changes
        });
        var wasInterrupted = Unfinished is { RollbackTo: null }; // a deployment that its client never finished
        history.Add(wasInterrupted || ServiceInspector.HasFailedUpdate(current) ? AsFailed(current) : current);
        return history;

        bool NeedsFailureMark(StackRevision rev) => !rev.HasFailed && IsNewestAndLegacy(rev)
            && (ServiceInspector.HasFailedUpdate(rev) || ServiceInspector.HasStuckUpdate(rev, now));

        static StackRevision AsFailed(StackRevision rev) => rev.HasFailed ? rev : rev with { HasFailed = true };
    }

    /// <summary>Starts a revision for a client that sends changes one by one. A repeated command resumes it.</summary>
    /// <param name="request">the new revision, without its number and objects</param>
    public IEnumerable<Change> Begin(StackRevision request)
    {
        if (Unfinished is not null && Unfinished.RollbackTo == request.RollbackTo)
            return [];
        var history = WithCurrentState(request.Meta.CreatedAt);
        return Store([.. history, request with { Number = NumberAfter(history), IsUnfinished = true }]);
    }

    /// <summary>Finishes the revision after the client's last change. Without changes, no revision is stored.</summary>
    public IEnumerable<Change> Finish(StackRevision request)
    {
        var isSupersededRollback = request.RollbackTo is not null && Unfinished?.RollbackTo != request.RollbackTo;
        if (isSupersededRollback) // another command has begun, and has already ended this rollback's revision
            return [];
        var history = Finished.ToList();
        var snapshot = Record(Unfinished ?? request with { Number = NumberAfter(history) });
        if (!HaveSameObjects(LastFinished ?? new() { Stack = stack }, snapshot))
            history.Add(WithRolloutTracking(snapshot));
        else if (history is [.., var last] && IsRetryOf(last)) // a retry reuses the stack revision
            history[^1] = WithRolloutTracking(last with { HasFailed = false, Services = snapshot.Services });
        return Store(history);

        // A retry follows an unsuccessful rollout, and updates at least one service again with the same spec.
        bool IsRetryOf(StackRevision attempt) => attempt.Deployment is not { WasReady: true }
            && attempt.Services.Zip(snapshot.Services).Any(pair => pair.First.Revision != pair.Second.Revision);

        // Adds the Deployment, which managers of version 0.4 cannot store.
        StackRevision WithRolloutTracking(StackRevision revision) => state.Format < Formats.Version05
            ? revision
            : DeploymentLifecycle.WithDeployment(
                revision, history.FindAll(rev => rev.Number < revision.Number), request.Meta.CreatedAt);
    }

    /// <summary>Returns the writes that replace the stored history with these revisions, minus expired ones.</summary>
    public IEnumerable<Change> Store(List<StackRevision> history)
    {
        var kept = new RevisionRetention(All).WithoutExpired(history);
        List<Change> changes = [];
        foreach (var revision in kept)
            if (All.FirstOrDefault(rev => rev.Number == revision.Number) is not { } stored)
                changes.Add(Change.Create(revision));
            else if (!ReferenceEquals(stored, revision))
                changes.Add(Change.Create(revision) with { BaseVersion = stored.Meta.Version }); // an update
        var removed = All.ExceptBy(kept.Select(rev => rev.Number), rev => rev.Number);
        return changes.Concat(StackRetention.Delete(state, stack, [.. removed]));
    }

    private List<StackRevision> BeforeLastRotations()
    {
        var history = All.ToList();
        while (history is [.., var before, var last] && OnlyRotatesKeptFiles(before, last))
            history.RemoveAt(history.Count - 1);
        return history;
    }

    /// <summary>A rollback keeps external files and those of the gateway, so it has nothing to undo here.</summary>
    private static bool OnlyRotatesKeptFiles(StackRevision before, StackRevision revision)
    {
        // Without a change of a service, no task mounts the rotated file: it is a certificate or a password file.
        return revision.IsExternal && (HaveSameObjects(WithoutVersions(before), WithoutVersions(revision))
            || HaveSameObjects(before, revision with { Files = [] }));

        static StackRevision WithoutVersions(StackRevision source) => source with
        {
            Services = [.. source.Services.Select(one => one with { Spec = FileVersions.WithoutVersions(one.Spec) })],
        };
    }

    /// <summary>The snapshot omits the objects that the revision's deployment is about to prune.</summary>
    private StackRevision WithCurrentObjects(StackRevision revision) =>
        new StackObjects(state, stack).RecordIn(revision, revision.Deployment?.Removals);

    private bool HasUnmarkedFailure(StackRevision rev) =>
        IsNewestAndLegacy(rev) && ServiceInspector.HasFailedUpdate(rev);

    private bool IsNewestAndLegacy(StackRevision rev) => rev.Deployment is null && rev.Number == Newest?.Number;

    private bool IsSafeRollbackTarget(StackRevision rev) => new RevisionRetention(All).IsSafeRollbackTarget(rev);

    /// <summary>Whether the stack has changed since the revision's snapshot. Pending prunes, automatic rollbacks and
    /// the removal of expired jobs do not count.</summary>
    private bool DiffersFromCurrent(StackRevision? earlier)
    {
        earlier ??= new() { Stack = stack };
        var current = WithCurrentObjects(earlier);
        var ignored = earlier.Services.Where(IsExpiredOrRolledBack).Select(service => service.Spec.Name)
            .ToHashSet(StringComparer.Ordinal);
        return !HaveSameObjects(WithoutIgnored(earlier), WithoutIgnored(current));

        StackRevision WithoutIgnored(StackRevision revision) =>
            revision with { Services = revision.Services.RemoveAll(service => ignored.Contains(service.Spec.Name)) };

        bool IsExpiredOrRolledBack(RecordedService service) => state.ServiceNamed(service.Spec.Name) is null
            ? ServiceOptions.TimeToLive.IsSet(service.Spec)
            : ServiceInspector.WasRolledBack(service);
    }
}
