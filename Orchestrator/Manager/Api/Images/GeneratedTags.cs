using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Resolves the generated tag of an image that a stack builds and pushes to the nodes. Pure.</summary>
/// <remarks>
/// A build is pushed under a private tag, such as <c>swarmnet-ns_blue_shop_web:latest</c>. Older builds have the shared
/// tag, such as <c>shop_web:latest</c>, which is the same in all namespaces. Scripts always name the shared tag. Within
/// a namespace, it resolves to the first of these that exists:
/// 1. The namespace's private image, if it is newer than the shared tag's latest push, or if that push is foreign.
/// 2. The image that the namespace's own service runs under the shared tag, if the latest push is foreign.
/// 3. The shared tag's latest push.
/// A push is foreign if only other namespaces have deployed it. For example, blue and red both have a stack shop, and
/// red deploys a new <c>shop_web:latest</c>. A job that blue then starts from that tag must not run red's code.
/// <c>state.Scope</c> is the namespace's stored name. It is null for a cluster-wide request, which gets only rule 3.
/// </remarks>
internal static class GeneratedTags
{
    /// <returns>null if the name was not pushed</returns>
    public static RegistryImage? Find(StateSnapshot state, ImageName name)
    {
        if (PrivateImageFor(state, name) is { } privateImage)
            return ImageCatalog.Find(state, privateImage);
        if (ImageCatalog.Find(state, name) is not { } latest)
            return null;
        if (DeployedImageFor(state, name, latest.Digest) is not { } deployed)
            return latest;
        return ImageCatalog.Find(state, deployed) ?? latest with { Digest = deployed.Digest };
    }

    /// <summary>Replaces shared tags with the namespace's private images, and pins pushed images to digests.</summary>
    /// <param name="stored">null for a new service; its images stay as they are if the spec repeats them</param>
    /// <exception cref="ApiException">an untrusted image would get the service's host or API access</exception>
    public static ServiceSpec Pin(StateSnapshot state, ServiceSpec spec, ServiceSpec? stored)
    {
        var replacements = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var image in spec.Template.AllImages().Except(stored?.Template.AllImages() ?? []))
            if (ImageName.TryParse(image, out var name) && PrivateImageFor(state, name) is { } privateImage)
            {
                BuiltImages.RequireTrusted(state, spec, name, privateImage);
                replacements[image] = privateImage.Text;
            }
        if (replacements.Count > 0)
            spec = spec with { Template = spec.Template.MapContainers(WithPrivateImage) };
        return ImageCatalog.Pin(state, spec, stored);

        ContainerSpec WithPrivateImage(ContainerSpec container) =>
            container with { Image = replacements.GetValueOrDefault(container.Image, container.Image) };
    }

    /// <summary>Rule 1.</summary>
    /// <returns>the private tag with its digest; null if the rule does not apply</returns>
    public static ImageName? PrivateImageFor(StateSnapshot state, ImageName name)
    {
        if (state.Scope is not { } ns || PrivateNameOf(ns, name) is not { } privateName
            || ImageCatalog.Resolve(state, privateName) is not { } own)
            return null;
        if (ImageCatalog.Resolve(state, name) is not { } shared)
            return own.Name;
        if (name.Digest.Length > 0)
            return null; // the digest names the shared image
        var isOwnNewer = own.Image.TaggedAt > shared.Image.TaggedAt;
        return isOwnNewer || IsForeign(state, shared.Tag, shared.Name.Digest) ? own.Name : null;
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

    /// <summary>Rule 2. Returns null if the rule does not apply.</summary>
    private static ImageName? DeployedImageFor(StateSnapshot state, ImageName name, string latestDigest)
    {
        if (state.Scope is null || name.Digest.Length > 0)
            return null;
        var tag = PushedReference.TagOf(name);
        var deployed = state.Services.Values.Where(service => IsSharedTagOf(service.Spec, tag))
            .SelectMany(service => BuiltImages.Uses(service.Spec, tag))
            .FirstOrDefault(used => PushedReference.IsPushed(used.Text));
        return deployed is not null && IsForeign(state, tag, latestDigest) ? deployed : null;
    }

    private static bool IsSharedTagOf(ServiceSpec spec, string tag) =>
        spec.Labels.ContainsKey(StackLabels.Namespace) // Docker's label for the name of the stack
        && tag.Equals($"{spec.Name}:latest", StringComparison.OrdinalIgnoreCase);

    private static bool IsForeign(StateSnapshot state, string tag, string digest) =>
        !WasDeployedIn(state, tag, digest) && WasDeployedIn(state.AllNamespaces, tag, digest);

    private static bool WasDeployedIn(StateSnapshot state, string tag, string digest) =>
        state.Revisions.Values.Any(revision => IsSharedTagOf(revision.Spec, tag)
            && BuiltImages.Uses(revision.Spec, tag).Any(used => used.Digest == digest));
}
