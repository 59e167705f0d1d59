using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class PathRoutes
{
    private static RouteBody Paths => RouteBody.Of(PathJson.Wire.BoundPathsDto);

    public static RouteRow[] Rows =>
    [
        new("GET /swarmnet/v1/paths", "listPaths", "List the host paths that are bound to nodes")
        {
            Parameters = [new("stack", "Also return the recorded project paths of this stack.")],
            Response = Paths,
        },
        new("GET /swarmnet/v1/paths/nodes", "findPaths", "List the nodes that have host paths")
        {
            Description = "Also needs `use host-mount`. An empty folder does not count, nor does a node that does not respond.",
            Parameters =
            [
                new("path", "An absolute path. Required; repeat it for nodes that have all of several paths."),
                new("changes", "`true` also reports whether the files of one bound path have changed."),
            ],
            Response = RouteBody.Of(PathJson.Wire.PathNodesDto),
            Errors = [400],
        },
        new("POST /swarmnet/v1/paths/bind", "bindPaths", "Bind the project paths of a stack to nodes")
        {
            Description = "Send it before the services. A service that is bound already keeps its node.",
            Request = RouteBody.Of(PathJson.Wire.PathBindRequestDto),
            Response = Paths,
            Errors = [400],
        },
        new("POST /swarmnet/v1/paths/check-upload", "checkUpload", "Check whether a volume would take project files")
        {
            Description = "Send it before the secret with the files. Status 409 means that the volume's node has not responded.",
            Request = RouteBody.Of(PathJson.Wire.UploadCheckDto),
            Response = RouteBody.Of(PathJson.Wire.UploadVerdictDto),
            Errors = [400, 409],
        },
        new("POST /swarmnet/v1/paths/reset", "resetPath", "Bind a host path to another node")
        {
            Parameters =
            [
                new("path", "Absolute source of a bind mount, or a folder above it. Required."),
                new("node", "Name or ID of the node. Without it, the path of a removed service is unbound."),
            ],
            Response = Paths,
            Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/stacks/{id}/paths", "recordPaths", "Record the project paths of a stack")
        {
            Description = "Replaces the table from which the next deployment learns the volume of each path.",
            Parameters = [new("id", "Name of the stack.")],
            Request = RouteBody.Of(PathJson.Wire.PathTableDto),
            Errors = [400],
        },
        new("GET /swarmnet/v1/nodes/{id}/paths", "listNodePaths", "List a node's bound paths in all namespaces")
        {
            Description = "The warnings describe the effect of draining or removing the node.",
            Parameters = [new("id", "Name or ID of the node."), new("moves", "`true` omits the warnings for paths that move or are restored.")],
            Response = Paths,
            Errors = [404],
        },
    ];
}
