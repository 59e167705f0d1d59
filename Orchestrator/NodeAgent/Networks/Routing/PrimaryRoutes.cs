using System.Net;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The virtual IP behind the DNS name <c>primary.SERVICE</c>. It follows a database's primary.</summary>
/// <param name="Target">the primary's address; null while there is none</param>
internal sealed record PrimaryRoute(NetworkId Network, IPAddress Address, IPAddress? Target);

/// <summary>Routes each such virtual IP to the task that is currently the primary replica. Pure.</summary>
internal static class PrimaryRoutes
{
    internal static IEnumerable<PrimaryRoute> Of(NetworkView view)
    {
        foreach (var service in view.Services.Values)
            foreach (var endpoint in service.Endpoints)
            {
                if (endpoint.PrimaryAddress is not { } vip)
                    continue;
                var target = view.Tasks.GetValueOrDefault(service.Primary?.Value ?? "")?.Addresses
                    .FirstOrDefault(address => address.Network == vip.Network);
                if (IpAddresses.ParseOrNull(vip.Address) is { } address4)
                    yield return new(vip.Network, address4, IpAddresses.ParseOrNull(target?.Address));
                if (IpAddresses.ParseOrNull(vip.Address6) is { } address6)
                    yield return new(vip.Network, address6, IpAddresses.ParseOrNull(target?.Address6));
            }
    }

    /// <summary>Maps each virtual IP whose primary changed to the new one, so old connections can be reset.</summary>
    /// <remarks>Omits an address without a primary, so that one failed probe or a short stall resets nothing.</remarks>
    /// <param name="before">null if it is unknown</param>
    internal static Dictionary<IPAddress, IPAddress> Moved(NetworkView? before, NetworkView view)
    {
        var moved = new Dictionary<IPAddress, IPAddress>();
        foreach (var route in Of(view).Except(Of(before ?? NetworkView.Empty)))
            if (route.Target is not null)
                moved[route.Address] = route.Target;
        return moved;
    }
}
