using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class StackHistoryRoutes
{
    private const string Path = "/swarmnet/v1/stacks/{id}";

    private static readonly RouteParameter Stack = new("id", "Name of the stack.");

    private static readonly RouteParameter Login = new("login", "For the history: the login name on the client's host.");

    public static RouteRow[] Rows { get; } =
    [
        new($"GET {Path}/revisions", "listStackRevisions", "List the stored revisions of a stack")
        {
            Parameters = [Stack, ExtensionRoutes.ShowValues],
            Response = RouteBody.Of(StackHistoryJson.Wire.IReadOnlyListStackRevisionDto),
            Errors = [404],
        },
        new($"DELETE {Path}/revisions", "removeStackRevisions", "Delete the history of a stack without services")
        {
            Parameters = [Stack], Successes = [204], Errors = [409],
        },
        new($"POST {Path}/plan", "planStack", "Compare a desired stack with the cluster")
        {
            Description = "Nothing is stored. Pass `Id` as `Plan` to `deployStack` to apply exactly this plan.",
            Parameters = [Stack],
            Request = RouteBody.Of(DeploymentJson.Wire.DesiredStackDto),
            Response = RouteBody.Of(DeploymentJson.Wire.StackPlanDto),
            Errors = [400, 404, 409],
        },
        new($"POST {Path}/deploy", "deployStack", "Store the differences between a desired stack and the cluster")
        {
            Description = "Each change needs the permission of its own route, and any such permission admits the caller. "
                + "After an error, nothing was stored. Otherwise follow each `Revision` with `getDeployment`.",
            Parameters = [Stack],
            Request = RouteBody.Of(DeploymentJson.Wire.DesiredStackDto),
            Response = RouteBody.Of(DeploymentJson.Wire.StackPlanDto),
            Errors = [400, 404, 409],
        },
        new($"GET {Path}/project", "getProjectState", "Show how a stack mounts its project paths")
        {
            Parameters = [Stack], Response = RouteBody.Of(DeploymentJson.Wire.ProjectStateDto),
        },
        new("GET /swarmnet/v1/manifest-state", "getManifestState", "List the objects to which manifests can refer")
        {
            Description = "Needs the permissions to read services, service names, secrets and configs in each namespace.",
            Parameters = [new("namespace", "Repeat it for each namespace. Empty: that of the request.")],
            Response = RouteBody.Of(DeploymentJson.Wire.ManifestStateDto),
        },
        new($"GET {Path}/source", "getStackSource", "Show the files from which a stack was deployed")
        {
            Parameters = [Stack, ExtensionRoutes.ShowValues],
            Response = RouteBody.Of(StackHistoryJson.Wire.StackSourceDto),
            Errors = [404],
        },
        new($"GET {Path}/deployment", "getDeployment", "Show the progress or outcome of a deployment")
        {
            Parameters = [Stack, new("revision", "Number of the deployment's revision.", "integer", Required: true)],
            Response = RouteBody.Of(DeploymentJson.Wire.DeploymentStatusDto),
            Errors = [400, 404],
        },
        new($"GET {Path}/images", "listStackImages", "List the images that a deployment without a build keeps")
        {
            Parameters =
            [
                Stack,
                new("resolve", "A built tag to check for changes, with the credentials in `X-Registry-Auth`."),
                new("always", "A service that runs a registry's image takes that tag even if it is unchanged.", "boolean"),
            ],
            Response = RouteBody.Of(DeploymentJson.Wire.IReadOnlyListDeployedImageDto),
        },
        new($"POST {Path}/rollback", "rollBackStack", "Store a rollback of a stack as one change")
        {
            Description = "The caller also needs the permissions of its changes. Follow `Deployment` with `getDeployment`.",
            Parameters = [Stack, new("to", "Number of the revision. Default: the previous successful one.", "integer"), Login,
                new("plan", "Apply only the plan with this `Id`, from `planStackRollback`.")],
            Response = RouteBody.Of(StackHistoryJson.Wire.StackRollbackDto),
            Errors = [400, 404, 409],
        },
        new($"POST {Path}/plan-rollback", "planStackRollback", "Validate a rollback and list its changes")
        {
            Description = "Nothing is stored. Pass `Id` as `plan` to `rollBackStack` to apply exactly this plan.",
            Parameters = [Stack, new("to", "Number of the revision. Default: the previous successful one.", "integer")],
            Response = RouteBody.Of(StackHistoryJson.Wire.StackRollbackDto),
            Errors = [400, 404, 409],
        },
    ];
}
