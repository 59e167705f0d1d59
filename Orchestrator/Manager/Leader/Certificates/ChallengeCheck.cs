using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>
/// Fetches an HTTP-01 challenge as the CA would. A deployer controls the name's DNS, so the check connects only to
/// nodes and public addresses, follows no redirect, and reports neither responses nor private addresses.
/// </summary>
/// <param name="resolve">may throw a <see cref="SocketException"/></param>
/// <param name="connect">to port 80; may throw a <see cref="SocketException"/></param>
internal sealed class ChallengeCheck(
    Func<string, CancellationToken, Task<IPAddress[]>> resolve,
    Func<IPAddress, CancellationToken, ValueTask<Stream>> connect, TimeProvider time)
{
    private const int MaxAddresses = 8;
    private const int MaxResponseBytes = 256;

    /// <summary>The gateway responds to any token.</summary>
    private const string Token = "swarmnet-self-check-0123456789abcdefghijklm";

    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(3);

    private static readonly IPNetwork GlobalV6 = IPNetwork.Parse("2000::/3");

    /// <summary>Private, shared, documentation and benchmark ranges, and IPv6 ranges that embed IPv4.</summary>
    private static readonly IPNetwork[] NotPublic =
    [
        .. ("10.0.0.0/8 100.64.0.0/10 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 192.168.0.0/16 198.18.0.0/15 "
            + "198.51.100.0/24 203.0.113.0/24 168.63.129.16/32 2001::/23 2001:db8::/32 2002::/16")
            .Split(' ').Select(range => IPNetwork.Parse(range)),
    ];

    public static ChallengeCheck OverNetwork(TimeProvider time) => new(Dns.GetHostAddressesAsync, ConnectAsync, time);

    /// <returns>what is wrong, or null if the gateway responds at the host's addresses</returns>
    public async Task<string?> RunAsync(
        string host, string thumbprint, IReadOnlyCollection<IPAddress> nodes, CancellationToken ct)
    {
        var found = await ResolveAsync(host, ct);
        IPAddress[] allowed = [.. found.Where(ip => nodes.Contains(ip) || IsPublic(ip)).Take(MaxAddresses)];
        if (allowed.Length == 0)
            return found.Length == 0
                ? $"the leader finds no DNS record for {host}: add an A or AAAA record with a node's address"
                : $"{host} resolves to neither a public address nor a node's address";
        var results = await Task.WhenAll(allowed.Select(address => FetchAsync(host, thumbprint, address, ct)));
        var (anyPassed, anyFailed) = (results.Contains(true), results.Contains(false)); // null: could not be checked
        if (anyPassed && !anyFailed)
            return null;
        var wrong = allowed.Where((_, i) => results[i] == false).DefaultIfEmpty(allowed[0]).ToArray();
        return anyPassed && wrong.All(IsV6)
            ? $"the AAAA record of {host} ({wrong[0]}) does not lead to the gateway, and CAs try IPv6 first: correct "
                + "or remove the record"
            : $"port 80 of {host} ({wrong[0]}) does not lead to the gateway: check the DNS record and the firewall";
    }

    private static bool IsV6(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6;

    private static bool IsPublic(IPAddress address) => LocalAddresses.KindOf(address, []) is null
        && (!IsV6(address) || GlobalV6.Contains(address)) && !NotPublic.Any(range => range.Contains(address));

    private async Task<IPAddress[]> ResolveAsync(string host, CancellationToken ct)
    {
        try
        {
            return [.. (await resolve(host, ct).WaitAsync(StepTimeout, time, ct))
                .Select(ClientAddress.Unmap).Distinct()];
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return [];
        }
    }

    /// <returns>null if this host cannot check the address because it lacks IPv6 connectivity</returns>
    private async Task<bool?> FetchAsync(string host, string thumbprint, IPAddress address, CancellationToken ct)
    {
        using var deadline = new Deadline(StepTimeout, time, ct);
        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false, UseCookies = false, AllowAutoRedirect = false, ActivityHeadersPropagator = null,
            ConnectCallback = (_, _) => connect(address, deadline.Token),
        })
        {
            MaxResponseContentBufferSize = MaxResponseBytes,
        };
        try
        {
            var body = await http.GetByteArrayAsync(
                new Uri($"http://{host}/.well-known/acme-challenge/{Token}"), deadline.Token);
            return Encoding.ASCII.GetString(body).TrimEnd() == $"{Token}.{thumbprint}";
        }
        catch (Exception e) when (
            e is HttpRequestException or IOException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            return IsV6(address) && e.InnerException is SocketException
            {
                SocketErrorCode: SocketError.NetworkUnreachable or SocketError.AddressNotAvailable
                    or SocketError.AddressFamilyNotSupported,
            } ? null : false;
        }
    }

    private static async ValueTask<Stream> ConnectAsync(IPAddress address, CancellationToken ct)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectOrDisposeAsync(new IPEndPoint(address, 80), ct);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
