namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>Chooses the port in the gateway's redirects.</summary>
internal static class GatewayAddress
{
    /// <summary>
    /// A client that dialled another port than the gateway's came through NAT or a proxy, which has the standard ports.
    /// </summary>
    /// <returns>the text after the host in a redirect: <c>:8443</c>, or nothing</returns>
    public static string RedirectPort(Exchange exchange, GatewayPlacement? placement, bool toHttps)
    {
        if (placement is null)
            return "";
        var dialled = (uint?)exchange.Http.Request.Host.Port ?? GatewayPlacement.Default.PortOf(exchange.IsHttps);
        return dialled == placement.PortOf(exchange.IsHttps) ? placement.UrlPort(toHttps) : "";
    }
}
