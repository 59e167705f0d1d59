using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>The writes that make a stack equal to a client's files, or to an earlier revision.</summary>
internal interface IStackWrites
{
    IReadOnlyList<DeploymentWrite> Writes { get; }

    /// <summary>The fields that the new revisions of all namespaces share.</summary>
    StackRevision Revision { get; }

    StackSource? SourceIn(string ns) => Revision.Source;

    /// <summary>The namespaces that get a revision; the default one is the empty string.</summary>
    IEnumerable<string> StackNamespaces { get; }

    /// <summary>The names of the services that must become ready, by namespace.</summary>
    /// <param name="rejections">the tolerated errors, by index</param>
    ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections);

    /// <summary>Runs after the writes are staged, and before anything is stored.</summary>
    /// <exception cref="ApiException">the deployment is refused</exception>
    Task CheckAsync(DeploymentOutcome outcome) => Task.CompletedTask;
}

/// <summary>Runs a deployment or a rollback: stages its writes on a private copy of the state, and finds an order in
/// which all are accepted. A submission also stores them in one transaction, and starts again after a conflict.
/// </summary>
/// <param name="IsSubmission">false stores nothing</param>
internal sealed record DeploymentRun(ManagerContext Manager, string Stack, bool IsSubmission)
{
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(5);

    /// <summary>The <see cref="PlanIdentity"/> that the plan must have; null accepts any.</summary>
    public string? ExpectedPlan { get; init; }

    /// <summary>If null, no builds are recorded.</summary>
    public BuiltTagLookup? Tags { get; init; }

    public IReadOnlyList<ProjectFiles> Files { get; init; } = [];

    public static async Task<T> WithDeadlineAsync<T>(
        HttpContext http, ManagerContext manager, Func<CancellationToken, Task<T>> run)
    {
        using var deadline = new Deadline(MaxDuration, manager.Time, http.RequestAborted);
        try
        {
            return await run(deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.HasExpired)
        {
            throw ApiException.Unavailable($"the deployment was not validated within {MaxDuration.TotalMinutes:0} "
                + "minutes: split it, or check the admission plugins with swarmnet plugin ls");
        }
    }

    /// <param name="namespaces">those of the stack's objects; the default one is the empty string</param>
    /// <param name="describe">lists the writes for the state of one attempt</param>
    public async Task<(T Desired, DeploymentOutcome Outcome)> RunAsync<T>(
        IEnumerable<string> namespaces, Func<DryRunCluster, Task<T>> describe, CancellationToken ct)
        where T : IStackWrites
    {
        for (var attempt = 0; attempt < Proposals.DefaultAttempts; attempt++)
        {
            var dryRun = new DryRunCluster(Manager, IsSubmission);
            foreach (var ns in IsSubmission ? namespaces.Where(RecordsRevisionIn) : [])
                dryRun.Apply(StackHistorySync.Sync(dryRun.ContextIn(ns), Stack)); // drift gets its own revision first
            var desired = await describe(dryRun);
            // A preview keeps no pruned service, so that its order also works as single requests.
            var search = new WriteOrder(dryRun, desired.Writes) { MayTakeOverRoutes = IsSubmission };
            var order = await search.FindAsync(ct);
            var outcome = new DeploymentOutcome(order, search.Rejections, dryRun.Start, dryRun.State);
            await desired.CheckAsync(outcome);
            if (order is null)
                return (desired, outcome);
            RequireNoDroppedRules(desired, outcome);
            var services = desired.AwaitedServices(search.Rejections);
            if (!IsSubmission || ExpectedPlan is not null)
            {
                var verdicts = services.SelectMany(ns => new OneShotPlan(
                    dryRun.Start.In(ns.Key), dryRun.State.In(ns.Key), ReleaseOf(dryRun, desired, ns.Key, ns)).Verdicts)
                    .ToList();
                outcome =
                    outcome with { OneShots = verdicts, PlanId = PlanIdentity.Of(dryRun.Start, desired, verdicts) };
            }
            if (ExpectedPlan is not null && ExpectedPlan != outcome.PlanId)
                throw ApiException.Conflict(
                    $"the plan for stack {Stack} has changed since its preview", ErrorCodes.DeploymentOutdated);
            if (!IsSubmission)
                return (desired, outcome);
            var commit = new DeploymentCommit(this, dryRun, desired);
            if (await commit.TryStoreAsync(search, services, ct))
                return (desired, outcome with { Commit = commit, OneShots = commit.OneShotVerdicts });
        }
        throw ApiException.Unavailable($"stack {Stack} keeps being modified concurrently: try again");
    }

    /// <summary><c>swarmnet apply</c> records no stack revision. Neither does a caller who cannot update services,
    /// because a new revision would supersede the deployments of other users.</summary>
    public bool RecordsRevisionIn(string ns) => Stack != StackLabels.Applied && MayUpdateServicesIn(ns);

    public bool MayUpdateServicesIn(string ns) =>
        Manager.Caller.Has(new Permission(Verb.Update, "service"), Namespaces.FromStored(ns));

    /// <summary>A promotion names its images as a build does, also those from a registry.</summary>
    public Release ReleaseOf(DryRunCluster dryRun, IStackWrites desired, string ns, IEnumerable<string> services)
    {
        var target = new StackRevisions(dryRun.State.In(ns), Stack).All
            .FirstOrDefault(revision => revision.Number == desired.Revision.RollbackTo);
        return new(target is null ? ReleaseKind.Deployment : ReleaseKind.Rollback)
        {
            Services = [.. services], Files = Files, Target = target,
            BuiltImages = [.. desired.Revision.BuiltImages, .. dryRun.Manager.PromotedImages!],
        };
    }

    private void RequireNoDroppedRules(IStackWrites desired, DeploymentOutcome outcome)
    {
        var refusals = desired.StackNamespaces.SelectMany(ns => DroppedRules.ByRename(
            outcome.Before.In(ns), outcome.After.In(ns), Stack, isRollback: desired.Revision.RollbackTo is not null));
        if (string.Join('\n', refusals) is { Length: > 0 } message)
            throw ApiException.Conflict(message);
    }
}

/// <param name="Order">the indexes of all writes; null if no order works</param>
/// <param name="After">the state after all writes, including the removals that the commit defers</param>
internal sealed record DeploymentOutcome(
    IReadOnlyList<int>? Order, IReadOnlyDictionary<int, ApiException> Rejections, StateSnapshot Before,
    StateSnapshot After)
{
    /// <summary>Null after a submission that did not ask for a certain plan.</summary>
    public string? PlanId { get; init; }

    /// <summary>Null unless the writes were stored.</summary>
    public DeploymentCommit? Commit { get; init; }

    public IReadOnlyList<OneShotVerdict> OneShots { get; init; } = [];
}
