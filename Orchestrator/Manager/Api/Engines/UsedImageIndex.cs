using System.Text.Json.Nodes;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Finds the cluster's uses of an image, given a Docker engine's JSON for that image. Pure.</summary>
internal sealed class UsedImageIndex(ImmutableArray<UsedImage> used)
{
    private const int ShortIdDigits = 12;

    /// <summary>Uses by image name. A rollback's image counts only if it was pushed to the nodes, because then no
    /// registry has it.</summary>
    private readonly ILookup<string, UsedImage> _byName = used
        .Where(use => !use.IsForRollback || PushedReference.IsPushed(use.Image))
        .ToLookup(use => PushedReference.EngineNameOf(use.Image));

    private readonly UsedImage[] _byId = [.. used.Where(use => !use.IsForRollback && IsImageId(use.Image))];

    /// <summary>Omits untagged entries, and the digests that the containerd image store lists as tags.</summary>
    public static string[] TagsOf(JsonNode image) =>
        [.. image.Texts("RepoTags").Where(tag => !tag.StartsWith('<') && !tag.Contains('@'))];

    public UsedImage? UseOf(JsonNode image) => UseByName(image)
        ?? Array.Find(_byId, use => IdHex(image.Text("Id")).StartsWith(IdHex(use.Image), StringComparison.Ordinal));

    /// <summary>The use that would break if this tag, digest or ID of the image were removed; null if none.</summary>
    public UsedImage? BrokenByRemoving(string name, JsonNode image)
    {
        var (names, tags) = (ImageName.NamesOf(name), TagsOf(image));
        var (repository, reference) = (names[0], names[^1]);
        if (tags.Length < 2 || !tags.Contains(reference))
            return UseOf(image); // the whole image would be removed
        // Docker removes only this tag. If it is the repository's last tag, the repository's digests are removed too.
        var isLastTag = tags.Count(tag => PrivateImages.RepositoryOf(tag) == repository) == 1;
        var removedDigests = image.Texts("RepoDigests")
            .Where(digest => isLastTag && PrivateImages.RepositoryOf(digest) == repository);
        return removedDigests.Prepend(reference).SelectMany(UsesOf).FirstOrDefault();
    }

    private UsedImage? UseByName(JsonNode image) =>
        image.Texts("RepoTags").Concat(image.Texts("RepoDigests")).SelectMany(UsesOf).FirstOrDefault();

    /// <summary>An image copied from another node has a generated tag, which is matched by the digest in it.</summary>
    private IEnumerable<UsedImage> UsesOf(string name) => _byName.Contains(name) || PrivateImages.OwnerOf(name) is null
        ? _byName[name]
        : _byName.Where(uses => PeerImage.IsCopy(name, uses.Key)).SelectMany(uses => uses);

    private static bool IsImageId(string reference) =>
        IdHex(reference) is { Length: >= ShortIdDigits } hex && hex.All(char.IsAsciiHexDigitLower);

    private static string IdHex(string id) => id.Replace("sha256:", "", StringComparison.Ordinal);
}
