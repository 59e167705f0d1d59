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
            var isNeededByName = tags.Concat(image.RepoDigests ?? []).Any(neededNames.Contains)
                || (ImageName.IsImmutable(name) && neededNames.Contains(name))
                || group.Any(record => record.CopyOf is { } original && neededNames.Contains(original));
            var isNeededById = neededIds.Any(
                prefix => WithoutAlgorithm(id).StartsWith(prefix, StringComparison.Ordinal));
            if (isNeededByName || isNeededById)
                continue;
            if (NamesToRemove([.. group], tags, tracked) is { IsEmpty: false } removable)
                yield return new UnusedImage([.. group], removable);
        }
    }

    private static ImmutableArray<string> NamesToRemove(
        ImageRecord[] records, string[] tags, IReadOnlyList<ImageRecord> tracked)
    {
        var (name, id) = (records[0].Name, records[0].Id);
        if (records[0].Pushed.Length > 0) // of a pushed image, remove only the tags that swarmnet set
            return [.. records.Where(item => item.OwnsTag).Select(item => item.Tag).Append(name).Intersect(tags)];
        var ownTags = tracked.Where(record => record.Id == id).SelectMany(record => new[] { record.Name, record.Tag });
        if (tags.Except(ownTags).Any())
            return []; // the host has tagged the pulled image for its own use
        if (ImageName.IsImmutable(name) || tags.Contains(name))
            return [name];
        return tags.Length == 0 ? [id] : []; // a later pull has moved the tag
    }

    private static string WithoutAlgorithm(string id) =>
        id.StartsWith(Algorithm, StringComparison.Ordinal) ? id[Algorithm.Length..] : id;
}
