using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Ends the connections to draining or removed tasks. Otherwise a conntrack entry (flow) would keep routing
/// its client to the same task (the flow's server), and a waiting client would never notice a host failure.</summary>
/// <param name="netns">the path of the router's network namespace</param>
internal sealed class ClientFlows(NetworkTools tools, string netns, TimeSpan resetDelay, TimeProvider time)
{
    /// <summary>A SYN unanswered for this long was lost. Deleting its entry earlier could break a handshake.</summary>
    private static readonly TimeSpan HandshakeTime = TimeSpan.FromMilliseconds(200);

    private const string SynSent = "SYN_SENT";

    private readonly Conntrack _conntrack = new(tools, netns);
    private readonly long _createdAt = time.GetTimestamp();

    private readonly Dictionary<string, ResetSchedule> _resets =
        Conntrack.Families(hasIpv6: true).ToDictionary(family => family, _ => new ResetSchedule(resetDelay));

    /// <summary>If true, call <see cref="EndAsync"/> again after <see cref="ResetSchedule.Interval"/>.</summary>
    internal bool HasPendingResets => _resets.Values.Any(schedule => schedule.IsPending);

    /// <summary>The addresses of the tasks that have connections with a pending challenge or TCP reset.</summary>
    internal IEnumerable<IPAddress> ScheduledServers => _resets.Values.SelectMany(schedule => schedule.Servers);

    /// <summary>Treats each flow according to its server:
    /// <code>
    /// removed task, former primary   dead: an open TCP connection is reset, and then its entry is deleted
    /// draining task                  kept, unless it can safely move to another task
    /// redirected address in use      the same, and challenged, because the task's host may have rebooted
    /// </code></summary>
    /// <param name="family"><c>ipv4</c> or <c>ipv6</c></param>
    /// <param name="draining">addresses of tasks that still run, but get no new connections</param>
    /// <param name="redirected">addresses of removed tasks whose own node may have forwarded clients to another task.
    /// Those connections still work, but keep using the removed task's address.</param>
    /// <returns>the addresses in <paramref name="redirected"/> that have open connections</returns>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal async Task<IReadOnlySet<IPAddress>> EndAsync(
        string family, IReadOnlySet<IPAddress> draining, Func<Flow, bool> isToRemovedTask,
        IReadOnlySet<IPAddress> redirected, CancellationToken ct)
    {
        var flows = Array.FindAll(await _conntrack.ListAsync(family, ct), flow => !IsToExternalServer(flow));
        var redirectedInUse = flows.Where(flow => redirected.Contains(flow.Server) && IsOpenThroughPublishedPort(flow))
            .Select(flow => flow.Server).ToHashSet();
        var dead = flows.Where(IsDead).ToHashSet();

        // A reset needs the client's sequence number. A challenge (RFC 5961) makes an idle client send it in an ACK,
        // which the router answers with a reset if the flow is dead.
        var schedule = _resets[family];
        var watched = Array.FindAll(
            flows, flow => dead.Contains(flow) || redirectedInUse.Contains(flow.Server) || schedule.Contains(flow));
        var open = _conntrack.AwaitingServer(watched);
        var toChallenge = schedule.Advance(open, willReset: dead.Contains, time.GetElapsedTime(_createdAt));
        var finished = dead.Where(flow => !schedule.Contains(flow)); // no reset is needed, or no attempt is left

        // Deleting a conntrack entry moves its client to another task. That is safe only for UDP and unanswered SYNs.
        var leaving = Array.FindAll(flows, IsToLeavingTask);
        await _conntrack.DeleteAsync(family, [.. finished, .. leaving.Where(flow => flow.IsUdp)], ct);
        ChallengeSegments.Send(netns, toChallenge);
        await DeleteLostHandshakesAsync(Array.FindAll(leaving, flow => flow.State == SynSent), ct);
        return redirectedInUse;

        bool IsDead(Flow flow) => flow.Mark == RouterRules.ResetMark // set by MarkFormerPrimaryFlowsAsync
            || (!redirectedInUse.Contains(flow.Server) && isToRemovedTask(flow));

        bool IsToLeavingTask(Flow flow) => draining.Contains(flow.Server) || redirectedInUse.Contains(flow.Server);
    }

    private async Task DeleteLostHandshakesAsync(Flow[] unanswered, CancellationToken ct)
    {
        if (unanswered.Length == 0)
            return;
        await Task.Delay(HandshakeTime, time, ct);
        _conntrack.DeleteUnanswered(unanswered);
    }

    /// <summary>Marks connections to a database's former primary, so that they are reset immediately.</summary>
    /// <param name="primaries">the address of the current primary task, by the virtual IP that leads to it</param>
    /// <exception cref="NetworkException">the connections cannot be listed or changed</exception>
    internal async Task MarkFormerPrimaryFlowsAsync(
        string family, IReadOnlyDictionary<IPAddress, IPAddress> primaries, CancellationToken ct)
    {
        if (primaries.Count == 0)
            return;
        var flows = await _conntrack.ListAsync(family, ct);
        _conntrack.SetMark(
            flows.Where(flow => flow is { HasPorts: true, Mark: 0 }
                && primaries.TryGetValue(flow.Destination, out var primary) && !flow.Server.Equals(primary)),
            RouterRules.ResetMark);
    }

    /// <summary>Deletes the UDP flows to these virtual IPs and published ports, so that current rules apply.</summary>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal Task ResetUdpAsync(
        string family, IReadOnlySet<IPAddress> destinations, IReadOnlySet<uint> ports, CancellationToken ct) =>
        DeleteUdpAsync(family, flow => destinations.Contains(flow.Destination)
            || (ports.Contains(flow.Port) && OverlayAddresses.IsDnatTarget(flow.Destination)), ct);

    /// <summary>Deletes the outbound UDP flows of removed tasks. A peer that keeps sending would keep such a flow
    /// alive, and so never reach the task that has the published port now.</summary>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal Task EndOutboundUdpAsync(string family, IReadOnlySet<IPAddress> removed, CancellationToken ct) =>
        DeleteUdpAsync(family, flow => IsToExternalServer(flow) && removed.Contains(flow.Source!), ct);

    private async Task DeleteUdpAsync(string family, Func<Flow, bool> matches, CancellationToken ct)
    {
        var flows = await _conntrack.ListAsync(family, ct);
        await _conntrack.DeleteAsync(family, Array.FindAll(flows, flow => flow.IsUdp && matches(flow)), ct);
    }

    /// <summary>Detects an external server that happens to have the same address as a task on another network. The mark
    /// is not enough: a task's connection to a published port has it too, but DNAT changes its destination.</summary>
    private static bool IsToExternalServer(Flow flow) =>
        flow.Mark == RouterRules.OutboundMark && flow.Server.Equals(flow.Destination);

    /// <summary>An unanswered connection counts too: its handshake may complete at any moment.</summary>
    private static bool IsOpenThroughPublishedPort(Flow flow) =>
        flow.State is SynSent or "SYN_RECV" or "ESTABLISHED" or "FIN_WAIT" or "CLOSE_WAIT" or "LAST_ACK"
        && OverlayAddresses.IsDnatTarget(flow.Destination);
}
