using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class ExtensionRoutes
{
    public static RouteParameter SkipAdmission => new("skipAdmission", "Do not call the admission plugins.", "boolean");

    public static RouteParameter ShowValues =>
        new("showValues", "Include changed variables and commands. Also needs `update service`.", "boolean");

    public static RouteRow[] Rows =>
    [
        new("POST /swarmnet/v1/admission/review", "reviewService", "Have the admission plugins review a service spec")
        {
            Description = "Nothing is stored. The spec's networks, secrets and configs need not exist.",
            Parameters = [new("newNamespace", "Review the spec as a new service of this namespace, which need not exist.")],
            Request = RouteBody.Of(WireJson.Default.ServiceSpecDto),
            Response = RouteBody.Of(ExtensionJson.Wire.AdmissionReviewDto),
            Errors = [400],
        },
        new("POST /swarmnet/v1/deployments/plan", "planDeployment", "Validate the removal of services")
        {
            Description = "Each request has the `Action` `remove service`, and runs against a copy of the state with the "
                + "caller's permissions. Nothing is stored. Any permission that admits `planStack` admits the caller.",
            Request = RouteBody.Of(DeploymentJson.Wire.DeploymentDto),
            Response = RouteBody.Of(DeploymentJson.Wire.DeploymentPlanDto),
            Errors = [400],
        },
        new("GET /swarmnet/v1/secret-drivers", "listSecretDrivers", "List the enabled secret provider plugins")
        {
            Response = RouteBody.Of(ExtensionJson.Wire.SecretDriversDto),
        },
    ];
}
