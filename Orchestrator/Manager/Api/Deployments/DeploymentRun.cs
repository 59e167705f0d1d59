using Orchestrator.Control.Stacks;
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
    /// <param name="rejections">the errors of optional writes, by index</param>
    ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections);

    /// <summary>Runs after the writes are staged, and before anything is stored.</summary>
    /// <exception cref="ApiException">the deployment is refused</exception>
    Task CheckAsync(DeploymentOutcome outcome) => Task.CompletedTask;
}

/// <summary>Runs a deployment or a rollback: stages its writes on a private copy of the state, and finds an order in
/// which all are accepted. A submission also stores them in one transaction, and starts again after a conflict.
/// </summary>
/// <param name="namespaces">the namespaces of the stack's objects; the default one is the empty string</param>
internal sealed class DeploymentRun(ManagerContext manager, string stack, IEnumerable<string> namespaces)
{
    /// <summary>False stores nothing.</summary>
    public required bool IsSubmission { get; init; }

    /// <summary>The <see cref="PlanIdentity"/> that the plan must have; null accepts any.</summary>
    public string? ExpectedPlan { get; init; }

    /// <inheritdoc cref="DeploymentCommit.Tags"/>
    public BuiltTagLookup? Tags { get; init; }

    /// <inheritdoc cref="DeploymentCommit.Files"/>
    public IReadOnlyList<ProjectFiles> Files { get; init; } = [];

    /// <param name="describe">lists the writes for the state of one attempt</param>
    public async Task<(T Desired, DeploymentOutcome Outcome)> RunAsync<T>(
        Func<DryRunCluster, Task<T>> describe, CancellationToken ct)
        where T : IStackWrites
    {
        for (var attempt = 0; attempt < Proposals.DefaultAttempts; attempt++)
        {
            var commit = IsSubmission
                ? new DeploymentCommit(manager, stack, namespaces) { Tags = Tags, Files = Files }
                : null;
            var dryRun = commit?.DryRun ?? new DryRunCluster(manager);
            var desired = await describe(dryRun);
            // A preview keeps no pruned service, because a client may send its order one request at a time.
            var search = new WriteOrder(dryRun, desired.Writes) { MayTakeOverRoutes = IsSubmission };
            var order = await search.FindAsync(ct);
            var outcome = new DeploymentOutcome(order, search.Rejections, dryRun.Start, dryRun.State);
            await desired.CheckAsync(outcome);
            if (order is null)
                return (desired, outcome);
            var services = desired.AwaitedServices(search.Rejections);
            if (commit is null || ExpectedPlan is not null)
            {
                List<OneShotVerdict> verdicts = [.. services.SelectMany(ns => Preview(dryRun, desired, ns))];
                outcome =
                    outcome with { OneShots = verdicts, PlanId = PlanIdentity.Of(dryRun.Start, desired, verdicts) };
            }
            if (ExpectedPlan is not null && ExpectedPlan != outcome.PlanId)
                throw ApiException.Conflict(
                    $"the plan for stack {stack} has changed since its preview", ErrorCodes.DeploymentOutdated);
            if (commit is null)
                return (desired, outcome);
            if (await commit.TryStoreAsync(search, desired, services, ct))
                return (desired, outcome with { Commit = commit, OneShots = commit.OneShotVerdicts });
        }
        throw ApiException.Unavailable($"stack {stack} keeps being modified concurrently: try again");
    }

    /// <param name="services">those of one namespace</param>
    private IEnumerable<OneShotVerdict> Preview(
        DryRunCluster dryRun, IStackWrites desired, IGrouping<string, string> services)
    {
        var (before, after) = (dryRun.Start.In(services.Key), dryRun.State.In(services.Key));
        var release = dryRun.ReleaseOf(desired.Revision, services.Key, services, Files);
        return new OneShotPlan(before, after, release).Verdicts;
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
