using Orchestrator.Control.Images;
using Orchestrator.Control.Safety;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Api.Images;

/// <summary>For all callers, enforces allowed registries and keeps private images in their namespace. Pure.</summary>
internal static class ImagePolicy
{
    /// <summary>Appended to an allowlist entry to parse it as an image name.</summary>
    private const string Dummy = "/x/x";

    /// <param name="entry">a registry, optionally with a path: <c>ghcr.io/team</c></param>
    /// <returns>the entry as it is stored</returns>
    public static string Normalize(string entry)
    {
        var prefix = entry.TrimEnd('/');
        var host = prefix.Split('/')[0];
        var isHost = host.AsSpan().ContainsAny('.', ':') || host == "localhost";
        return isHost && RepositoryOf(prefix + Dummy) is { } name && name.EndsWith(Dummy, StringComparison.Ordinal)
            ? name[..^Dummy.Length]
            : throw ApiException.Bad($"AllowedRegistries: '{entry}' is not a valid registry: expected a host with an "
                + "optional path, such as ghcr.io/team or docker.io/library");
    }

    public static void Admit(ManagerContext manager, StateSnapshot state, ImmutableArray<Change> changes)
    {
        foreach (var service in changes.Select(change => change.Value).OfType<Service>())
            Admit(manager, state, service);
    }

    /// <summary>Checks only changed images, so a service can still be updated after the allowlist changes.</summary>
    public static void Admit(ManagerContext manager, StateSnapshot state, Service service)
    {
        var (old, next) = (state.Service(service.Id)?.Spec.Template, service.Spec.Template);
        if (next.Container.Image != old?.Container.Image)
            AdmitImage(manager, state, service.Spec, next.Container.Image);
        foreach (var podContainer in next.PodContainers())
            if (podContainer.Container.Image != old?.PodContainer(podContainer.Name)?.Container.Image)
                AdmitImage(manager, state, service.Spec, podContainer.Container.Image);
    }

    private static void AdmitImage(ManagerContext manager, StateSnapshot state, ServiceSpec spec, string image)
    {
        var ns = Namespaces.FromStored(spec.Namespace);
        Require(manager, state.In(spec.Namespace), image);
        // An engine finds an image by any prefix of its ID, which would bypass the check of the owner above. Only a
        // restricted author, such as a deployer, is checked. Such an author leaves this restriction in the spec.
        var hasRestrictedAuthor = spec.Restrictions.HasFlag(HostRestrictions.NoProcessRuntime);
        var mayBeId = RepositoryOf(image) is null;
        if (hasRestrictedAuthor && mayBeId && HasPrivateImagesOutside(state, ns))
            throw ApiException.Forbidden(
                $"image {image} may be the ID of another namespace's image: specify it as NAME:TAG");
    }

    private static bool HasPrivateImagesOutside(StateSnapshot state, string ns) =>
        ImageCatalog.Copies(state).Any(copy => PrivateImages.OwnerOf(copy.Image.Reference) is { } owner && owner != ns);

    /// <param name="state">the view of the namespace that is to run the image</param>
    public static void Require(ManagerContext manager, StateSnapshot state, string image)
    {
        var (owner, ns) = (PrivateImages.OwnerOf(image), Namespaces.FromStored(state.Scope!));
        if (owner is null)
            Require(state, image);
        else if (owner != ns && manager.PromotedImages?.Contains(image) != true && !WasPromoted(state, image))
            throw ApiException.Forbidden($"image {image} is private to namespace {owner}: build it in namespace "
                + $"{ns}, or take it with stack deploy --images-from {owner}/STACK");
    }

    /// <summary>A namespace may use a version of another one's image for as long as its records have it.</summary>
    private static bool WasPromoted(StateSnapshot state, string image) => ImageName.IsImmutable(image)
        && state.All(StoredKinds.Builds).Values.Select(record => record.Image)
            .Concat(new InUse(state).Images().Select(use => use.Image))
            .Any(used => PushedReference.EngineNameOf(used) == PushedReference.EngineNameOf(image));

    public static void Require(StateSnapshot state, string image)
    {
        if (state.Access?.AllowedRegistries is not { IsEmpty: false } allowed)
            return;
        var isAllowed = RepositoryOf(image) is { } name
            && allowed.Any(entry => $"{name}/".StartsWith($"{entry}/", StringComparison.Ordinal));
        if (!isAllowed)
            throw ApiException.Forbidden(
                $"image {image} is not from an allowed registry: this cluster allows {string.Join(", ", allowed)}");
    }

    /// <returns>a name like <c>docker.io/library/nginx</c>; null if the text may be an image id or its prefix</returns>
    private static string? RepositoryOf(string image) =>
        ImageName.TryParse(image, out var name) && name.Name != "sha256" && !image.All(char.IsAsciiHexDigit)
            ? $"{name.Registry.ToLowerInvariant()}/{name.Path}"
            : null;
}
