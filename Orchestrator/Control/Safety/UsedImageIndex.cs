using Orchestrator.Core.Images;

namespace Orchestrator.Control.Safety;

public sealed record ListedImage(string Id, ImmutableArray<string> RepoTags, ImmutableArray<string> RepoDigests)
{
    /// <summary>Omits untagged entries, and the digests that the containerd image store lists as tags.</summary>
    public string[] Tags() => [.. RepoTags.Where(tag => !tag.StartsWith('<') && !tag.Contains('@'))];
}

/// <summary>Finds the cluster's uses of an image, which keep a Docker client from deleting it. Pure.</summary>
public sealed class UsedImageIndex(ImmutableArray<UsedImage> used)
{
    private const int ShortIdDigits = 12;

    /// <summary>Uses by the name under which the engine lists the image. An image that only a rollback needs can be
    /// pulled again, so it counts only if it was pushed directly to the nodes, without a registry.</summary>
    private readonly ILookup<string, UsedImage> _byName = used
        .Where(use => !use.IsForRollback || PushedReference.IsPushed(use.Image))
        .ToLookup(use => PushedReference.EngineNameOf(use.Image));

    private readonly UsedImage[] _byId = [.. used.Where(use => !use.IsForRollback && IsImageId(use.Image))];

    public UsedImage? UseOf(ListedImage image) => UseByName(image)
        ?? Array.Find(_byId, use => IdHex(image.Id).StartsWith(IdHex(use.Image), StringComparison.Ordinal));

    /// <summary>The use that would break if this tag, digest or ID of the image were removed; null if none.</summary>
    public UsedImage? BrokenByRemoving(string name, ListedImage image)
    {
        var (names, tags) = (ImageName.NamesOf(name), image.Tags());
        var (repository, reference) = (names[0], names[^1]); // "app" and "app:1", or "app@sha256:…"
        if (tags.Length < 2 || !tags.Contains(reference))
            return UseOf(image); // the whole image would be removed
        // Docker removes only this tag. If it is the repository's last tag, the repository's digests are removed too.
        var isLastTag = tags.Count(tag => PrivateImages.RepositoryOf(tag) == repository) == 1;
        var removedDigests = image.RepoDigests
            .Where(digest => isLastTag && PrivateImages.RepositoryOf(digest) == repository);
        return removedDigests.Prepend(reference).SelectMany(UsesOf).FirstOrDefault();
    }

    private UsedImage? UseByName(ListedImage image) =>
        image.RepoTags.Concat(image.RepoDigests).SelectMany(UsesOf).FirstOrDefault();

    /// <summary>A node that cannot pull an image copies it from another node, and gives it a generated tag that belongs
    /// to a namespace. No spec names that tag, so it is matched by the digest that it contains.</summary>
    private IEnumerable<UsedImage> UsesOf(string name) => _byName.Contains(name) || PrivateImages.OwnerOf(name) is null
        ? _byName[name]
        : _byName.Where(uses => PeerImage.IsCopy(name, uses.Key)).SelectMany(uses => uses);

    private static bool IsImageId(string reference) =>
        IdHex(reference) is { Length: >= ShortIdDigits } hex && hex.All(char.IsAsciiHexDigitLower);

    private static string IdHex(string id) => id.Replace("sha256:", "", StringComparison.Ordinal);
}
