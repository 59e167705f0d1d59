using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Queries name servers in turn. Given all of them, <see cref="DnsResolver"/> would wait 9 s for each, and
/// would not try the next one after a response such as SERVFAIL.</summary>
internal sealed class DnsLookup(IReadOnlyList<IPEndPoint> servers, TimeProvider time)
{
    private static readonly TimeSpan ServerTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="DiscoveryException">no server gave a valid response</exception>
    public async Task<ImmutableArray<(string Host, int Port)>> QuerySrvAsync(string name, CancellationToken ct)
    {
        var records = await QueryAsync(name, (resolver, token) => resolver.ResolveSrvAsync(name, token), ct);
        try
        {
            return [.. records.Select(record => (AbsoluteAsciiName(record.Target), (int)record.Port))];
        }
        catch (ArgumentException)
        {
            throw new DiscoveryException($"cannot resolve {name}: a host name in the response is malformed");
        }
    }

    /// <inheritdoc cref="QuerySrvAsync"/>
    public Task<IReadOnlyList<AddressRecord>> QueryAddressesAsync(
        string name, AddressFamily family, CancellationToken ct) =>
        QueryAsync(name, (resolver, token) => resolver.ResolveAddressesAsync(name, family, token), ct);

    /// <summary>.NET decodes Punycode, and omits the final dot that rules out a search domain.</summary>
    private static string AbsoluteAsciiName(string name) =>
        (Ascii.IsValid(name) ? name : new IdnMapping().GetAscii(name)) + '.';

    private async Task<IReadOnlyList<T>> QueryAsync<T>(
        string name, Func<DnsResolver, CancellationToken, Task<DnsResult<T>>> query, CancellationToken ct)
    {
        var problem = "";
        foreach (var server in servers)
        {
            using var deadline = new Deadline(ServerTimeout, time, ct);
            using var resolver = new DnsResolver(new DnsResolverOptions { Servers = [server] });
            try
            {
                var result = await query(resolver, deadline.Token);
                if (result.ResponseCode is DnsResponseCode.NoError or DnsResponseCode.NxDomain)
                    return result.Records;
                problem = $"name server {server}: " + result.ResponseCode switch
                {
                    DnsResponseCode.ServerFailure => "server failure (SERVFAIL)",
                    DnsResponseCode.Refused => "the query was refused (REFUSED)",
                    var code => $"response code {(int)code}",
                };
            }
            catch (Exception e) when (e is SocketException or IOException or TimeoutException or ArgumentException)
            {
                problem = $"name server {server}: {e.Message}";
            }
            catch (InvalidDataException)
            {
                problem = $"name server {server}: the response is malformed";
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                problem = $"name server {server} did not respond within {ServerTimeout.TotalSeconds:0} s";
            }
        }
        throw new DiscoveryException($"cannot resolve {name}: {problem}");
    }
}
