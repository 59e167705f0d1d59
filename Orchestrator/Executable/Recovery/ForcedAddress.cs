using System.Net;
using System.Net.Sockets;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;

namespace Orchestrator.Executable.Recovery;

/// <summary>Chooses a manager's listen and advertise addresses for <c>--force-new-cluster</c>.</summary>
internal static class ForcedAddress
{
    /// <returns>null to keep the current addresses</returns>
    /// <exception cref="ApiException">an address cannot be used</exception>
    public static AddressChoice? Of(InitCommand command, StoredNode state, HostContext context)
    {
        var hasListen = AddressChoice.IsExplicit(command.ListenAddress);
        if (!hasListen && command.AdvertiseAddress.Length == 0)
            return null;
        if (context.Options.Advertise.Length > 0)
            throw ApiException.Bad("--listen-addr, --advertise-addr: the daemon's settings define this host's "
                + $"address ({context.Options.Advertise}) and apply at every start: change the settings, and omit "
                + "these flags");
        var listen = hasListen ? command.ListenAddress : state.ListenAddress;
        var chosen = NodeSetup.ChooseAddresses(listen, Advertised(command, state, listen), context);
        var listenOn = hasListen ? TestBind(chosen.Listen, state) : chosen.Listen;
        return new AddressChoice(listenOn, IPEndPoint.Parse(chosen.AdvertisedFrom(listenOn)));
    }

    /// <summary>With a wildcard listen address, the advertised IP stays the same, but the port may change.</summary>
    private static string Advertised(InitCommand command, StoredNode state, string listen)
    {
        if (command.AdvertiseAddress.Length > 0)
            return command.AdvertiseAddress;
        var isSpecific = IPEndPoint.TryParse(listen, out var endPoint) && !AddressChoice.IsWildcard(endPoint.Address);
        return isSpecific ? "" : IPEndPoint.Parse(state.AdvertiseAddress).Address.ToString();
    }

    /// <summary>Test-binds the address before anything stops. Skips the port that this manager still holds.</summary>
    /// <returns>the endpoint with the actual port</returns>
    private static IPEndPoint TestBind(IPEndPoint listen, StoredNode state)
    {
        if (IPEndPoint.TryParse(state.ListenAddress, out var own) && own.Port == listen.Port)
            return listen;
        try
        {
            using var listener = new TcpListener(listen);
            listener.Start();
            return (IPEndPoint)listener.LocalEndpoint;
        }
        catch (SocketException e)
        {
            throw ApiException.Bad($"--listen-addr {listen}: {e.Message}. Nothing was changed");
        }
    }
}
