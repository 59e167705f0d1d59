using System.Text.Json;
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
            using var json = JsonDocument.Parse(inspection);
            var image = json.RootElement;
            var digest = configDigest is null ? Text(image.GetProperty("Id")) : $"sha256:{configDigest}";
            if (!ImageName.IsDigest(digest))
                return null;
            var volumes = image.GetProperty("Config").TryGetProperty("Volumes"u8, out var paths)
                && paths.ValueKind == JsonValueKind.Object
                    ? paths.EnumerateObject().Select(path => path.Name).Order(StringComparer.Ordinal).ToList()
                    : [];
            return new(
                PushedReference.Mark(digest),
                new(Text(image.GetProperty("Architecture")), Text(image.GetProperty("Os")),
                    image.TryGetProperty("Variant", out var variant) ? Text(variant) : ""),
                [.. image.GetProperty("RootFS").GetProperty("Layers"u8).EnumerateArray().Select(Text)], [.. volumes]);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return null;
        }
    }

    private static string Text(JsonElement value) => value.GetString() ?? "";
}
