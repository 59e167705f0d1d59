using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class ImageRoutes
{
    private static readonly RouteBody Results = RouteBody.Of(ClusterImageJson.Wire.IReadOnlyListNodeImageResultDto);

    public static RouteRow[] Rows =>
    [
        new("GET /swarmnet/v1/images", "listPushedImages", "List the images that were pushed to the nodes")
        {
            Response = RouteBody.Of(ClusterImageJson.Wire.IReadOnlyListPushedImageDto),
        },
        new("GET /swarmnet/v1/images/volumes", "listImageVolumes", "List the `VOLUME` paths of an image")
        {
            Description = "Reads the image on a node, or else in its registry.",
            Parameters = [new("name", "Reference of the image.", Required: true)],
            Response = RouteBody.Of(ClusterImageJson.Wire.ImageVolumesDto),
            Errors = [400, 404],
        },
        .. PushRows("images", "Image", "an image"),
        .. PushRows("built-images", "BuiltImage", "a namespace's private image"),
        new("POST /swarmnet/v1/images/untag", "untagImage", "Remove the tag of a pushed image")
        {
            Parameters = [new("image", "Name and tag of the image.", Required: true)], Response = Results, Errors = [400, 404],
        },
        new("POST /swarmnet/v1/images/prune", "pruneImages", "Remove the images that no task or kept revision needs")
        {
            Parameters =
            [
                new("node", "Only this node; may be repeated."),
                new("older-than", "Keep images that arrived within this many seconds.", "integer"),
            ],
            Response = Results,
            Errors = [400, 404],
        },
    ];

    private static RouteRow[] PushRows(string collection, string name, string subject) =>
    [
        new($"POST /swarmnet/v1/{collection}/plan", $"plan{name}Push", $"Find the layers of {subject} that each node has")
        {
            Description = "The digest of a pushed image is the SHA-256 digest of its configuration, "
                + "with the last 16 digits replaced by `737761726d6e6574`.",
            Request = RouteBody.Of(ClusterImageJson.Wire.ImagePushRequestDto),
            Response = RouteBody.Of(ClusterImageJson.Wire.ImagePushPlanDto),
            Errors = [400, 404],
        },
        new($"POST /swarmnet/v1/{collection}/push", $"push{name}", $"Send {subject} to one node")
        {
            Description = "The body holds the configuration, the number of lowest layers that are omitted, and the other "
                + "layers. Numbers have 8 bytes, big-endian. The configuration and each layer follow their length.",
            Parameters =
            [
                new("image", "Reference of the image, `NAME:TAG@DIGEST`.", Required: true),
                new("node", "Name or ID of the node.", Required: true),
                new("tagged-at", "`TaggedAt` of the plan.", "integer", Required: true),
                new("origin", "`build` for an image that a stack's deployment has built, otherwise `push`."),
            ],
            Request = new("application/octet-stream"),
            Response = RouteBody.Of(ClusterImageJson.Wire.NodeImageResultDto),
            Errors = [400, 404],
        },
    ];
}
