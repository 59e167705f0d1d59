using Orchestrator.Control.Backups;
using Orchestrator.Control.Services;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>The revision history of one stack, like that of a Helm release. A revision is a snapshot of the stack's
/// objects. Each service also has its own, separate revision number. Pure; one instance per decision.</summary>
/// <remarks>Normally a revision has a <c>Deployment</c>, which tracks its rollout and outcome. Three kinds are special:
/// - An external revision records changes that were made outside a deployment, as by <c>service update</c>.
/// - An unfinished revision has no snapshot. It is an older record of an interrupted deployment or rollback.
/// - An untracked revision is an older record without a <c>Deployment</c>. See <see cref="UntrackedRevisions"/>.
/// </remarks>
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

    public StackRevision? LastSucceeded => All.LastOrDefault(revision => revision.HasSucceeded && !HasFailed(revision));

    public ulong? DefaultRollbackTarget => new RollbackTargets(All).Default();

    /// <summary>Whether commands such as <c>service update</c> changed the stack after its newest revision.</summary>
    public bool HasExternalChanges => Unfinished is null && HasUnrecordedChanges();

    internal IEnumerable<StackRevision> Finished => All.Where(revision => !revision.IsUnfinished);

    internal UntrackedRevisions Untracked => new(state, All);

    /// <summary>Unlike the revision's own flag, this includes an inferred failure that is not stored yet.</summary>
    public bool HasFailed(StackRevision revision) =>
        revision.HasFailed || (Untracked.HasOpenOutcome(revision) && Untracked.HasFailedUpdate(revision));

    /// <summary>Whether an external revision has merely inherited a failure, as by scaling during a paused update. It
    /// has only task templates of the failed revision before it, or of the last successful one.</summary>
    public bool OnlyInheritsFailure(StackRevision revision)
    {
        var earlier = All.TakeWhile(other => other.Number < revision.Number).ToList();
        if (revision is not { IsExternal: true, Deployment: { } deployment }
            || earlier is not [.., { HasFailed: true } failed])
            return false;
        var known = failed.Services.AddRange(earlier.FindLast(other => other.HasSucceeded)?.Services ?? [])
            .ToLookup(service => service.Spec.Name, service => service.Spec);
        return revision.Services.Select(service => service.Spec).Where(spec => deployment.Services.Contains(spec.Name))
            .All(spec => known[spec.Name].Any(old => TemplateIdentity.AreSameVersion(old, spec)));
    }

    /// <summary>Whether the newest revision of the service's stack is unfinished.</summary>
    public static bool IsUnfinished(StateSnapshot state, Service service) => StackObjects.StackOf(service) is { } name
        && new StackRevisions(state.In(service.Namespace), name).Unfinished is not null;

    public static ulong NumberAfter(IReadOnlyList<StackRevision> all) => all.Count == 0 ? 1 : all[^1].Number + 1;

    /// <summary>Compares the services, Kubernetes Services (<c>ServiceNames</c>), backup policies, secrets and configs.
    /// A removed secret or config is no difference, because a deployment prunes those after its snapshot.</summary>
    public static bool HaveSameObjects(StackRevision earlier, StackRevision current)
    {
        var secretsAndConfigs = earlier.Files.ToDictionary(item => item.Id);
        return AreSame(earlier.Services, current.Services, (a, b) => StackObjects.AreSame(a.Spec, b.Spec))
            && AreSame(earlier.ServiceNames, current.ServiceNames, (a, b) => Canonical.Same(a, b))
            && AreSame(earlier.BackupPolicies, current.BackupPolicies,
                (a, b) => Canonical.Same(a.Comparable(), b.Comparable()))
            && current.Files.All(item =>
                secretsAndConfigs.TryGetValue(item.Id, out var old) && Canonical.Same(old, item));

        static bool AreSame<T>(ImmutableArray<T> left, ImmutableArray<T> right, Func<T, T, bool> equals) =>
            left.Length == right.Length && left.Zip(right).All(pair => equals(pair.First, pair.Second));
    }

    /// <summary>Returns a copy of the revision that holds the stack's current objects and images.</summary>
    public StackRevision Snapshot(StackRevision revision)
    {
        var snapshot = DeployedImages.Record(WithCurrentObjects(revision), Finished.LastOrDefault(), All);
        if (revision is { Source: null, RollbackTo: null } && Finished.LastOrDefault()?.Source is { } earlier)
            snapshot = snapshot with { Source = earlier with { IsOutdated = true } };
        return snapshot;
    }

    internal StackRevision ExternalSnapshot(DateTimeOffset now) => Snapshot(new()
    {
        Stack = stack, Namespace = state.Scope!, Meta = ObjectMeta.New(now), Number = NumberAfter(All),
        IsExternal = true,
    });

    /// <summary>The finished revisions, for a caller that adds another one. An untracked revision's failure must be
    /// stored now, because the services will no longer show it.</summary>
    internal List<StackRevision> FinishedWithFailureMarked(DateTimeOffset now) =>
        [.. Finished.Select(revision => Untracked.WithFailureMarked(revision, now))];

    /// <summary>Whether the stack differs from its last finished revision. Objects that are about to be pruned,
    /// automatic rollbacks and the removal of expired jobs do not count. An abort is a user's change.</summary>
    internal bool HasUnrecordedChanges()
    {
        var last = Finished.LastOrDefault() ?? new() { Stack = stack };
        var ignored = last.Services.Where(IsExpiredOrRolledBack).Select(service => service.Spec.Name)
            .ToHashSet(StringComparer.Ordinal);
        return !HaveSameObjects(WithoutIgnored(last), WithoutIgnored(WithCurrentObjects(last)));

        StackRevision WithoutIgnored(StackRevision revision) =>
            revision with { Services = revision.Services.RemoveAll(service => ignored.Contains(service.Spec.Name)) };

        bool IsExpiredOrRolledBack(RecordedService service) => state.ServiceNamed(service.Spec.Name) is { } current
            ? Untracked.WasRolledBack(service) && current.UpdateStatus?.Reason != UpdateReason.Requested
            : ServiceOptions.TimeToLive.IsSet(service.Spec);
    }

    /// <summary>Returns the writes that replace the stored history with these revisions, minus expired ones.</summary>
    internal IEnumerable<Change> ChangesToStore(List<StackRevision> history)
    {
        var kept = RevisionRetention.WithoutExpired(history);
        List<Change> changes = [];
        foreach (var revision in kept)
            if (All.FirstOrDefault(rev => rev.Number == revision.Number) is not { } stored)
                changes.Add(Change.Create(revision));
            else if (!ReferenceEquals(stored, revision))
                changes.Add(Change.Create(revision) with { BaseVersion = stored.Meta.Version }); // an update
        var removed = All.ExceptBy(kept.Select(rev => rev.Number), rev => rev.Number);
        return changes.Concat(StackRetention.Delete(state, stack, [.. removed]));
    }

    /// <summary>The snapshot omits the objects that the revision's deployment is about to prune.</summary>
    private StackRevision WithCurrentObjects(StackRevision revision) =>
        new StackObjects(state, stack).RecordIn(revision, revision.Deployment?.Removals);
}
