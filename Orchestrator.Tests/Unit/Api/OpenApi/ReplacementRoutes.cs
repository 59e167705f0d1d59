using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class ReplacementRoutes
{
    private const string Path = "/swarmnet/v1/nodes/{id}/replacement";

    private static readonly RouteParameter Node = new("id", "ID or host name of a node that is down or removed.");

    public static RouteRow[] Rows { get; } =
    [
        new("GET /swarmnet/v1/nodes/{id}/removal", "checkNodeRemoval", "List the data that the removal of a node leaves on its host")
        {
            Parameters = [new("id", "Name or ID of the node.")], Response = RouteBody.Of(NodeReplacementJson.Wire.NodeRemovalDto),
            Errors = [400, 404],
        },
        new($"GET {Path}", "planNodeReplacement", "List the volumes of a dead node with their backups")
        {
            Parameters = [Node], Response = RouteBody.Of(NodeReplacementJson.Wire.NodeReplacementDto),
            Errors = [400, 404, 409],
        },
        new($"POST {Path}/remove", "removeDeadNode", "Remove a node unless its host responds")
        {
            Parameters = [Node], Successes = [204], Errors = [400, 404, 409],
        },
        new($"POST {Path}/restore", "restoreLostVolume", "Restore a planned volume unless it has left the node")
        {
            Parameters = [Node], Request = RouteBody.Of(NodeReplacementJson.Wire.LostVolumeDto),
            Response = RouteBody.Of(VolumeBackupJson.Wire.BackupResponseDto), Errors = [400, 404, 409],
        },
    ];
}
