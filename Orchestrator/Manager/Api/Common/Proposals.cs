using Orchestrator.Control.Safety;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Quotas;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Raft;

namespace Orchestrator.Manager.Api.Common;

/// <summary>Writes the changes of API requests to the Raft log, with optimistic concurrency: a transaction is rejected
/// if an object that it has read was changed meanwhile.</summary>
internal static class Proposals
{
    /// <summary>The retry limit for conflicts with concurrent writers.</summary>
    public const int DefaultAttempts = 20;

    /// <summary>The limit for a frequently written object, where a follower keeps losing races to the leader.</summary>
    private const int ContendedAttempts = 1000;

    public static Task<Applied> ProposeAsync(
        this ManagerContext manager, ReadOnlySpan<Change> changes, CancellationToken ct) =>
        ProposeAsync(manager, Transaction.Of(changes) with { At = manager.Time.GetUtcNow() }, ct);

    /// <summary>For changes that have already passed admission on a scratch copy of the state.</summary>
    public static async Task<bool> TryProposeAsync(
        this ManagerContext manager, Transaction transaction, CancellationToken ct)
    {
        manager.Audit?.OnCommit(hasChanged: false);
        return transaction.Changes.All(change => change.Kind == ChangeKind.Precondition)
            || (await ProposeAsync(manager, transaction, ct)).Accepted;
    }

    /// <summary>Recomputes the changes from the latest state and retries until they are accepted.</summary>
    /// <param name="decide">returns no changes if there is nothing to do; may throw <see cref="ApiException"/></param>
    /// <returns>the warnings of admission plugins, and those about dependent services and rollouts</returns>
    public static async Task<IReadOnlyList<string>> CommitAsync(
        this ManagerContext manager, Func<StateSnapshot, IEnumerable<Change>> decide, CancellationToken ct,
        int attempts = DefaultAttempts)
    {
        var isPreview = manager is { IsDryRun: true, IsSubmission: false };
        var admission = new PluginAdmission(manager, isDryRun: isPreview);
        IReadOnlyList<string> warnings = [];
        for (var round = 0; round < DefaultAttempts; round++)
        {
            var unreviewed = await CommitIfReviewedAsync(manager, DecideAndWarn, admission, attempts, ct);
            if (unreviewed.IsEmpty)
                return [.. admission.Warnings, .. warnings];
            // Outside the namespace's lock, so that a slow plugin delays no other write.
            await admission.RunAsync(unreviewed, ct);
        }
        throw ApiException.Unavailable("the service keeps being modified during its review: try again");

        IEnumerable<Change> DecideAndWarn(StateSnapshot state)
        {
            ImmutableArray<Change> changes = [.. decide(state)];
            var services = changes.Select(change => change.Value).OfType<Service>();
            warnings =
            [
                .. BrokenReferenceWarnings.Of(manager.Caller, BrokenReferences.Of(state, changes)),
                .. services.SelectMany(service => RolloutWarnings.Of(state, service)),
            ];
            return changes;
        }
    }

    public static async Task CommitAndRespondAsync(
        this ManagerContext manager, HttpContext http, Func<StateSnapshot, IEnumerable<Change>> decide,
        int status = StatusCodes.Status200OK)
    {
        await manager.CommitAsync(decide, http.RequestAborted);
        await Respond.EmptyAsync(http, status);
    }

    /// <summary>Retries on conflict. Stops early if admission plugins have yet to review a changed spec.</summary>
    /// <returns>the specs that need a review; empty if the changes are committed, or if there are none</returns>
    private static async Task<ImmutableArray<AdmissionReview>> CommitIfReviewedAsync(
        ManagerContext manager, Func<StateSnapshot, IEnumerable<Change>> decide, PluginAdmission admission,
        int attempts, CancellationToken ct)
    {
        // The writes under one namespace's quota are serialized, because they would conflict with each other.
        var hasQuota = manager.IsScoped && QuotaAdmission.Applies(manager.Store.Current, manager.Caller.Namespace);
        using Semaphores.Permit? quotaLock = hasQuota
            ? await manager.QuotaWrites.GetOrAdd(manager.Caller.Namespace, static _ => new(1)).AcquireAsync(ct)
            : null;
        if (hasQuota)
            attempts = Math.Max(attempts, ContendedAttempts);
        manager.Audit?.OnCommit(hasChanged: false);
        var subject = "";
        for (var attempt = 0; attempt < attempts; attempt++)
        {
            var state = manager.State;
            ImmutableArray<Change> changes = [.. decide(state)];
            if (changes.IsEmpty)
                return [];
            changes = WriteAdmission.Admit(manager, state, changes);
            if (admission.Pending(state, changes) is { IsEmpty: false } unreviewed)
                return unreviewed;
            var applied = await manager.ProposeAsync(changes.AsSpan(), ct);
            if (applied.Accepted)
                return [];
            subject = applied.Rejection?.Subject ?? "";
            // Services that gain host access, or share another's network or volumes, also write this contended object.
            // The routes of one host share another.
            if (changes.Any(change => change.Value is AccessSettings or RouteSequence))
                attempts = Math.Max(attempts, ContendedAttempts);
        }
        throw ApiException.Unavailable($"{subject} keeps being modified concurrently: try again");
    }

    /// <summary>A dry run must not appear in the metrics and traces of commits.</summary>
    private static Task<Applied> ProposeAsync(ManagerContext manager, Transaction transaction, CancellationToken ct) =>
        manager.IsDryRun
            ? manager.Proposer.ProposeAsync(transaction.ToCommand(), ct).AsTask()
            : ProposeToLogAsync(manager, transaction, ct);

    private static async Task<Applied> ProposeToLogAsync(
        ManagerContext manager, Transaction transaction, CancellationToken ct)
    {
        var before = manager.Store.Current;
        var applied = await manager.Proposer.ProposeAsync(transaction, ct);
        manager.Audit?.OnCommit(applied.Accepted && ChangeEffects.Any(before, transaction.Changes));
        return applied.Rejection is { Kind: RefusalKind.Stale, Subject: FencedProposer.Subject }
            ? throw ApiException.Unavailable("the change was not applied because the leader changed. Try again")
            : applied;
    }
}
