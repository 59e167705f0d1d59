using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// What clients have with tasks that get no new ones any more. The kernel keeps to its first choice: over UDP for as
/// long as a client sends from one port, over TCP until the task has answered, however often the client asks, and for
/// days when a task ended without a word to its clients: whoever came from the same port again would be sent there.
/// </summary>
/// <param name="space">path of the router's namespace</param>
internal sealed class ClientFlows(NetworkPrograms programs, string space, TimeProvider time)
{
    /// <summary>
    /// Whoever has no answer by then has lost a packet. To end what is just being answered would cut a connection.
    /// </summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromMilliseconds(200);

    private const string Unanswered = "SYN_SENT";

    private readonly Conntrack _table = new(programs, space);

    /// <summary>Their clients are given other tasks with the next packet; established connections stay.</summary>
    /// <param name="family"><c>ipv4</c> or <c>ipv6</c></param>
    /// <param name="leaving">tasks that still run</param>
    /// <param name="isGone">whether a task's address is nobody's any more: then nothing stays</param>
    /// <param name="redirected">
    /// addresses of tasks that are gone, whose node may have given their clients to another task
    /// </param>
    /// <returns>those of <paramref name="redirected"/> that have open connections; these stay</returns>
    /// <exception cref="NetworkException">it cannot be known who has any</exception>
    internal async Task<IReadOnlySet<IPAddress>> EndAsync(
        string family, IReadOnlySet<IPAddress> leaving, Func<IPAddress, bool> isGone,
        IReadOnlySet<IPAddress> redirected, CancellationToken ct)
    {
        // An outside server may have an address from the subnet of a network that its client is not on.
        // A task's call to a published port has the same mark, but its destination is translated.
        var flows = Array.FindAll(
            await _table.ListAsync(family, ct),
            flow => flow.Mark != RouterRules.OutboundMark || !flow.Server.Equals(flow.Destination));

        // An unanswered connection counts too: its handshake may complete at any moment.
        var inUse = flows.Where(flow => redirected.Contains(flow.Server) && OverlayAddresses.IsEntry(flow.Destination)
                && flow.State is Unanswered or "SYN_RECV" or "ESTABLISHED" or "FIN_WAIT" or "CLOSE_WAIT" or "LAST_ACK")
            .Select(flow => flow.Server).ToHashSet();
        var gone = flows.Select(flow => flow.Server).Except(inUse).Where(isGone).ToHashSet();
        var moved = flows.Where(flow => leaving.Contains(flow.Server) || inUse.Contains(flow.Server)).ToArray();
        await _table.DeleteAsync(
            family, [.. flows.Where(flow => gone.Contains(flow.Server)), .. moved.Where(flow => flow.IsUdp)], ct);
        if (Array.FindAll(moved, flow => flow.State == Unanswered) is { Length: > 0 } unanswered)
        {
            await Task.Delay(AnswerTime, time, ct);
            _table.DeleteUnanswered(unanswered);
        }
        return inUse;
    }

    /// <summary>The next datagram to these virtual addresses or published ports follows the current rules.</summary>
    /// <exception cref="NetworkException">the connections cannot be listed</exception>
    internal async Task ResetUdpAsync(
        string family, IReadOnlySet<IPAddress> destinations, IReadOnlySet<uint> ports, CancellationToken ct)
    {
        var flows = await _table.ListAsync(family, ct);
        var changed = flows.Where(flow => flow.IsUdp && (destinations.Contains(flow.Destination)
            || (ports.Contains(flow.Port) && OverlayAddresses.IsEntry(flow.Destination))));
        await _table.DeleteAsync(family, [.. changed], ct);
    }
}
