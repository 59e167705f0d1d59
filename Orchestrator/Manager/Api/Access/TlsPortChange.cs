using System.Net.Sockets;
using Orchestrator.Control.Access;

namespace Orchestrator.Manager.Api.Access;

/// <summary>The steps before and after a change of <see cref="AccessSettings.TlsPort"/>.</summary>
internal static class TlsPortChange
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ListenTimeout = TimeSpan.FromSeconds(20);

    /// <exception cref="ApiException">the port is invalid or in use</exception>
    public static void Check(ApiContext api, ManagerContext manager, int port)
    {
        if (port is < 0 or > ushort.MaxValue)
            throw ApiException.Bad($"TlsPort: {port} is not a valid port: use 1 to {ushort.MaxValue}, or 0 for none");
        var state = manager.State.AllNamespaces;
        if (port == 0 || port == state.Access?.TlsPort)
            return;
        if (UserOf(state, (uint)port) is { } user)
            throw ApiException.Conflict($"{user} uses port {port}: choose another", ErrorCodes.InUse);
        if (!api.HasOwnTlsListener && port != api.TlsPort && BindError(port) is { } error)
            throw ApiException.Conflict(
                $"manager {api.Node.Engine.Hostname} cannot listen on port {port}: {error}: choose another",
                ErrorCodes.InUse);
    }

    /// <exception cref="ApiException">this manager's listener has not followed the setting</exception>
    public static async Task AwaitListenerAsync(ApiContext api, int port, CancellationToken ct)
    {
        var start = api.Time.GetTimestamp();
        while (!api.HasOwnTlsListener && (api.TlsPort ?? 0) != port)
        {
            if (api.Time.GetElapsedTime(start) >= ListenTimeout)
                throw ApiException.Conflict(
                    $"the setting is stored, but manager {api.Node.Engine.Hostname} has not applied it: "
                    + (api.TlsError ?? "run swarmnet doctor there"));
            await Task.Delay(PollInterval, api.Time, ct);
        }
    }

    /// <summary>A published port is forwarded by the kernel, so it would take the traffic of a bound socket.</summary>
    private static string? UserOf(StateSnapshot state, uint port)
    {
        // The default port is reserved for this listener, and a public address is expected to name its port.
        var isMeantForApi = port == Defaults.ApiPort
            || state.Access?.Addresses.Any(address => address.EndsWith($":{port}", StringComparison.Ordinal)) == true;
        if (!isMeantForApi && HostPermissions.ClusterPorts(state).Contains(port))
            return "the cluster itself";
        if (GatewayPorts.PlacementOf(state).Uses(PortProtocol.Tcp, port))
            return "the gateway";
        return state.Services.Values.FirstOrDefault(
            service => service.IngressPorts.Concat(service.Spec.Endpoint?.Ports ?? []).Any(Covers)) is { } publisher
            ? $"service {publisher.Spec.Name}"
            : null;

        bool Covers(PortConfig published) => published.Protocol == PortProtocol.Tcp
            && published.Published <= port && port <= Math.Max(published.Published, published.PublishedEnd);
    }

    private static string? BindError(int port)
    {
        try
        {
            using var listener = TcpListener.Create(port);
            listener.Start();
            return null;
        }
        catch (SocketException e)
        {
            return e.Message;
        }
    }
}
