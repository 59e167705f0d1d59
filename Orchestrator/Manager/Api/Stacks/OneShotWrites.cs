using Orchestrator.Control.Stacks;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Deployments;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Adds a release's <see cref="OneShotPlan"/> to the transaction that has its other writes.</summary>
internal static class OneShotWrites
{
    /// <summary>Call this after the release's other writes to the namespace are staged.</summary>
    public static async Task<OneShotPlan> StageAsync(
        DryRunCluster dryRun, string ns, Release release, CancellationToken ct)
    {
        var plan = new OneShotPlan(dryRun.Start.In(ns), dryRun.State.In(ns), release);
        var scoped = dryRun.Manager with { Caller = dryRun.Manager.Caller.In(Namespaces.FromStored(ns)) };
        foreach (var verdict in plan.Verdicts)
        {
            var changes = plan.ChangesFor(verdict, scoped.Time.GetUtcNow());
            // A run that the caller's own writes have not started needs the same permissions as one that they have.
            if (changes.Any(change => change.Value is ServiceRevision))
                await scoped.CommitAsync(_ => changes, ct);
            else if (!changes.IsEmpty)
                dryRun.Apply(changes);
        }
        if (RollbackWaits.For(dryRun.Start.In(ns), dryRun.State.In(ns), release, plan.Verdicts) is [_, ..] waits)
            dryRun.Apply(waits);
        return plan;
    }

    /// <summary>Commits a write that is not part of a deployment, together with its effect on one-shots.</summary>
    /// <param name="write">may be called several times, on private copies of the state</param>
    /// <param name="releaseOf">receives the state with the write</param>
    public static async Task<IReadOnlyList<OneShotVerdict>> CommitAsync(
        ManagerContext manager, Func<ManagerContext, Task> write, Func<StateSnapshot, Release> releaseOf,
        CancellationToken ct)
    {
        // The first one-shot may be created before the write commits, so a cluster without any takes no shortcut.
        if (manager is { IsDryRun: true, IsWholeRequest: false })
        {
            await write(manager); // a deployment stages its own plan, after all of its writes
            return [];
        }
        for (var attempt = 0; attempt < Proposals.DefaultAttempts; attempt++)
        {
            var dryRun = new DryRunCluster(manager, isSubmission: !manager.IsDryRun);
            await write(dryRun.Manager);
            var plan = await StageAsync(dryRun, manager.Namespace, releaseOf(dryRun.Manager.State), ct);
            var transaction = dryRun.Writes;
            manager.Audit?.OnProposal(manager.State, transaction.Changes);
            if (await manager.TryProposeAsync(transaction, ct))
                return plan.Verdicts;
        }
        throw ApiException.Unavailable("the services keep being modified concurrently: try again");
    }
}
