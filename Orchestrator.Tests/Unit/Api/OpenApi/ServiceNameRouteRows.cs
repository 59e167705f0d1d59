using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class ServiceNameRouteRows
{
    private static readonly RouteParameter Id = new("id", "Name or ID of the service name.");

    public static RouteRow[] Rows =>
    [
        new("GET /swarmnet/v1/service-names", "listServiceNames", "List the namespace's service names")
        {
            Parameters = [new("filters", "JSON map of filters: `label`, `name` (a prefix) and `service`.")],
            Response = RouteBody.Of(ServiceNameJson.Wire.IReadOnlyListServiceNameDto),
            Errors = [400],
        },
        new("GET /swarmnet/v1/service-names/{id}", "inspectServiceName", "Inspect a service name")
        {
            Parameters = [Id], Response = RouteBody.Of(ServiceNameJson.Wire.ServiceNameDto), Errors = [404],
        },
        new("POST /swarmnet/v1/service-names", "createServiceName", "Create a service name")
        {
            Request = RouteBody.Of(ServiceNameJson.Wire.ServiceNameSpecDto),
            Successes = [201],
            Response = RouteBody.Of(ServiceNameJson.Wire.ServiceNameDto),
            Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/service-names/{id}/update", "updateServiceName", "Replace the spec of a service name")
        {
            Parameters =
            [
                Id,
                new("version", "`Version.Index` as last read. An outdated value fails with `version_conflict`.", "integer", Required: true),
            ],
            Request = RouteBody.Of(ServiceNameJson.Wire.ServiceNameSpecDto),
            Response = RouteBody.Of(ServiceNameJson.Wire.ServiceNameDto),
            Errors = [400, 404],
        },
        new("DELETE /swarmnet/v1/service-names/{id}", "removeServiceName", "Remove a service name")
        {
            Parameters = [Id], Successes = [204], Errors = [404],
        },
    ];
}
