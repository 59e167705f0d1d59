using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>The history of one stack. Pure; one instance for each decision.</summary>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class StackRevisions(StateSnapshot state, string stack)
{
    private const int Kept = 10;

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<StackRevision> All => field ??=
    [
        .. state.All(StoredKinds.StackRevisions).StartingWith(StackRevision.PrefixOf(state.Scope!, stack))
            .Select(row => row.Value),
    ];

    public StackRevision? Newest => All.Count == 0 ? null : All[^1];

    public StackRevision? Open => Newest is { IsOpen: true } ? Newest : null;

    /// <summary>Those whose deployments have not ended. Several have disjoint services, and prune nothing.</summary>
    public IEnumerable<StackRevision> Active => All.Where(revision => revision.Deployment is { IsActive: true });

    public StackRevision? LastSucceeded => All.LastOrDefault(one => one.HasSucceeded && !HasFailed(one));

    /// <summary>The default target of a rollback; null if there is none.</summary>
    public ulong? Previous
    {
        get
        {
            // A repeated command continues an unfinished rollback, instead of undoing it.
            if (Newest is { RollbackTo: { } target } and ({ IsOpen: true } or { Deployment.WasReady: false }))
                return target;
            var earlier = All.SkipLast(1).ToList();
            return (earlier.FindLast(IsProven) ?? earlier.FindLast(one => !one.HasFailed))?.Number;
        }
    }

    /// <summary>Whether other commands have changed the stack since its newest revision.</summary>
    public bool HasExternalChanges => Open is null && Differs(LastClosed);

    private StackRevision? LastClosed => All.LastOrDefault(revision => !revision.IsOpen);

    private StackObjects Objects => new(state, stack);

    private UntrackedRevisions Untracked => new(state, All);

    public static ulong NumberAfter(IReadOnlyList<StackRevision> all) => all.Count == 0 ? 1 : all[^1].Number + 1;

    /// <summary>Removed files make no difference, because a deployment prunes them after it is recorded.</summary>
    public static bool HaveSameObjects(StackRevision recorded, StackRevision present)
    {
        var files = recorded.Files.ToDictionary(file => file.Id);
        return recorded.Services.Length == present.Services.Length
            && recorded.Services.Zip(present.Services)
                .All(pair => StackObjects.AreSame(pair.First.Spec, pair.Second.Spec))
            && recorded.ServiceNames.Length == present.ServiceNames.Length
            && recorded.ServiceNames.Zip(present.ServiceNames).All(pair => Canonical.Same(pair.First, pair.Second))
            && recorded.BackupPolicies.Length == present.BackupPolicies.Length
            && recorded.BackupPolicies.Zip(present.BackupPolicies).All(pair => Canonical.Same(pair.First, pair.Second))
            && present.Files.All(file => files.TryGetValue(file.Id, out var old) && Canonical.Same(old, file));
    }

    public bool HasFailed(StackRevision revision) => revision.HasFailed
        || (revision.Deployment is null && revision.Number == Newest?.Number && Untracked.HasFailedUpdate(revision));

    /// <summary>The revision with the present objects, except for those that its deployment prunes.</summary>
    public StackRevision Record(StackRevision revision)
    {
        var present = Objects.RecordIn(revision, revision.Deployment?.Removals);
        return state.Level < Formats.Version05 ? present : DeployedImages.Record(present, LastClosed, All);
    }

    /// <summary>The closed revisions, and one for the present state if they lack it.</summary>
    public List<StackRevision> WithPresentState(DateTimeOffset now)
    {
        var next = All.Where(one => !one.IsOpen).Select(one => IsBroken(one) ? AsFailed(one) : one).ToList();
        if (!Differs(LastClosed))
            return next;
        var present = Record(Open ?? new StackRevision
        {
            Stack = stack, Namespace = state.Scope!, Meta = ObjectMeta.New(now), Number = NumberAfter(next),
            IsExternal = true,
        });
        next.Add(Open is { RollbackTo: null } || Untracked.HasFailedUpdate(present) ? AsFailed(present) : present);
        return next;

        bool IsBroken(StackRevision one) => HasFailed(one)
            || (one.Deployment is null && one.Number == Newest!.Number && Untracked.HasStuckUpdate(one, now));

        static StackRevision AsFailed(StackRevision one) => one.HasFailed ? one : one with { HasFailed = true };
    }

    /// <summary>
    /// Opens a revision for a client that sends its changes one by one. A repeated command continues it.
    /// </summary>
    /// <param name="request">without a number and objects</param>
    public IEnumerable<Change> Begin(StackRevision request)
    {
        if (Open is not null && Open.RollbackTo == request.RollbackTo)
            return [];
        var next = WithPresentState(request.Meta.CreatedAt);
        return Store([.. next, request with { Number = NumberAfter(next), IsOpen = true }]);
    }

    /// <summary>Records the present state after such a client's last change. No change leaves no revision.</summary>
    /// <param name="request">without a number and objects</param>
    public IEnumerable<Change> Finish(StackRevision request)
    {
        // Another command has begun since this rollback.
        if (request.RollbackTo is not null && Open?.RollbackTo != request.RollbackTo)
            return [];
        var next = All.Where(one => !one.IsOpen).ToList();
        var present = Record(Open ?? request with { Number = NumberAfter(next) });
        if (!HaveSameObjects(LastClosed ?? new() { Stack = stack }, present))
            next.Add(Tracked(present));
        else if (next.Count > 0 && IsRetry(next[^1]))
            next[^1] = Tracked(next[^1] with { HasFailed = false, Services = present.Services });
        return Store(next);

        bool IsRetry(StackRevision last) => last.Deployment is not { WasReady: true }
            && last.Services.Zip(present.Services).Any(pair => pair.First.Revision != pair.Second.Revision);

        StackRevision Tracked(StackRevision revision) => state.Level < Formats.Version05
            ? revision
            : DeploymentLifecycle.Tracked(
                revision, next.Where(one => one.Number < revision.Number), request.Meta.CreatedAt);
    }

    /// <summary>Makes these the stored revisions, except for those that expire.</summary>
    public IEnumerable<Change> Store(List<StackRevision> next)
    {
        // However many deployments fail, the last successful one stays.
        ulong?[] needed =
        [
            next.SkipLast(1).LastOrDefault(one => one.HasSucceeded)?.Number,
            next.SkipLast(1).LastOrDefault(IsProven)?.Number,
            next.LastOrDefault() is { HasSucceeded: false } newest ? newest.RollbackTo : null,
        ];
        var expired = next.Where(one => !one.IsOpen).SkipLast(Kept)
            .Where(one => !needed.Contains(one.Number) && (one.IsExternal || one.Deployment is not { IsActive: true }));
        var kept = next.ExceptBy(expired.Select(one => one.Number), one => one.Number).ToList();
        List<Change> changes = [];
        foreach (var revision in kept)
            if (All.FirstOrDefault(one => one.Number == revision.Number) is not { } stored)
                changes.Add(Change.Create(revision));
            else if (!ReferenceEquals(stored, revision))
                changes.Add(Change.Create(revision) with { BasedOn = stored.Meta.Version });
        return changes.Concat(StackRetention.Delete(
            state, stack, [.. All.ExceptBy(kept.Select(one => one.Number), one => one.Number)]));
    }

    /// <summary>A deployment of some files also records the services of others, which may have failed.</summary>
    private bool IsProven(StackRevision revision) => revision.HasSucceeded
        && (revision is not { RollbackTo: null, Deployment: { } deployment } || !revision.Services
            .ExceptBy(deployment.Services, one => one.Spec.Name).Any(one => IsUnproven(one.Spec, revision.Number)));

    /// <summary>A rollback keeps the one-shots of a failed revision, so they do not count.</summary>
    private bool IsUnproven(ServiceSpec spec, ulong before) => !OneShots.MayEnd(spec)
        && All.LastOrDefault(one => one.Number < before && one.Deployment?.Services.Contains(spec.Name) == true)
            is { HasSucceeded: false } requester
        && requester.Services.Any(one => one.Spec.Name == spec.Name && TemplateIdentity.AreSameVersion(one.Spec, spec));

    /// <summary>
    /// Some differences belong to the revision: objects that it has not pruned, an automatic rollback, and a job that
    /// has expired.
    /// </summary>
    private bool Differs(StackRevision? recorded)
    {
        recorded ??= new() { Stack = stack };
        var present = Objects.RecordIn(recorded, recorded.Deployment?.Removals);
        var excused = recorded.Services.Where(IsExcused).Select(one => one.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return !HaveSameObjects(Without(recorded), Without(present));

        StackRevision Without(StackRevision revision) =>
            revision with { Services = revision.Services.RemoveAll(one => excused.Contains(one.Spec.Name)) };

        bool IsExcused(RecordedService one) => state.ServiceNamed(one.Spec.Name) is null
            ? ServiceOptions.TimeToLive.IsSet(one.Spec)
            : Untracked.WasRolledBack(one);
    }
}
