using System.Net;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Images;

internal static class PushedImageClient
{
    private const string Root = "/swarmnet/v1/images";

    public static ArgumentKind Kind { get; } = new("image", async (api, ct) =>
        (await api.ListPushedImagesAsync(ct)).Where(image => image.TaggedAt is not null).Select(image => image.Name));

    /// <summary>A client with a long timeout, for calls that wait for disks. The manager times out first.</summary>
    public static ApiClient OpenLongRunning(Invocation cli) =>
        new(cli.Address, cli.Context.Clock) { Timeout = TimeSpan.FromHours(2) };

    public static Task<IReadOnlyList<PushedImageDto>> ListPushedImagesAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync(Root, () => ClusterImageJson.Wire.IReadOnlyListPushedImageDto, ct);

    public static Task<ImagePushPlanDto> PlanPushAsync(
        this ApiClient api, ImagePushRequestDto request, CancellationToken ct) => api.PostAsync(
        $"{RootOf(request.Image)}/plan", ApiBody.Of(request, ClusterImageJson.Wire.ImagePushRequestDto),
        ClusterImageJson.Wire.ImagePushPlanDto, ct);

    public static async Task<NodeImageResultDto> PushImageAsync(
        this ApiClient api, string image, string node, long taggedAt, bool isBuild,
        IEnumerable<ReadOnlyMemory<byte>> transfer, CancellationToken ct)
    {
        using var body = new ChunkContent(transfer);
        var path = ApiQuery.With(
            $"{RootOf(image)}/push", ("image", image), ("node", node), ("tagged-at", Numbers.Text(taggedAt)),
            ("origin", isBuild ? TagOrigins.Build : TagOrigins.Push));
        return await api.UploadAsync(path, body, ClusterImageJson.Wire.NodeImageResultDto, ct);
    }

    public static Task<IReadOnlyList<NodeImageResultDto>> UntagImageAsync(
        this ApiClient api, string image, CancellationToken ct) => api.PostAsync(
        ApiQuery.With($"{Root}/untag", ("image", image)), null, ClusterImageJson.Wire.IReadOnlyListNodeImageResultDto,
        ct);

    public static Task<IReadOnlyList<NodeImageResultDto>> PruneImagesAsync(
        this ApiClient api, IEnumerable<string> nodes, long minAgeSeconds, CancellationToken ct) => api.PostAsync(
        ApiQuery.With(
            $"{Root}/prune",
            [("older-than", Numbers.Text(minAgeSeconds)), .. nodes.Select(node => ("node", (string?)node))]),
        null, ClusterImageJson.Wire.IReadOnlyListNodeImageResultDto, ct);

    private static string RootOf(string image) =>
        PrivateImages.OwnerOf(image) is null ? Root : "/swarmnet/v1/built-images";

    private sealed class ChunkContent(IEnumerable<ReadOnlyMemory<byte>> chunks) : HttpContent
    {
        protected override void SerializeToStream(
            Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            foreach (var chunk in chunks)
                stream.Write(chunk.Span);
        }

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            foreach (var chunk in chunks)
                await stream.WriteAsync(chunk);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
