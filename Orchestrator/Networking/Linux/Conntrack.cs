using System.Globalization;
using System.Net;

namespace Orchestrator.Networking.Linux;

/// <summary>The connection tracking table of a network namespace.</summary>
/// <param name="space">path of the namespace; empty: our own</param>
internal sealed class Conntrack(NetworkPrograms programs, string space)
{
    internal static string[] Families(bool hasIpv6) => hasIpv6 ? ["ipv4", "ipv6"] : ["ipv4"];

    /// <summary>Each call walks all connections of the host, in every namespace.</summary>
    internal async Task<Flow[]> ListAsync(string family, CancellationToken ct) =>
    [
        .. (await programs.RunAsync(space, ["conntrack", "-L", "-f", family], "", ct))
            .Split('\n').Select(Flow.Parse).OfType<Flow>(),
    ];

    /// <param name="selections">arguments of <c>conntrack -D</c>, separated by spaces</param>
    internal async Task DeleteAsync(string family, IEnumerable<string> selections, CancellationToken ct)
    {
        foreach (var selection in selections.Distinct())
            try
            {
                await programs.RunAsync(space, ["conntrack", "-D", "-f", family, .. selection.Split(' ')], "", ct);
            }
            catch (NetworkException)
            {
                // The program fails when nothing matches: the last such flow has just expired.
            }
    }
}

/// <summary>An entry of the connection tracking table.</summary>
/// <param name="State">of TCP; empty for other protocols</param>
/// <param name="Destination">the address that the client sent to</param>
/// <param name="Port">the port that the client sent to; 0 for protocols without ports</param>
/// <param name="Server">the destination after NAT</param>
internal sealed record Flow(bool IsUdp, string State, IPAddress Destination, uint Port, IPAddress Server)
{
    /// <param name="line"><c>tcp 6 29 SYN_SENT src=CLIENT dst=… sport=… dport=… src=SERVER dst=… …</c></param>
    internal static Flow? Parse(string line)
    {
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return IPAddress.TryParse(Values("dst=").FirstOrDefault(), out var destination)
            && IPAddress.TryParse(Values("src=").LastOrDefault(), out var server)
            ? new Flow(
                words[0] == "udp", words[0] == "tcp" ? words[3] : "", destination,
                uint.Parse(Values("dport=").FirstOrDefault("0"), CultureInfo.InvariantCulture), server)
            : null;

        IEnumerable<string> Values(string key) =>
            words.Where(word => word.StartsWith(key, StringComparison.Ordinal)).Select(word => word[key.Length..]);
    }
}
