using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Networks.Dns;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Discovers managers by the A and AAAA records of one name, or by the targets of its SRV records.</summary>
internal sealed class DnsSource(DiscoverySettings settings, TimeProvider time) : IDiscoverySource
{
    private const int MaxTargets = 64;

    private static readonly TimeSpan ResolverTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Null for the host's resolver.</summary>
    private readonly DnsLookup? _server = settings.Option("server") is { } server
        ? new DnsLookup([IPEndPoint.Parse(AddressList.Normalize(server, DnsServers.Port)!)], time)
        : null;

    public async Task<DiscoveredAddresses> ListAsync(CancellationToken ct)
    {
        var targets = settings.Scheme == "dns"
            ? new DiscoveredAddresses(settings.Addresses)
            : await QuerySrvTargetsAsync(ct);
        var results = await Task.WhenAll(targets.Addresses.Select(target => TryResolveAsync(target, ct)));
        ImmutableArray<string> addresses =
            [.. results.SelectMany(result => result.Addresses).Distinct(StringComparer.Ordinal)];
        var problem = results.Append(targets).Select(part => part.Ignored).FirstOrDefault(text => text.Length > 0, "");
        return addresses.IsEmpty && problem.Length > 0
            ? throw new DiscoveryException(problem)
            : new DiscoveredAddresses(addresses, problem);
    }

    /// <summary>Uses the host's resolver, unless the address is already <c>ip:port</c>.</summary>
    /// <exception cref="DiscoveryException">the name has no address</exception>
    public static async Task<ImmutableArray<string>> ResolveAsync(
        string address, TimeProvider time, CancellationToken ct)
    {
        if (IPEndPoint.TryParse(address, out _))
            return [address];
        var (host, port) = AddressList.Split(address);
        try
        {
            var found = await AddressesOfAsync(host).WaitAsync(ResolverTimeout, time, ct);
            return [.. found.Select(ip => new IPEndPoint(ip, port).ToString())];
        }
        catch (Exception e) when (e is SocketException or TimeoutException or ArgumentException)
        {
            throw new DiscoveryException($"cannot resolve {host}: {e.Message}");
        }
    }

    /// <summary>Avoids the thread pool, where lookups that block on name servers would delay Raft and API.</summary>
    public static Task<IPAddress[]> AddressesOfAsync(string host) => IPAddress.TryParse(host, out var address)
        ? Task.FromResult<IPAddress[]>([address])
        : DedicatedThread.RunAsync(() => Dns.GetHostAddresses(host));

    /// <summary>Priorities and weights are ignored, because all targets are tried at once.</summary>
    private async Task<DiscoveredAddresses> QuerySrvTargetsAsync(CancellationToken ct)
    {
        var lookup = _server ?? new DnsLookup(DnsServers.ReadFile("/etc/resolv.conf"), time);
        var records = await lookup.QuerySrvAsync(settings.Location, ct);
        var targets = records.Select(record => AddressList.Normalize(record.Host, record.Port)).ToArray();
        return new DiscoveredAddresses(
            [.. targets.OfType<string>().Distinct(StringComparer.Ordinal).Take(MaxTargets)],
            targets.Any(target => target is null)
                ? "each SRV record needs a port, and a host name instead of an IP address as its target"
                : "");
    }

    private async Task<DiscoveredAddresses> TryResolveAsync(string target, CancellationToken ct)
    {
        var parts = _server is null
            ? [await TryAsync(ResolveAsync(target, time, ct))]
            : await Task.WhenAll(
                TryAsync(QueryAsync(_server, target, AddressFamily.InterNetwork, ct)),
                TryAsync(QueryAsync(_server, target, AddressFamily.InterNetworkV6, ct)));
        ImmutableArray<string> addresses = [.. parts.SelectMany(part => part.Addresses)];
        // Some servers fail the query for the address family that a name lacks.
        return new DiscoveredAddresses(addresses, addresses.IsEmpty ? parts[0].Ignored : "");
    }

    private static async Task<ImmutableArray<string>> QueryAsync(
        DnsLookup server, string target, AddressFamily family, CancellationToken ct)
    {
        var (host, port) = AddressList.Split(target);
        var records = await server.QueryAddressesAsync(host, family, ct);
        return records.Count == 0
            ? throw new DiscoveryException($"{host} has no address")
            : [.. records.Select(record => AddressList.Normalize($"{record.Address}", port)).OfType<string>()];
    }

    private static async Task<DiscoveredAddresses> TryAsync(Task<ImmutableArray<string>> lookup)
    {
        try
        {
            return new DiscoveredAddresses(await lookup);
        }
        catch (DiscoveryException e)
        {
            return new DiscoveredAddresses([], e.Message);
        }
    }
}
