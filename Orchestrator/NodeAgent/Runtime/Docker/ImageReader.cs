using Docker.DotNet.Models;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Lists the names of an engine's images: IDs, tagged references, digests and bare repositories.</summary>
internal static class ImageReader
{
    private const int MaxNames = 256;
    private const int MaxNameLength = 256;
    private const string Nameless = "<none>";

    /// <summary>Tags and repositories first, then digests, then IDs. Each group is sorted for stable output.</summary>
    public static ImmutableArray<string> Read(IList<ImagesListResponse> images)
    {
        var tags = images.SelectMany(image => image.RepoTags ?? []).Where(IsNamed).ToArray();
        var digests = images.SelectMany(image => image.RepoDigests ?? []).Where(IsNamed).ToArray();
        IEnumerable<string>[] kinds =
        [
            [.. tags, .. tags.Concat(digests).Select(RepositoryOf)],
            digests,
            images.Select(image => image.ID ?? ""),
        ];
        return
        [
            .. kinds.SelectMany(names => names.Order(StringComparer.Ordinal))
                .Where(name => name.Length is > 0 and <= MaxNameLength).Distinct().Take(MaxNames),
        ];
    }

    private static bool IsNamed(string reference) => !reference.StartsWith(Nameless, StringComparison.Ordinal);

    private static string RepositoryOf(string reference) =>
        ImageName.TryParse(reference, out var image) ? image.Name : reference;
}
