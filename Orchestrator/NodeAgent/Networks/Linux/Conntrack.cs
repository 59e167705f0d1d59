using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>A namespace's connection tracking table. Kernel errors throw <see cref="NetworkException"/>.</summary>
/// <param name="netns">the path of the network namespace; empty for the current one</param>
internal sealed class Conntrack(NetworkTools tools, string netns)
{
    internal static string[] Families(bool hasIpv6) => hasIpv6 ? ["ipv4", "ipv6"] : ["ipv4"];

    /// <summary>Each call walks all connections of the host, in every namespace.</summary>
    internal async Task<Flow[]> ListAsync(string family, CancellationToken ct) =>
    [
        .. (await tools.RunAsync(netns, ["conntrack", "-L", "-f", family], ct))
            .Split('\n').Select(Flow.Parse).OfType<Flow>(),
    ];

    /// <summary>Deletes these entries, but none that has replaced one of them since it was listed.</summary>
    internal async Task DeleteAsync(string family, IReadOnlyCollection<Flow> flows, CancellationToken ct)
    {
        if (flows.Count == 0)
            return;
        using var socket = new ConntrackSocket(netns);
        foreach (var flow in flows.Where(flow => flow.HasPorts))
            socket.Delete(flow);
        await DeleteMatchingAsync(
            family,
            flows.Where(flow => !flow.HasPorts).Select(flow => $"-p {(int)flow.Protocol} --reply-src {flow.Server}"),
            ct);
    }

    /// <summary>Deletes those of the TCP entries that are still in <c>SYN_SENT</c>.</summary>
    internal void DeleteUnanswered(IEnumerable<Flow> flows)
    {
        using var socket = new ConntrackSocket(netns);
        foreach (var flow in flows)
            if (socket.IsUnanswered(flow))
                socket.Delete(flow);
    }

    /// <returns>the TCP connections that are established, or that only the client has closed</returns>
    internal Flow[] AwaitingServer(Flow[] flows)
    {
        if (flows.Length == 0)
            return [];
        using var socket = new ConntrackSocket(netns);
        return Array.FindAll(flows, flow => flow.State == "ESTABLISHED"
            || (flow.State is "FIN_WAIT" or "CLOSE_WAIT" && socket.HasClientClosedFirst(flow)));
    }

    internal void SetMark(IEnumerable<Flow> flows, uint mark)
    {
        using var socket = new ConntrackSocket(netns);
        foreach (var flow in flows)
            socket.SetMark(flow, mark);
    }

    /// <summary>Must not select TCP entries: see <see cref="ConntrackSocket"/>.</summary>
    /// <param name="selections">arguments of <c>conntrack -D</c>, separated by spaces</param>
    internal async Task DeleteMatchingAsync(string family, IEnumerable<string> selections, CancellationToken ct)
    {
        // The program fails when nothing matches, which means that the last such flow has just expired.
        foreach (var selection in selections.Distinct())
            await tools.TryRunAsync(netns, ["conntrack", "-D", "-f", family, .. selection.Split(' ')], "", ct);
    }
}

/// <param name="State">the TCP state; empty for other protocols</param>
/// <param name="Destination">the address that the client sent to</param>
/// <param name="Port">the port that the client sent to; 0 for protocols without ports</param>
/// <param name="ReplySource">the server after NAT</param>
/// <param name="ReplyDestination">the client after NAT</param>
internal sealed record Flow(
    ProtocolType Protocol, string State, IPAddress Destination, uint Port, IPEndPoint ReplySource,
    IPEndPoint ReplyDestination, uint Mark)
{
    internal bool IsUdp => Protocol == ProtocolType.Udp;

    /// <summary>The client before NAT.</summary>
    internal IPAddress? Source { get; init; }

    internal bool HasPorts => Port != 0;

    internal IPAddress Server => ReplySource.Address;

    /// <param name="line"><c>tcp 6 29 SYN_SENT src=CLIENT dst=… sport=… dport=… src=SERVER dst=… …</c></param>
    internal static Flow? Parse(string line)
    {
        var fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return IPAddress.TryParse(Values("dst=").FirstOrDefault(), out var destination)
            && IPAddress.TryParse(Values("src=").LastOrDefault(), out var server)
            && IPAddress.TryParse(Values("dst=").Last(), out var client)
            ? new Flow(
                (ProtocolType)Number(fields[1]), fields[0] == "tcp" ? fields[3] : "", destination,
                Number(Values("dport=").FirstOrDefault("0")), new IPEndPoint(server, (int)Last("sport=")),
                new IPEndPoint(client, (int)Last("dport=")), Last("mark="))
            {
                Source = IPAddress.Parse(Values("src=").First()),
            }
            : null;

        IEnumerable<string> Values(string key) =>
            fields.Where(word => word.StartsWith(key, StringComparison.Ordinal)).Select(word => word[key.Length..]);

        uint Last(string key) => Number(Values(key).LastOrDefault("0"));

        static uint Number(string text) => uint.Parse(text, CultureInfo.InvariantCulture);
    }
}
