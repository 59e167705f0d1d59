using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// Ends the connections to stopping or removed tasks. Otherwise a conntrack entry (flow) would keep routing its client
/// to the same task, and a client that only waits for a response would never notice that the task's host has failed.
/// </summary>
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

    internal IEnumerable<IPAddress> ScheduledServers => _resets.Values.SelectMany(schedule => schedule.Servers);

    /// <summary>Resets the connections to removed tasks. UDP flows and unanswered handshakes to stopping tasks move to
    /// other tasks with their next packet, but open connections to stopping tasks are kept.</summary>
    /// <param name="family"><c>ipv4</c> or <c>ipv6</c></param>
    /// <param name="leaving">addresses of tasks that still run, but no longer serve</param>
    /// <param name="isRemoved">whether a flow's task is removed; its conntrack entry is deleted after the reset</param>
    /// <param name="redirected">addresses of removed tasks whose node may forward their clients to another task</param>
    /// <returns>the addresses in <paramref name="redirected"/> that have open connections, which are kept</returns>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal async Task<IReadOnlySet<IPAddress>> EndAsync(
        string family, IReadOnlySet<IPAddress> leaving, Func<Flow, bool> isRemoved,
        IReadOnlySet<IPAddress> redirected, CancellationToken ct)
    {
        var flows = Array.FindAll(await _conntrack.ListAsync(family, ct), flow => !IsToExternalServer(flow));
        var keptServers = flows.Where(flow => redirected.Contains(flow.Server) && IsOpenThroughPublishedPort(flow))
            .Select(flow => flow.Server).ToHashSet();
        var dead = flows.Where(flow => flow.Mark == RouterRules.ResetMark // set by RefuseOthersAsync
            || (!keptServers.Contains(flow.Server) && isRemoved(flow))).ToHashSet();
        var resets = _resets[family];
        var toChallenge = DueChallenges(resets, flows, dead, keptServers);

        // Deleting a conntrack entry moves its client to another task. That is safe only for UDP and unanswered SYNs.
        var movable = flows.Where(flow => leaving.Contains(flow.Server) || keptServers.Contains(flow.Server)).ToArray();
        await _conntrack.DeleteAsync(
            family, [.. dead.Where(flow => !resets.Contains(flow)), .. movable.Where(flow => flow.IsUdp)], ct);
        ChallengeSegments.Send(netns, toChallenge);
        await DeleteLostHandshakesAsync(Array.FindAll(movable, flow => flow.State == SynSent), ct);
        return keptServers;
    }

    /// <summary>Selects the idle clients to provoke into sending a challenge ACK (RFC 5961). A dead connection answers
    /// that ACK with a reset. Redirected connections are included, as the task's host may have rebooted.</summary>
    private List<Flow> DueChallenges(ResetSchedule resets, Flow[] flows, HashSet<Flow> dead, HashSet<IPAddress> kept)
    {
        var waiting = _conntrack.AwaitingServer(
            Array.FindAll(flows, flow => dead.Contains(flow) || kept.Contains(flow.Server) || resets.Contains(flow)));
        return resets.Advance(waiting, dead.Contains, time.GetElapsedTime(_createdAt));
    }

    private async Task DeleteLostHandshakesAsync(Flow[] unanswered, CancellationToken ct)
    {
        if (unanswered.Length == 0)
            return;
        await Task.Delay(HandshakeTime, time, ct);
        _conntrack.DeleteUnanswered(unanswered);
    }

    /// <summary>Marks connections to a database's former primary, so that they are reset immediately.</summary>
    /// <param name="servers">the address of the current primary task, by the virtual IP that leads to it</param>
    /// <exception cref="NetworkException">the connections cannot be listed or changed</exception>
    internal async Task MarkFormerPrimaryFlowsAsync(
        string family, IReadOnlyDictionary<IPAddress, IPAddress> servers, CancellationToken ct)
    {
        if (servers.Count == 0)
            return;
        var flows = await _conntrack.ListAsync(family, ct);
        _conntrack.SetMark(
            flows.Where(flow => flow is { HasPorts: true, Mark: 0 }
                && servers.TryGetValue(flow.Destination, out var server) && !flow.Server.Equals(server)),
            RouterRules.ResetMark);
    }

    /// <summary>Deletes the UDP flows to these virtual IPs and published ports, so that current rules apply.</summary>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal async Task ResetUdpAsync(
        string family, IReadOnlySet<IPAddress> destinations, IReadOnlySet<uint> ports, CancellationToken ct)
    {
        var flows = await _conntrack.ListAsync(family, ct);
        var changed = flows.Where(flow => flow.IsUdp && (destinations.Contains(flow.Destination)
            || (ports.Contains(flow.Port) && OverlayAddresses.IsDnatTarget(flow.Destination))));
        await _conntrack.DeleteAsync(family, [.. changed], ct);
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
