using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class ServiceAccountRoutes
{
    public static RouteRow[] Rows =>
    [
        new("GET /swarmnet/v1/service-accounts", "listServiceAccounts", "List the namespace's service accounts")
        {
            Response = RouteBody.Of(ServiceAccountJson.Wire.IReadOnlyListServiceAccountDto),
        },
        new("POST /swarmnet/v1/service-accounts", "createServiceAccount", "Create a service account")
        {
            Request = RouteBody.Of(ServiceAccountJson.Wire.ServiceAccountRequestDto),
            Successes = [201],
            Response = RouteBody.Of(ServiceAccountJson.Wire.ServiceAccountDto),
            Errors = [400, 409],
        },
        new("DELETE /swarmnet/v1/service-accounts/{name}", "removeServiceAccount", "Remove a service account")
        {
            Parameters = [new("name", "Name or ID of the service account.")], Successes = [204], Errors = [404],
        },
    ];
}
