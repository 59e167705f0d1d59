using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Schedules the TCP resets of idle connections to removed tasks. An idle client notices nothing, so it gets a
/// challenge: an unexpected SYN-ACK, to which it responds with an ACK (RFC 5961). The router answers that ACK with a
/// reset if the connection is dead. Others are challenged too, in case the task's host has rebooted.</summary>
/// <remarks>A connection gets up to <see cref="Attempts"/> challenges. A dead one is then dropped from the schedule,
/// and the caller deletes its conntrack entry. Any other stays, so that its challenges end. Does no I/O.</remarks>
/// <param name="delay">a task that returns within this time keeps its idle connections</param>
internal sealed class ResetSchedule(TimeSpan delay)
{
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Segments get lost, and older kernels send only about 1,000 challenge ACKs per second.</summary>
    internal const int Attempts = 5;

    private Dictionary<(IPEndPoint Server, IPEndPoint Client), Entry> _entries = [];

    /// <summary>Whether a challenge remains to be sent, or a dead connection remains to be dropped.</summary>
    internal bool IsPending => _entries.Values.Any(entry => entry.WillReset || entry.Sent < Attempts);

    internal IEnumerable<IPAddress> Servers => _entries.Keys.Select(key => key.Server.Address);

    internal bool Contains(Flow flow) => _entries.ContainsKey(KeyOf(flow));

    /// <param name="flows">the open connections to track; any others are dropped from the schedule</param>
    /// <param name="willReset">whether the connection is known to be dead, so that the router resets it</param>
    /// <param name="now">the time of a monotonic clock</param>
    /// <returns>the connections to challenge now</returns>
    internal List<Flow> Advance(IEnumerable<Flow> flows, Func<Flow, bool> willReset, TimeSpan now)
    {
        var before = _entries;
        _entries = [];
        List<Flow> due = [];
        foreach (var flow in flows)
        {
            if (!before.TryGetValue(KeyOf(flow), out var entry) || entry.WillReset != willReset(flow))
                entry = new Entry(willReset(flow), now + delay, Sent: 0);
            // A connection that is marked for an immediate reset gets its first challenge without the delay.
            var isDue = now >= entry.DueAt || (flow.Mark == RouterRules.ResetMark && entry.Sent == 0);
            if (isDue && entry.Sent < Attempts)
            {
                due.Add(flow);
                entry = entry with { DueAt = now + Interval, Sent = entry.Sent + 1 };
            }
            else if (isDue && entry.WillReset)
                continue; // no attempt is left, so drop it
            _entries[KeyOf(flow)] = entry;
        }
        return due;
    }

    private static (IPEndPoint Server, IPEndPoint Client) KeyOf(Flow flow) => (flow.ReplySource, flow.ReplyDestination);

    private readonly record struct Entry(bool WillReset, TimeSpan DueAt, int Sent);
}
