using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Ends the connections to draining or removed tasks. Otherwise a conntrack entry (flow) would keep routing
/// its client to the same task (the flow's server), and a waiting client would never notice a host failure.</summary>
/// <remarks>A connection to a removed task may still work. Suppose that this node sends a client to task A just as A
/// stops. A's node then redirects the connection to its task B, but the flow here keeps A's address. A's address
/// is then called redirected. A flow to any other removed task, or to a database's former primary, is dead.
/// The methods throw <see cref="NetworkException"/> if the flows cannot be listed or changed.</remarks>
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
    internal IEnumerable<IPAddress> ServersBeingReset => _resets.Values.SelectMany(schedule => schedule.Servers);

    /// <summary>Resets the connections to removed tasks, unless they were redirected. Moves the clients of draining and
    /// redirected addresses to other tasks, where that is safe.</summary>
    /// <param name="family"><c>ipv4</c> or <c>ipv6</c></param>
    /// <param name="draining">addresses of tasks that still run, but get no new connections</param>
    /// <param name="redirected">addresses of removed tasks whose nodes may have redirected connections</param>
    /// <returns>the addresses in <paramref name="redirected"/> that have open connections</returns>
    internal async Task<IReadOnlySet<IPAddress>> EndAsync(
        string family, IReadOnlySet<IPAddress> draining, Func<Flow, bool> isToRemovedTask,
        IReadOnlySet<IPAddress> redirected, CancellationToken ct)
    {
        var flows = Array.FindAll(await _conntrack.ListAsync(family, ct), flow => !IsToExternalServer(flow));
        var redirectedInUse = flows.Where(flow => redirected.Contains(flow.Server) && IsOpenThroughPublishedPort(flow))
            .Select(flow => flow.Server).ToHashSet();
        var resets = PlanResets(_resets[family], flows, isToRemovedTask, redirectedInUse);

        // Deleting a conntrack entry moves its client to another task. That is safe only for UDP and unanswered SYNs.
        var toMove = flows.Where(flow => draining.Contains(flow.Server) || redirectedInUse.Contains(flow.Server));
        await _conntrack.DeleteAsync(family, [.. resets.ToDelete, .. toMove.Where(flow => flow.IsUdp)], ct);
        ChallengeSegments.Send(netns, resets.ToChallenge);
        await DeleteLostHandshakesAsync([.. toMove.Where(flow => flow.State == SynSent)], ct);
        return redirectedInUse;
    }

    /// <summary>Advances the schedule, and returns the flows to challenge now and the dead flows to delete.</summary>
    /// <remarks>A reset needs the client's sequence number. A challenge is an unexpected SYN-ACK, which makes an idle
    /// client send that number in an ACK (RFC 5961). <see cref="RouterRules"/> answer the ACK with a reset if the
    /// flow's server has no route, or if the flow has the reset mark.</remarks>
    private (List<Flow> ToChallenge, Flow[] ToDelete) PlanResets(
        ResetSchedule schedule, Flow[] flows, Func<Flow, bool> isToRemovedTask, HashSet<IPAddress> redirectedInUse)
    {
        var dead = flows.Where(flow => IsToFormerPrimary(flow) || (!IsRedirected(flow) && isToRemovedTask(flow)))
            .ToHashSet();
        // A redirected flow is challenged too. If it still works, nothing happens. If the other host has rebooted and
        // lost the connection, that host answers the ACK with a reset.
        var suspects = flows.Where(flow => dead.Contains(flow) || IsRedirected(flow) || schedule.Contains(flow));
        // Only a client that still waits for data needs a reset: the connection is open, or only the client closed it.
        var awaitingServer = _conntrack.AwaitingServer([.. suspects]);
        var toChallenge = schedule.Advance(awaitingServer, willReset: dead.Contains, time.GetElapsedTime(_createdAt));
        // A dead flow that is not in the schedule now needs no reset, or has no attempt left.
        return (toChallenge, [.. dead.Where(flow => !schedule.Contains(flow))]);

        bool IsRedirected(Flow flow) => redirectedInUse.Contains(flow.Server);
    }

    private async Task DeleteLostHandshakesAsync(Flow[] unanswered, CancellationToken ct)
    {
        if (unanswered.Length == 0)
            return;
        await Task.Delay(HandshakeTime, time, ct);
        _conntrack.DeleteUnanswered(unanswered);
    }

    private static bool IsToFormerPrimary(Flow flow) => flow.Mark == RouterRules.ResetMark;

    /// <summary>Marks connections to a database's former primary, so that they are reset immediately.</summary>
    /// <param name="primaries">the address of the current primary task, by the virtual IP that leads to it</param>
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
    internal Task ResetUdpAsync(
        string family, IReadOnlySet<IPAddress> destinations, IReadOnlySet<uint> ports, CancellationToken ct) =>
        DeleteUdpAsync(family, flow => destinations.Contains(flow.Destination)
            || (ports.Contains(flow.Port) && OverlayAddresses.IsDnatTarget(flow.Destination)), ct);

    /// <summary>Deletes the outbound UDP flows of removed tasks. A peer that keeps sending would keep such a flow
    /// alive, and so never reach the task that has the published port now.</summary>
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
