using Docker.DotNet.Models;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <param name="Records">swarmnet's records of the image, all with the same name and ID</param>
/// <param name="Names">the tags, digests or ID to remove from the engine, in this order</param>
internal sealed record UnusedImage(ImmutableArray<ImageRecord> Records, ImmutableArray<string> Names);

/// <summary>Image garbage collection. Considers only images that swarmnet pulled or a client pushed. Pure.</summary>
internal static class UnusedImages
{
    private const string Algorithm = "sha256:";
    private const int ShortIdDigits = 12;

    /// <param name="needed">references and image IDs</param>
    /// <returns>oldest first</returns>
    public static IEnumerable<UnusedImage> Find(
        IReadOnlyList<ImageRecord> tracked, IEnumerable<ImagesListResponse> listed, IReadOnlyList<string> needed)
    {
        var neededNames = needed.Select(PushedReference.EngineNameOf).ToHashSet(StringComparer.Ordinal);
        string[] neededIds =
        [
            .. needed.Select(WithoutAlgorithm)
                .Where(id => id.Length >= ShortIdDigits && id.All(char.IsAsciiHexDigitLower)),
        ];
        var images = listed.DistinctBy(image => image.ID).ToDictionary(image => image.ID, StringComparer.Ordinal);
        var groups = tracked.GroupBy(record => (record.Name, record.Id))
            .OrderBy(group => group.Max(record => record.ArrivedAt));
        foreach (var group in groups)
        {
            var (name, id) = group.Key;
            if (!images.TryGetValue(id, out var image))
                continue;
            // Skip the placeholder "<none>", and the digests that the containerd image store lists as tags.
            string[] tags =
                [.. (image.RepoTags ?? []).Where(tag => !tag.StartsWith('<') && !ImageName.IsImmutable(tag))];
            var isNeededByName = NamesOf(image, tags, group).Any(neededNames.Contains);
            var isNeededById = neededIds.Any(
                prefix => WithoutAlgorithm(id).StartsWith(prefix, StringComparison.Ordinal));
            if (isNeededByName || isNeededById)
                continue;
            if (NamesToRemove([.. group], tags, tracked) is { IsEmpty: false } removable)
                yield return new UnusedImage([.. group], removable);
        }
    }

    /// <summary>The names by which a task may refer to the image. A recorded name counts only if it is a digest,
    /// because a tag may have moved since. A copy from a peer also stands for the image whose pull failed.</summary>
    private static string[] NamesOf(ImagesListResponse image, string[] tags, IEnumerable<ImageRecord> records) =>
    [
        .. tags, .. image.RepoDigests ?? [], .. records.Select(record => record.Name).Where(ImageName.IsImmutable),
        .. records.Select(record => record.CopyOf).OfType<string>(),
    ];

    /// <param name="tags">the image's present tags in the engine</param>
    /// <returns>none if the image must stay</returns>
    private static ImmutableArray<string> NamesToRemove(
        ImageRecord[] records, string[] tags, IReadOnlyList<ImageRecord> tracked)
    {
        var (name, id) = (records[0].Name, records[0].Id);
        // Of a pushed image, remove only what swarmnet set: the user's tag (app:1) and the name (app:swarmnet-…).
        if (records[0].IsPushed)
            return [.. records.Where(item => item.OwnsTag).Select(item => item.Tag).Append(name).Intersect(tags)];
        var ownTags = tracked.Where(record => record.Id == id).SelectMany(record => new[] { record.Name, record.Tag });
        if (tags.Except(ownTags).Any())
            return []; // the host has tagged the pulled image for its own use
        if (ImageName.IsImmutable(name) || tags.Contains(name))
            return [name]; // the pulled name still refers to this image
        // A later pull has moved the tag. Any remaining tag has a record of its own, and is handled with that.
        return tags.Length == 0 ? [id] : [];
    }

    private static string WithoutAlgorithm(string id) =>
        id.StartsWith(Algorithm, StringComparison.Ordinal) ? id[Algorithm.Length..] : id;
}
