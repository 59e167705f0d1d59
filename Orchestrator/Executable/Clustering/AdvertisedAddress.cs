using System.Net;
using System.Net.NetworkInformation;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Executable.Clustering;

/// <summary>Checks a manager's advertised address. If no local interface has it, it may be outdated or behind NAT. This
/// host may also be a clone (a copied VM with the same node identity) whose original still has the address.</summary>
internal static class AdvertisedAddress
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Whether another host responds at the address with this node's identity. Call this before listening,
    /// because NAT may forward the connection back to this host.</summary>
    /// <param name="address"><c>ip:port</c></param>
    public static async Task<bool> IsServedElsewhereAsync(string address, LiveIdentity identity, TimeProvider time) =>
        ParseIfRemote(address) is { } remote && await ReachesNodeAsync(remote, identity, time, CancellationToken.None);

    /// <summary>Whether the host neither has the address nor reaches itself through it.</summary>
    public static async Task<bool> IsLostAsync(
        string address, LiveIdentity identity, TimeProvider time, CancellationToken ct) =>
        ParseIfRemote(address) is { } remote && !await ReachesNodeAsync(remote, identity, time, ct);

    /// <summary>Whether this host is a clone: another has its address and identity. Call while listening.</summary>
    /// <returns>null while no host with this node's identity responds at the address</returns>
    public static async Task<bool?> IsCloneAsync(
        string address, LiveIdentity identity, TimeProvider time, CancellationToken ct)
    {
        if (ParseIfRemote(address) is not { } remote)
            return false;
        if (!await ReachesNodeAsync(remote, identity, time, ct))
            return null;
        using var client = ClusterConnector.ForNode(identity, time).CreateStreamingClient(address, ConnectTimeout);
        (client.Timeout, client.DefaultRequestVersion) = (ConnectTimeout, HttpVersion.Version20);
        try
        {
            // A clone has the same certificate, so only the daemon's random token tells the two hosts apart.
            return await client.GetStringAsync(new Uri(GroupPaths.Process, UriKind.Relative), ct)
                != GroupEndpoints.InstanceId;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !ct.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <returns>null if the address is one of this host's</returns>
    private static IPEndPoint? ParseIfRemote(string address) =>
        IPEndPoint.TryParse(address, out var parsed) && !IPAddress.IsLoopback(parsed.Address)
        && !NetworkInterface.GetAllNetworkInterfaces().SelectMany(nic => nic.GetIPProperties().UnicastAddresses)
            .Any(own => own.Address.Equals(parsed.Address))
            ? parsed
            : null;

    private static async Task<bool> ReachesNodeAsync(
        IPEndPoint address, LiveIdentity identity, TimeProvider time, CancellationToken ct)
    {
        using var deadline = new Deadline(ConnectTimeout, time, ct);
        try
        {
            await using var stream = await ClusterConnector.ForNode(identity, time)
                .ConnectAsync(new DnsEndPoint(address.Address.ToString(), address.Port), deadline.Token);
            return PeerIdentity.Of(stream.RemoteCertificate as X509Certificate2)?.NodeId == identity.Current.NodeId;
        }
        catch (Exception e) when (e is PeerException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            return false;
        }
    }
}
