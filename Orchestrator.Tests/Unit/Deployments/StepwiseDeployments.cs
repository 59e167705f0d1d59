using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Deployments;

internal static class StepwiseDeployments
{
    /// <summary>Whether the transaction stores a whole deployment or rollback.</summary>
    public static bool IsBatch(Transaction transaction) =>
        transaction.Changes.Any(change => change.Value is StackRevision { Meta.Version: 0, Deployment.Removals.IsEmpty: false })
        || (transaction.Changes.Any(change => change.Value is Service) && transaction.Changes.Any(change => change.Value is StackRevision));

    /// <summary>From now on, deployments and rollbacks exceed one log entry, so clients send them step by step.</summary>
    public static void RefuseBatches(this ApiHost host) =>
        host.Context.Manager = host.Context.Manager! with { Proposer = new BatchRefuser(host.Proposer) };

    /// <summary>Leaves the revisions as version 0.4 stored them: without a rollout, and so without an outcome.</summary>
    public static async Task ForgetRolloutsAsync(this ApiHost host)
    {
        foreach (var revision in host.State.All(StoredKinds.StackRevisions).Values.Where(one => one.Deployment is not null))
            await host.ApplyAsync(Change.Update(revision with { Deployment = null }));
    }

    private sealed class BatchRefuser(IProposer inner) : IProposer
    {
        public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct) =>
            IsBatch(RecordSerializer.Deserialize<Transaction>(command))
                ? throw new ProposalException(ProposalFailure.TooLarge, "too large")
                : inner.ProposeAsync(command, ct);

        public ValueTask ReadBarrierAsync(CancellationToken ct) => inner.ReadBarrierAsync(ct);
    }
}
