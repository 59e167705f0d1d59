using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class VolumeMoveRoutes
{
    private static readonly RouteParameter Name = new("name", "Name of the volume.");
    private static readonly RouteParameter From = new("from", "Name or ID of the source node, if there is one copy per node.");

    public static RouteRow[] Rows =>
    [
        new("POST /swarmnet/v1/volumes/{name}/move", "moveVolume", "Start moving a volume to another node")
        {
            Description = "Volumes that share tasks with it move too. The move continues in the background.",
            Parameters = [Name, new("node", "Name or ID of the target node. Required."), From, new("with", "Another volume or host path to move from the same node. Can be repeated.")],
            Response = RouteBody.Of(VolumeJson.Wire.VolumeMoveDto),
            Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/volumes/{name}/move/cancel", "cancelVolumeMove", "Cancel the move of a volume")
        {
            Parameters = [Name, From], Response = RouteBody.Of(VolumeJson.Wire.VolumeMoveDto), Errors = [400, 404, 409],
        },
        new("GET /swarmnet/v1/volume-moves/{id}", "inspectVolumeMove", "Inspect a volume move")
        {
            Parameters = [new("id", "ID of the move.")], Response = RouteBody.Of(VolumeJson.Wire.VolumeMoveDto), Errors = [404],
        },
        new("GET /swarmnet/v1/nodes/{id}/volume-moves", "listNodeVolumeMoves", "Show the volume moves of a node's drain")
        {
            Description = "A drain moves volumes while the node has the label `swarmnet.move-volumes`.",
            Parameters = [new("id", "Name or ID of the node.")],
            Response = RouteBody.Of(VolumeJson.Wire.NodeVolumeMovesDto),
            Errors = [404],
        },
    ];
}
