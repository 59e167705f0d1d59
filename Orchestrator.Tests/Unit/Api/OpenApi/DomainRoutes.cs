using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class DomainRoutes
{
    public static RouteRow[] Rows =>
    [
        new("GET /swarmnet/v1/routes", "listRoutes", "List the namespace's domains and redirects")
        {
            Parameters =
            [
                new("service", "Only the routes of the service with this name, ID or ID prefix."),
                new("diagnose", "With `service`: `true` also resolves the hosts, and sets `Warnings`."),
            ],
            Response = RouteBody.Of(RouteJson.Wire.IReadOnlyListRouteDto),
            Errors = [400, 404],
        },
        new("GET /swarmnet/v1/gateway", "inspectGateway", "Show the gateway's settings")
        {
            Response = RouteBody.Of(RouteJson.Wire.GatewaySettingsDto),
        },
        new("GET /swarmnet/v1/gateway/ports", "getGatewayPorts", "Show the gateway's ports")
        {
            Response = RouteBody.Of(RouteJson.Wire.GatewayPortsDto),
        },
        new("GET /swarmnet/v1/gateway/pending", "listPendingNodes", "List the nodes that have not confirmed access rules")
        {
            Parameters =
            [
                new("service", "Only for the rules of the service with this name, ID or ID prefix."),
                new("stack", "Only for the rules of this stack's services."),
                new("secret", "Only for the services whose password file is the secret with this ID."),
                new("index", "The `Index` of the first response, so that later changes are not awaited."),
            ],
            Response = RouteBody.Of(RouteJson.Wire.PendingNodesDto),
            Errors = [400, 404],
        },
        new("POST /swarmnet/v1/gateway/update", "updateGateway", "Change the gateway's settings")
        {
            Request = RouteBody.Of(RouteJson.Wire.GatewaySettingsDto), Errors = [400, 409, 500],
        },
    ];
}
