using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>A private copy of the state that accepts writes as the log would. No controller acts on it.</summary>
internal sealed class ScratchCluster : IProposer
{
    private readonly StateStore _store = new();

    public ScratchCluster(ManagerContext real)
    {
        State = real.Store.Current;
        Manager = real with
        {
            Store = _store, Proposer = new LevelGuard(_store, this), IsDryRun = true, Audit = null,
            QuotaWrites = new(StringComparer.Ordinal),
        };
    }

    public ManagerContext Manager { get; }

    /// <summary>Of all namespaces. Setting an earlier value undoes the writes since then.</summary>
    public StateSnapshot State
    {
        get => _store.Current;
        set => _store.Reset(value);
    }

    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        NodeInbox.RequireSize(command.Length, RaftNodeOptions.DefaultMaxProposalBytes);
        State = StateStore.After(State, RecordSerializer.Deserialize<Transaction>(command), out var refusal) ?? State;
        return new(new Applied(State.Index, refusal));
    }

    public ValueTask ReadBarrierAsync(CancellationToken ct) => ValueTask.CompletedTask;
}
