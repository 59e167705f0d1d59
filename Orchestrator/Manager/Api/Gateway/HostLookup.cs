using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Gateway;

/// <returns>empty if the name has no address; null if it was not looked up, or the lookup failed</returns>
public delegate Task<IPAddress[]?> HostResolver(string host, CancellationToken ct);

/// <summary>Resolves the hosts of routes for <c>explain</c> and <c>doctor</c>.</summary>
internal static class HostLookup
{
    public const int MaxHosts = 50;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>Skips private and reserved names, for which clients may use another resolver.</summary>
    public static async Task<IPAddress[]?> WithSystemAsync(string host, CancellationToken ct)
    {
        if (DomainName.IsReserved(host))
            return null;
        try
        {
            // The trailing dot disables the host's search domains.
            return await Dns.GetHostAddressesAsync($"{host}.", ct);
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData ? [] : null;
        }
    }

    /// <returns>by host, the addresses that resolved in time; only the first <see cref="MaxHosts"/> are tried</returns>
    public static async Task<Dictionary<string, IPAddress[]>> ResolveAsync(
        ManagerContext manager, IEnumerable<string> hosts, CancellationToken ct)
    {
        string[] names = [.. hosts.Where(host => !DomainName.IsWildcard(host)).Distinct().Take(MaxHosts)];
        using var deadline = new Deadline(Timeout, manager.Time, ct);
        var results = await Task.WhenAll(names.Select(async host =>
        {
            try
            {
                return await manager.Resolver(host, deadline.Token).WaitAsync(deadline.Token);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                return null;
            }
        }));
        return names.Zip(results).Where(pair => pair.Second is not null)
            .ToDictionary(pair => pair.First, pair => pair.Second!, StringComparer.Ordinal);
    }
}
