using System.Text.Json.Nodes;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Finds out whether the cluster still needs an image that a Docker engine lists or inspects. Pure.</summary>
internal sealed class UsedImageIndex(ImmutableArray<UsedImage> used)
{
    private const int ShortIdDigits = 12;

    /// <summary>A rollback needs a local image only if it was pushed to the nodes instead of a registry.</summary>
    private readonly ILookup<string, UsedImage> _byName = used
        .Where(use => !use.IsForRollback || PushedReference.IsPushed(use.Image))
        .ToLookup(use => PushedReference.InEngine(use.Image));

    private readonly UsedImage[] _byId =
    [
        .. used.Where(use => !use.IsForRollback && Digits(use.Image) is { Length: >= ShortIdDigits } id
            && id.All(char.IsAsciiHexDigitLower)),
    ];

    /// <summary>The containerd image store also lists digests as tags.</summary>
    public static string[] TagsOf(JsonNode image) =>
        [.. image.Texts("RepoTags").Where(tag => !tag.StartsWith('<') && !tag.Contains('@'))];

    public UsedImage? UseOf(JsonNode image) =>
        image.Texts("RepoTags").Concat(image.Texts("RepoDigests")).SelectMany(UsesOf).FirstOrDefault()
        ?? Array.Find(_byId, use => Digits(image.Text("Id")).StartsWith(Digits(use.Image), StringComparison.Ordinal));

    /// <summary>An extra tag is safe to remove. Removing a repository's last tag also removes its digests.</summary>
    /// <param name="name">a tag, digest or id of the image</param>
    public UsedImage? BrokenByRemoving(string name, JsonNode image)
    {
        var (names, tags) = (ImageName.NamesOf(name), TagsOf(image));
        var (repository, reference) = (names[0], names[^1]);
        if (tags.Length < 2 || !tags.Contains(reference))
            return UseOf(image); // the whole image would be removed
        var isLastOfRepository = tags.Count(tag => ImageName.NamesOf(tag)[0] == repository) == 1;
        return image.Texts("RepoDigests").Where(one => isLastOfRepository && ImageName.NamesOf(one)[0] == repository)
            .Prepend(reference).SelectMany(UsesOf).FirstOrDefault();
    }

    /// <summary>An image copied from another node has a generated tag, which is matched by the digest in it.</summary>
    private IEnumerable<UsedImage> UsesOf(string name) => _byName.Contains(name) || PrivateImages.OwnerOf(name) is null
        ? _byName[name]
        : _byName.Where(uses => PeerImage.IsCopy(name, uses.Key)).SelectMany(uses => uses);

    private static string Digits(string id) => id.Replace("sha256:", "", StringComparison.Ordinal);
}
