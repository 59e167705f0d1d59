using Orchestrator.Core.Model;

namespace Orchestrator.Core.Images;

/// <summary>Names the images that are private to one namespace: <c>swarmnet-ns_blue_shop__web:2</c>. The names have no
/// slash, so they resolve to Docker Hub's official images, where third parties cannot register them.</summary>
public static class PrivateImages
{
    /// <param name="ns">the namespace's name as users see it, also for the default namespace</param>
    /// <param name="image">without a digest</param>
    public static string NameOf(string ns, string image)
    {
        var names = ImageName.NamesOf(image);
        var (repository, repositoryAndTag) = (names[0], names[^1]);
        if (OwnerOf(image) == ns)
            return repositoryAndTag;
        var flat = repository.Replace("/", "__", StringComparison.Ordinal).Replace(':', '-').ToLowerInvariant();
        return EngineNames.Of(ns, flat) + repositoryAndTag[repository.Length..];
    }

    /// <returns>the name of the namespace as users see it; null if the image belongs to none</returns>
    public static string? OwnerOf(string image)
    {
        if (!image.Contains(EngineNames.Prefix, StringComparison.Ordinal))
            return null;
        var repository = RepositoryOf(image);
        var owner = EngineNames.NamespaceOf(repository);
        return owner.Length == 0 || repository.Contains('/', StringComparison.Ordinal) ? null : owner;
    }

    /// <summary>Private images may reuse layers only from their namespace and from shared images. Shared
    /// images may reuse any layer.</summary>
    /// <param name="names">the names of the image that has the layers; <c>&lt;none&gt;</c> is ignored</param>
    public static bool MayReuseLayers(string image, params IEnumerable<string> names) => OwnerOf(image) is not { } owner
        || names.Any(name => !name.StartsWith('<') && (OwnerOf(name) ?? owner) == owner);

    public static string RepositoryOf(string image) => ImageName.NamesOf(image)[0];
}
