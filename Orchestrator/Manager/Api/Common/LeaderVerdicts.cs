using Orchestrator.Control;
using Orchestrator.Control.Stacks;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Common;

/// <summary>Gives a request the leader's clock and <see cref="NodeReports"/>. Its verdicts are then the leader's, and
/// the times that it stores are comparable with those that the leader stores.</summary>
internal static class LeaderVerdicts
{
    /// <summary>Without a response from a leader, no node counts as having reported.</summary>
    public static Task<ManagerContext> AdoptAsync(ManagerContext manager, CancellationToken ct) =>
        AdoptAsync(manager, nodes: [], static _ => { }, ct);

    /// <summary>Also has the leader ask the nodes that the verdicts on the services wait for.</summary>
    public static async Task<ManagerContext> AdoptForAsync(
        ManagerContext manager, Func<StateSnapshot, IEnumerable<Service>> services, CancellationToken ct)
    {
        if (manager.Leader is null)
            return manager;
        var awaited = new HashSet<NodeId>();
        var adopted = await AdoptAsync(manager, nodes: [], node => awaited.Add(node), ct);
        var context = adopted.ContextOf(adopted.State);
        foreach (var service in services(context.State))
            ServiceVerdict.Of(context, service);
        return awaited.Count == 0 ? adopted : await AdoptAsync(manager, [.. awaited], static _ => { }, ct);
    }

    private static async Task<ManagerContext> AdoptAsync(
        ManagerContext manager, ImmutableArray<NodeId> nodes, Action<NodeId> onMissing, CancellationToken ct)
    {
        if (manager.Leader is null)
            return manager;
        if (await manager.Leader.ReadAsync(nodes, ct) is not { } view)
            return manager with { Reports = NodeReports.None };
        // The time in transit makes this clock a little late, so no period ends early.
        var time = new ShiftedClock(manager.Time, view.Now - manager.Time.GetUtcNow());
        if (manager.Store.Current.Index < view.Index)
            await ReadBarrierMiddleware.RunBarrierAsync(manager, ct);
        var reports = new NodeReports(view.ConfirmedUntil, onMissing) { TermStart = view.TermStart };
        return manager with { Time = time, Reports = reports };
    }

    private sealed class ShiftedClock(TimeProvider clock, TimeSpan offset) : TimeProvider
    {
        public override long TimestampFrequency => clock.TimestampFrequency;

        public override DateTimeOffset GetUtcNow() => clock.GetUtcNow() + offset;

        public override long GetTimestamp() => clock.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            clock.CreateTimer(callback, state, dueTime, period);
    }
}

/// <summary>The request's feature that holds the result of <see cref="LeaderVerdicts"/>.</summary>
internal sealed record AdoptedView(TimeProvider Time, NodeReports Reports);
