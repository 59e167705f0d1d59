using Orchestrator.Control.Access;
using Orchestrator.Control.Images;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Resolves the tag that is generated for an image that a stack builds and pushes directly to the nodes.
/// Clients of version 0.3 push under a shared tag, such as <c>shop_web:latest</c>, which is the same in all namespaces.
/// Later clients push under a private tag, such as <c>swarmnet-ns_blue_shop_web:latest</c> in the namespace blue.
/// Scripts use the shared tag, whichever client pushed the image. Pure.</summary>
/// <remarks>The state is filtered to the namespace <c>state.Scope</c>, or not filtered if that is null.</remarks>
internal static class GeneratedTags
{
    /// <summary>Resolves a name to the first of these that applies, or to null if the name was not pushed:
    /// 1. This namespace's private image, if <see cref="PrivateBuildFor"/> prefers it to the shared one.
    /// 2. The image that this namespace runs, if only another namespace has deployed the latest push of the tag.
    /// 3. The latest push of the tag.</summary>
    public static RegistryImage? Find(StateSnapshot state, ImageName name)
    {
        if (PrivateBuildFor(state, name) is { } privateImage)
            return ImageCatalog.Find(state, privateImage);
        var latest = ImageCatalog.Find(state, name);
        if (latest is null || name.Digest.Length > 0 || state.Scope is null)
            return latest;
        var tag = PushedReference.TagOf(name);
        var deployedImage = state.Services.Values.Where(service => IsSharedTagOf(service.Spec, tag))
            .SelectMany(service => BuiltImages.Uses(service.Spec, tag))
            .FirstOrDefault(used => PushedReference.IsPushed(used.Text));
        if (deployedImage is null || !IsDeployedOnlyElsewhere(state, tag, latest.Digest))
            return latest;
        return ImageCatalog.Find(state, deployedImage) ?? latest with { Digest = deployedImage.Digest };
    }

    /// <summary>Replaces shared tags with the namespace's private tags, and pins pushed images to digests.</summary>
    /// <param name="stored">null for a new service; its images stay as they are if the spec repeats them</param>
    /// <exception cref="ApiException">an untrusted build would get the service's host or API access</exception>
    public static ServiceSpec Pin(StateSnapshot state, ServiceSpec spec, ServiceSpec? stored)
    {
        var replacements = new Dictionary<string, string>(StringComparer.Ordinal);
        var newImages = spec.Template.AllImages().Where(image => stored?.Template.AllImages().Contains(image) != true);
        foreach (var image in newImages)
        {
            if (!ImageName.TryParse(image, out var name) || PrivateBuildFor(state, name) is not { } privateImage)
                continue;
            if (HasHostOrApiAccess(state, spec) && !IsFromTrustedAuthor(state, privateImage))
                throw ApiException.Conflict($"image {name.WithoutDigest.Text} is a build of this namespace, which "
                    + "no user with host permissions has deployed. To give it this service's access, specify it as "
                    + privateImage.WithoutDigest.Text);
            replacements[image] = privateImage.Text;
        }
        if (replacements.Count > 0)
            spec = spec with { Template = spec.Template.MapContainers(WithPrivateImage) };
        return ImageCatalog.Pin(state, spec, stored);

        ContainerSpec WithPrivateImage(ContainerSpec container) =>
            container with { Image = replacements.GetValueOrDefault(container.Image, container.Image) };
    }

    /// <summary>Resolves a shared tag to this namespace's private image. If an image was also pushed under the shared
    /// tag, the private one wins only if it is newer, or if only other namespaces ran the shared one.</summary>
    /// <returns>the private tag with its digest; null if there is no private image, or if the shared one wins</returns>
    public static ImageName? PrivateBuildFor(StateSnapshot state, ImageName name)
    {
        if (state.Scope is not { } ns || PrivateNameOf(ns, name) is not { } privateTag
            || ImageCatalog.Resolve(state, privateTag) is not { } own)
            return null;
        var shared = ImageCatalog.Resolve(state, name);
        if (shared is null)
            return own.Name;
        if (name.Digest.Length > 0)
            return null; // the digest names the shared image
        var isOwnNewer = own.Image.TaggedAt > shared.Image.TaggedAt;
        return isOwnNewer || IsDeployedOnlyElsewhere(state, shared.Tag, shared.Name.Digest) ? own.Name : null;
    }

    /// <summary>Makes a shared tag private. Requires an underscore, so it shadows no official Docker image.</summary>
    /// <param name="ns">the namespace in its stored form: empty for the default one</param>
    /// <returns>null unless the name has the form of a shared tag, <c>STACK_SERVICE:latest</c></returns>
    public static ImageName? PrivateNameOf(string ns, ImageName name)
    {
        if (!name.Name.Contains('_', StringComparison.Ordinal) || name.Tag is not ("" or "latest"))
            return null;
        var tag = PushedReference.TagOf(name);
        if (tag.Contains('/', StringComparison.Ordinal) || PrivateImages.OwnerOf(tag) is not null)
            return null;
        var digest = name.Digest.Length > 0 ? $"@{name.Digest}" : "";
        var privateTag = PrivateImages.NameOf(Namespaces.FromStored(ns), tag);
        return ImageName.TryParse(privateTag + digest, out var privateName) ? privateName : null;
    }

    private static bool IsSharedTagOf(ServiceSpec spec, string tag) =>
        spec.Labels.ContainsKey(StackLabels.Namespace) // Docker's label for the name of the stack
        && tag.Equals($"{spec.Name}:latest", StringComparison.OrdinalIgnoreCase);

    private static bool IsDeployedOnlyElsewhere(StateSnapshot state, string tag, string digest) =>
        !WasDeployedIn(state, tag, digest) && WasDeployedIn(state.AllNamespaces, tag, digest);

    private static bool WasDeployedIn(StateSnapshot state, string tag, string digest) =>
        state.Revisions.Values.Any(revision => IsSharedTagOf(revision.Spec, tag)
            && BuiltImages.Uses(revision.Spec, tag).Any(used => used.Digest == digest));

    /// <summary>A service that shares the network or volumes of another service counts as having its access.</summary>
    private static bool HasHostOrApiAccess(StateSnapshot state, ServiceSpec spec) =>
        HostPermissions.Of(spec, state, apiPort: null).Any() || ServiceOptions.ServiceAccount.Of(spec).Length > 0
        || !Dependencies.Of(spec).IsEmpty;

    /// <summary>Any deployer can push a build. It is trusted once a user who may mount host paths deploys it.</summary>
    private static bool IsFromTrustedAuthor(StateSnapshot state, ImageName privateImage) => state.Revisions.Values.Any(
        revision => !revision.Spec.Restrictions.HasFlag(HostRestrictions.NoHostVolumes)
            && revision.Spec.Template.AllImages().Contains(privateImage.Text));
}
