using Orchestrator.Control;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>A private copy of the state that applies writes as the Raft log would, without controllers.</summary>
internal sealed class DryRunCluster : IProposer
{
    private readonly StateStore _store = new();
    private ImmutableList<Transaction> _accepted = [];

    /// <param name="isSubmission">the caller will commit <see cref="Writes"/>; false for a mere preview</param>
    public DryRunCluster(ManagerContext real, bool isSubmission = false)
    {
        _store.Reset(Start = real.Store.Current);
        Manager = real with
        {
            Store = _store, IsDryRun = true, IsSubmission = isSubmission, Audit = null, PromotedImages = [],
            Proposer = new FormatGuard(_store, this), IsWholeRequest = false, BuiltImages = [],
            QuotaWrites = new(StringComparer.Ordinal), // separate quota locks, so that real writes do not wait
        };
    }

    public ManagerContext Manager { get; private set; }

    /// <summary>The initial state. Like <see cref="State"/>, it covers all namespaces.</summary>
    public StateSnapshot Start { get; }

    public StateSnapshot State => _store.Current;

    /// <summary>All writes as one transaction, which is rejected if an object that they read has changed.</summary>
    public Transaction Writes => Transaction.Join(_accepted, Start.Index) with { At = Manager.Time.GetUtcNow() };

    public ReconcileContext ContextIn(string ns) => Manager.ContextOf(State.In(ns));

    /// <summary>The caller must then check the routes of the final state.</summary>
    public void SkipRouteCheck() => Manager = Manager with { SkipsRouteCheck = true };

    /// <returns>an action that undoes all later writes</returns>
    public Action Checkpoint()
    {
        var (state, accepted) = (State, _accepted);
        return () =>
        {
            _store.Reset(state);
            _accepted = accepted;
        };
    }

    /// <summary>Applies changes that were computed from <see cref="State"/> and need no admission.</summary>
    public void Apply(IEnumerable<Change> changes)
    {
        var rejection = Apply(new Transaction { Changes = [.. changes] });
        Invariant.Require(rejection is null, $"a scratch change was refused: {rejection?.Kind} {rejection?.Subject}");
    }

    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        var rejection = Apply(RecordSerializer.Deserialize<Transaction>(command));
        return new(new Applied(State.Index, rejection));
    }

    public ValueTask ReadBarrierAsync(CancellationToken ct) => ValueTask.CompletedTask;

    private Rejection? Apply(Transaction transaction)
    {
        if (StateStore.After(State, transaction, out var rejection) is not { } next)
            return rejection;
        _store.Reset(next);
        _accepted = _accepted.Add(transaction);
        return null;
    }
}
