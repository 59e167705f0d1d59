using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// Ends the connections to tasks that are stopping or removed. A conntrack entry (a flow) would keep sending its client
/// to the same task, and a client that only waits for a response would never notice that the task's host has failed.
/// </summary>
/// <param name="netns">the path of the router's network namespace</param>
/// <param name="resetDelay">see <see cref="NodeNetworkSettings.ResetDelay"/></param>
internal sealed class ClientFlows(NetworkPrograms programs, string netns, TimeSpan resetDelay, TimeProvider time)
{
    /// <summary>A SYN unanswered for this long was lost. Deleting its entry earlier could break a handshake.</summary>
    private static readonly TimeSpan HandshakeTime = TimeSpan.FromMilliseconds(200);

    private const string Unanswered = "SYN_SENT";

    private readonly Conntrack _table = new(programs, netns);
    private readonly long _createdAt = time.GetTimestamp();

    private readonly Dictionary<string, ResetSchedule> _resets =
        Conntrack.Families(hasIpv6: true).ToDictionary(family => family, _ => new ResetSchedule(resetDelay));

    /// <summary>If true, call <see cref="EndAsync"/> again after <see cref="ResetSchedule.Interval"/>.</summary>
    internal bool HasPendingResets => _resets.Values.Any(schedule => schedule.IsPending);

    internal IEnumerable<IPAddress> ScheduledServers => _resets.Values.SelectMany(schedule => schedule.Servers);

    /// <summary>Moves these tasks' clients to other tasks with their next packet. Keeps open connections.</summary>
    /// <param name="family"><c>ipv4</c> or <c>ipv6</c></param>
    /// <param name="leaving">addresses of tasks that still run, but no longer serve</param>
    /// <param name="isRemoved">whether the connection's task is removed; its entry is deleted after a reset</param>
    /// <param name="redirected">addresses of removed tasks, whose node may forward their clients elsewhere</param>
    /// <returns>those of <paramref name="redirected"/> that have open connections, which are kept</returns>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal async Task<IReadOnlySet<IPAddress>> EndAsync(
        string family, IReadOnlySet<IPAddress> leaving, Func<Flow, bool> isRemoved,
        IReadOnlySet<IPAddress> redirected, CancellationToken ct)
    {
        var flows = Array.FindAll(await _table.ListAsync(family, ct), flow => !IsToOutsideServer(flow));
        var inUse = flows.Where(flow => redirected.Contains(flow.Server) && IsOpenThroughPublishedPort(flow))
            .Select(flow => flow.Server).ToHashSet();
        var dead = flows.Where(flow => flow.Mark == RouterRules.ResetMark // set by RefuseOthersAsync
            || (!inUse.Contains(flow.Server) && isRemoved(flow))).ToHashSet();
        var resets = _resets[family];
        var toChallenge = DueChallenges(resets, flows, dead, inUse);

        // Deleting a live entry moves its client to another task. That is done only for UDP and unanswered handshakes.
        var movable = flows.Where(flow => leaving.Contains(flow.Server) || inUse.Contains(flow.Server)).ToArray();
        await _table.DeleteAsync(
            family, [.. dead.Where(flow => !resets.Contains(flow)), .. movable.Where(flow => flow.IsUdp)], ct);
        ChallengeSegments.Send(netns, toChallenge);
        await DeleteLostHandshakesAsync(Array.FindAll(movable, flow => flow.State == Unanswered), ct);
        return inUse;
    }

    /// <summary>A challenge (RFC 5961) makes an idle client send a segment, which gets a reset if its connection is
    /// dead. Connections to addresses in use are challenged too, because the task's host may have rebooted.</summary>
    private List<Flow> DueChallenges(ResetSchedule resets, Flow[] flows, HashSet<Flow> dead, HashSet<IPAddress> inUse)
    {
        var waiting = _table.AwaitingServer(
            Array.FindAll(flows, flow => dead.Contains(flow) || inUse.Contains(flow.Server) || resets.Contains(flow)));
        return resets.Advance(waiting, dead.Contains, time.GetElapsedTime(_createdAt));
    }

    private async Task DeleteLostHandshakesAsync(Flow[] unanswered, CancellationToken ct)
    {
        if (unanswered.Length == 0)
            return;
        await Task.Delay(HandshakeTime, time, ct);
        _table.DeleteUnanswered(unanswered);
    }

    /// <summary>Marks the connections of a virtual IP to any other server, for an immediate reset.</summary>
    /// <param name="servers">the only valid server (the primary task) of each virtual address</param>
    /// <exception cref="NetworkException">the connections cannot be listed or changed</exception>
    internal async Task RefuseOthersAsync(
        string family, IReadOnlyDictionary<IPAddress, IPAddress> servers, CancellationToken ct)
    {
        if (servers.Count == 0)
            return;
        var flows = await _table.ListAsync(family, ct);
        _table.SetMark(
            flows.Where(flow => flow is { HasPorts: true, Mark: 0 }
                && servers.TryGetValue(flow.Destination, out var server) && !flow.Server.Equals(server)),
            RouterRules.ResetMark);
    }

    /// <summary>The next datagram to these virtual addresses or published ports follows the current rules.</summary>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal async Task ResetUdpAsync(
        string family, IReadOnlySet<IPAddress> destinations, IReadOnlySet<uint> ports, CancellationToken ct)
    {
        var flows = await _table.ListAsync(family, ct);
        var changed = flows.Where(flow => flow.IsUdp && (destinations.Contains(flow.Destination)
            || (ports.Contains(flow.Port) && OverlayAddresses.IsDnatTarget(flow.Destination))));
        await _table.DeleteAsync(family, [.. changed], ct);
    }

    /// <summary>An outside server may have an address in the subnet of a network that its client is not on. A task's
    /// call to a published port has the same mark, but its destination is translated.</summary>
    private static bool IsToOutsideServer(Flow flow) =>
        flow.Mark == RouterRules.OutboundMark && flow.Server.Equals(flow.Destination);

    /// <summary>An unanswered connection counts too: its handshake may complete at any moment.</summary>
    private static bool IsOpenThroughPublishedPort(Flow flow) =>
        flow.State is Unanswered or "SYN_RECV" or "ESTABLISHED" or "FIN_WAIT" or "CLOSE_WAIT" or "LAST_ACK"
        && OverlayAddresses.IsDnatTarget(flow.Destination);
}
