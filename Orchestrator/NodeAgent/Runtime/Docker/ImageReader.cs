using Docker.DotNet.Models;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// The names that images of an engine go by: ids, and references with their tags, with their digests, and without.
/// </summary>
internal static class ImageReader
{
    private const int MostNames = 256;
    private const int LongestName = 256;
    private const string Nameless = "<none>";

    /// <summary>
    /// The names that people write come first, then digests, then ids, each sorted, so that the same engine always
    /// describes itself the same.
    /// </summary>
    public static ImmutableArray<string> Read(IList<ImagesListResponse> images)
    {
        var tags = images.SelectMany(image => image.RepoTags ?? []).Where(IsNamed).ToArray();
        var digests = images.SelectMany(image => image.RepoDigests ?? []).Where(IsNamed).ToArray();
        IEnumerable<string>[] kinds =
        [
            [.. tags, .. tags.Concat(digests).Select(Bare)],
            digests,
            images.Select(image => image.ID ?? ""),
        ];
        return
        [
            .. kinds.SelectMany(names => names.Order(StringComparer.Ordinal))
                .Where(name => name.Length is > 0 and <= LongestName).Distinct().Take(MostNames),
        ];
    }

    private static bool IsNamed(string reference) => !reference.StartsWith(Nameless, StringComparison.Ordinal);

    private static string Bare(string reference) =>
        ImageName.TryParse(reference, out var image) ? image.Name : reference;
}
