using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions;

/// <summary>Which nodes have been silent for too long.</summary>
/// <param name="Suspects">those that get no new tasks from now on</param>
/// <param name="Fenced">those that have stopped their exclusive tasks by now</param>
internal sealed record LivenessVerdict(
    ImmutableArray<NodeId> Suspects, ImmutableArray<NodeId> Lost, ImmutableArray<NodeId> Fenced);

/// <summary>The last sign of life of a node.</summary>
/// <param name="HasHungUp">its host has ended the session since: the daemon has stopped, and the host is there</param>
internal readonly record struct LastSign(DateTimeOffset At, bool HasHungUp = false);

/// <summary>When the manager last heard of each node, by node id. At its start it has heard nothing.</summary>
/// <param name="StartedAt">when this manager began to listen</param>
internal sealed record SignsOfLife(IReadOnlyDictionary<string, LastSign> LastSeen, DateTimeOffset StartedAt)
{
    /// <summary>The nodes there were at the start: times in their rows are by the clock of another manager.</summary>
    public IReadOnlySet<string> Former { get; init; } = ImmutableHashSet<string>.Empty;

    /// <summary>When this manager last went on after it had stood still: its own silence is nobody else's.</summary>
    public DateTimeOffset ResumedAt { get; init; }

    /// <summary>Nobody is heard any more but one, and several were: see <see cref="NodeLiveness.Listen"/>.</summary>
    public bool IsAlone { get; init; }

    /// <summary>Id of this manager's own node; empty when unknown.</summary>
    public string Self { get; init; } = "";
}

/// <summary>Decides who is suspect, and who counts as down. Pure.</summary>
internal static class NodeLiveness
{
    /// <summary>
    /// A node not heard of since this manager started, or went on, has twice the time: it must find it first.
    /// </summary>
    private const int FirstContactFactor = 2;

    /// <summary>After so many heartbeats that did not come a node is silent at the moment.</summary>
    private const double BeatsOfSilence = 1.5;

    /// <summary>
    /// Beyond the usual time. A cable that is out, or a switch that restarts, is mostly back by then; if the others are
    /// lost indeed, this manager's host is to run their tasks after all.
    /// </summary>
    private static readonly TimeSpan Doubt = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Added to the heartbeat timeout of the manager's own node. That host is evidently up, so only an agent that stays
    /// broken is a reason to replace its tasks.
    /// </summary>
    private static readonly TimeSpan OwnNodeGrace = TimeSpan.FromMinutes(5);

    /// <summary>
    /// When several nodes fall silent together, and nobody is left but this manager's own, it is rather the manager
    /// that was cut off: it doubts itself for a while. As soon as it hears others again, all have the time to be heard
    /// of that they have when it starts. Managers that are several cannot get there: without the others they do not
    /// lead. Nor does a manager judge others before it has heard anybody, be it its own host: on a busy one that takes
    /// its time.
    /// </summary>
    public static SignsOfLife Listen(StateSnapshot state, SignsOfLife signs, DateTimeOffset now)
    {
        if (signs.LastSeen.Count == 0 && now < signs.StartedAt + Doubt)
            return signs with { ResumedAt = now };
        var silence = state.SilenceLimits.Heartbeat * BeatsOfSilence;
        // The own agent's heartbeats cross no network. If they are late, this process is too slow to judge others.
        if (signs.LastSeen.TryGetValue(signs.Self, out var own) && own.At + silence <= now && now < own.At + Doubt)
            return signs with { ResumedAt = now };
        var (heard, silent) = (0, 0);
        foreach (var node in state.Nodes.Values.Where(node => !node.IsDown))
        {
            if (signs.LastSeen.GetValueOrDefault(node.Key).HasHungUp || !IsSilentFor(silence, node, signs, now))
                heard++;
            else
                silent++;
            if (heard > 1)
                return signs.IsAlone ? signs with { IsAlone = false, ResumedAt = now } : signs;
        }
        return signs with { IsAlone = signs.IsAlone || silent > 1 };
    }

    public static LivenessVerdict Judge(StateSnapshot state, SignsOfLife signs, DateTimeOffset now)
    {
        var limits = state.SilenceLimits;
        var suspects = ImmutableArray.CreateBuilder<NodeId>();
        var lost = ImmutableArray.CreateBuilder<NodeId>();
        var fenced = ImmutableArray.CreateBuilder<NodeId>();
        foreach (var node in state.Nodes.Values)
            if (IsLost(node, signs, limits, now))
                lost.Add(node.Id);
            else if (IsSuspect(node, signs, limits, now))
                suspects.Add(node.Id);
            else if (IsFenced(state, node, signs, now))
                fenced.Add(node.Id);
        return new LivenessVerdict(suspects.ToImmutable(), lost.ToImmutable(), fenced.ToImmutable());
    }

