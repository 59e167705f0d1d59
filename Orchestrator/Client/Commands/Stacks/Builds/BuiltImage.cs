using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks.Builds;

/// <summary>What a deployment must know of a built image.</summary>
/// <param name="Digest">see <see cref="PushedReference"/></param>
internal sealed record BuiltImage(
    string Digest, ImagePlatform Platform, ImmutableArray<string> Layers, ImmutableArray<string> Volumes)
{
    public static BuiltImage Of(ImageConfig config) =>
        new(config.Digest, config.Platform, config.Layers, config.Volumes);

    /// <summary>Describes an image without an export.</summary>
    /// <param name="inspection">one image of <c>docker image inspect</c></param>
    /// <param name="configDigest">null takes the image's ID, which is that digest in the classic image store</param>
    /// <returns>null if the engine's description is incomplete</returns>
    public static BuiltImage? Parse(string inspection, string? configDigest)
    {
        try
        {
            var image = JsonNode.Parse(inspection)!;
            var digest = configDigest is null ? $"{image["Id"]}" : $"sha256:{configDigest}";
            var platform = new ImagePlatform($"{image["Architecture"]}", $"{image["Os"]}", $"{image["Variant"]}");
            var volumes = (image["Config"]?[nameof(Volumes)] as JsonObject ?? []).Select(path => path.Key);
            return ImageName.IsDigest(digest) && platform.Os != "" && image["RootFS"]?[nameof(Layers)] is JsonArray all
                ? new(PushedReference.Mark(digest), platform, [.. all.Select(layer => $"{layer}")],
                    [.. volumes.Order(StringComparer.Ordinal)])
                : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