    /// <summary>
    /// It may have had an answer until it was heard of last, here or by the leader before this one: from then on it has
    /// run exclusive tasks for the time of the lease, and has taken as long as they may to stop them.
    /// </summary>
    public static bool IsFenced(StateSnapshot state, Node node, SignsOfLife signs, DateTimeOffset now)
    {
        if (node.Status is not { State: NodeState.Down, IsFenced: false, HasNoDaemon: false }
            || !node.Description.Abilities.HasFlag(AgentAbilities.ProbesAndFencing))
            return false;
        var heard = signs.LastSeen.TryGetValue(node.Key, out var last) ? last.At : signs.StartedAt;
        if (heard + Exclusiveness.Lease + Exclusiveness.Margin > now)
            return false;
        var exclusive = state.TasksOn(node.Id).Values.Where(task => task.Status.State.HoldsResources()
            && ServiceOptions.Exclusive.Of(state.SpecOf(task))).ToArray();
        return exclusive.Length > 0 && heard + Exclusiveness.Lease + Exclusiveness.Margin
            + exclusive.Max(task => LongestGraceOf(state, task.ServiceId)) <= now;
    }

    /// <summary>The node may not have heard of a shorter one.</summary>
    private static TimeSpan LongestGraceOf(StateSnapshot state, ServiceId service) => state.RevisionsOf(service)
        .Max(revision => revision.Spec.Template.Container.StopGracePeriod ?? Defaults.StopGracePeriod);

    public static bool IsLost(Node node, SignsOfLife signs, SilenceLimits limits, DateTimeOffset now)
    {
        if (node.IsDown)
            return false;
        var mayRestart = signs.LastSeen.TryGetValue(node.Key, out var last) && last.HasHungUp
            && limits.Down < Defaults.DaemonRestart;
        var time = mayRestart ? Defaults.DaemonRestart : limits.Down;
        if (node.Key == signs.Self)
            time += OwnNodeGrace;
        return IsSilentFor(signs.IsAlone ? time + Doubt : time, node, signs, now);
    }

    public static bool IsSuspect(Node node, SignsOfLife signs, SilenceLimits limits, DateTimeOffset now) =>
        node.IsReady && IsSilentFor(limits.Suspect, node, signs, now);

    private static bool IsSilentFor(TimeSpan time, Node node, SignsOfLife signs, DateTimeOffset now)
    {
        if (signs.LastSeen.TryGetValue(node.Key, out var last))
            return last.At >= signs.ResumedAt
                ? last.At + time <= now
                : signs.ResumedAt + (time * FirstContactFactor) <= now;
        var joinedLater = node.Status.Since > signs.StartedAt && !signs.Former.Contains(node.Key);
        var waitingSince = joinedLater ? node.Status.Since : signs.StartedAt;
        return (waitingSince > signs.ResumedAt ? waitingSince : signs.ResumedAt) + (time * FirstContactFactor) <= now;
    }
}

/// <summary>Writes down who is suspect or down. Heartbeats themselves are in memory only.</summary>
internal sealed partial class LivenessLoop(
    DispatchingContext context, SessionTable sessions, NodeWriter writer, ILogger logger)
{
    private const int LooksInHeartbeat = 4;

    /// <summary>Settings that change count soon, however long the heartbeat was.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    /// <summary>While the manager's own node is the only one. It is judged only after much longer times.</summary>
    private static readonly TimeSpan SingleNodePause = TimeSpan.FromSeconds(10);

    private readonly Signal _nodesChanged = new(context.Time);
    private (object? Nodes, int Count) _compared;

    /// <summary>What else follows from nodes that are gone; done after each look.</summary>
    public Func<CancellationToken, Task> Looked { get; init; } = static _ => Task.CompletedTask;

    public void NodesChanged() => _nodesChanged.Set();

    public async Task RunAsync(CancellationToken ct)
    {
        var signs = new SignsOfLife(sessions.LastSeen, sessions.Now)
        {
            Former = context.Store.Current.Nodes.Keys.ToFrozenSet(StringComparer.Ordinal),
            Self = context.Self,
        };
        // Each round judges by the moment at which it was due, so a stall anywhere in the loop is discounted.
        var now = sessions.Now;
        for (var known = Limits; ;)
        {
            var state = context.Store.Current;
            // Nodes go by the former heartbeat until they have heard of the new one.
            if (Limits.Down < known.Down)
                signs = signs with { ResumedAt = sessions.Now };
            known = Limits;
            signs = NodeLiveness.Listen(state, signs, now);
            var verdict = NodeLiveness.Judge(state, signs, now);
            await Task.WhenAll([
                .. verdict.Suspects.Select(node => SuspectAsync(node, signs, ct)),
                .. verdict.Lost.Select(node => ExpireAsync(node, signs, ct)),
                .. verdict.Fenced.Select(node => FenceAsync(node, signs, ct)),
            ]);
            ForgetRemoved(state);
            await Looked(ct);
            if (IsSingleNode)
            {
                await _nodesChanged.WaitAsync(SingleNodePause, ct);
                now += SingleNodePause;
                // The wait may end early, and so hide a stall since another node joined.
                if (!IsSingleNode)
                    signs = signs with { ResumedAt = sessions.Now };
            }
            else
                now += await PauseAsync(Limits.Heartbeat, ct);
            var late = sessions.Now - now;
            if (late < TimeSpan.Zero)
                (now, late) = (now + late, TimeSpan.Zero);
            // Each look is a little late, and on a busy host later.
            sessions.StoodStill(late);
            if (late < Limits.Suspect)
                continue;
            LogStandstill(logger, late.TotalSeconds);
            signs = signs with { ResumedAt = sessions.Now };
        }
    }

    private void ForgetRemoved(StateSnapshot state)
    {
        // Only this method removes entries, so an equal count means the same nodes.
        var count = sessions.LastSeen.Count;
        if (ReferenceEquals(_compared.Nodes, state.Nodes) && _compared.Count == count)
            return;
        var removed = sessions.LastSeen.Select(sign => sign.Key).Where(key => !state.Nodes.ContainsKey(key)).ToArray();
        foreach (var node in removed)
            sessions.Forget(new NodeId(node));
        _compared = removed.Length == 0 ? (state.Nodes, count) : default;
    }

    /// <summary>Waits for the next look.</summary>
    /// <returns>the intended length of the pause</returns>
    private async Task<TimeSpan> PauseAsync(TimeSpan heartbeat, CancellationToken ct)
    {
        var pause = heartbeat / LooksInHeartbeat;
        pause = pause < LongestPause ? pause : LongestPause;
        await Task.Delay(pause, context.Time, ct);
        return pause;
    }

    private async Task SuspectAsync(NodeId id, SignsOfLife signs, CancellationToken ct)
    {
        if (await TryMarkAsync(
            id, node => NodeLiveness.IsSuspect(node, signs, Limits, sessions.Now), NodeChanges.Suspect, ct))
            LogSuspect(logger, id);
    }

    private async Task ExpireAsync(NodeId id, SignsOfLife signs, CancellationToken ct)
    {
        // First the session, so that a node that is there after all says hello again and is ready again.
        if (sessions.Find(id) is { } session)
            sessions.Remove(session, NodeChanges.HeartbeatFailure);
        if (await TryMarkAsync(
            id, node => NodeLiveness.IsLost(node, signs, Limits, sessions.Now), NodeChanges.Lost, ct))
            LogDown(logger, id);
    }

    /// <param name="mark">of the node, whether it has hung up, and the moment</param>
    private Task<bool> TryMarkAsync(
        NodeId id, Func<Node, bool> isSilent, Func<Node, bool, DateTimeOffset, Node?> mark, CancellationToken ct) =>
        TryChangeAsync(
            id,
            node => isSilent(node)
                ? mark(node, sessions.LastSeen.GetValueOrDefault(id.Value).HasHungUp, context.Now)
                : null,
            ct);

    private Task<bool> FenceAsync(NodeId id, SignsOfLife signs, CancellationToken ct) => TryChangeAsync(
        id,
        node => NodeLiveness.IsFenced(context.Store.Current, node, signs, sessions.Now)
            ? node with { Status = node.Status.AsFenced(), Meta = node.Meta.Touched(context.Now) }
            : null,
        ct);

    private bool IsSingleNode => context.Store.Current.Nodes is { Count: 1 } nodes && nodes.ContainsKey(context.Self);

    private SilenceLimits Limits => context.Store.Current.SilenceLimits;

    private async Task<bool> TryChangeAsync(NodeId id, Func<Node, Node?> change, CancellationToken ct)
    {
        try
        {
            return await writer.ChangeAsync(id, change, ct);
        }
        catch (ProposalException e)
        {
            LogNotWritten(logger, id, e.Message);
            return false;
        }
    }

    [LoggerMessage(LogLevel.Information, "Node {Node} has missed heartbeats: it gets no new tasks")]
    private static partial void LogSuspect(ILogger logger, NodeId node);

    [LoggerMessage(LogLevel.Warning, "Node {Node} is down: heartbeat failure")]
    private static partial void LogDown(ILogger logger, NodeId node);

    [LoggerMessage(LogLevel.Warning,
        "Node {Node} has missed heartbeats, but its status could not be written yet: {Why}")]
    private static partial void LogNotWritten(ILogger logger, NodeId node, string why);

    [LoggerMessage(LogLevel.Information,
        "This manager stalled for {Seconds:0.0} s: extending the heartbeat timeouts of the nodes")]
    private static partial void LogStandstill(ILogger logger, double seconds);
}
