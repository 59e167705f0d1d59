using Orchestrator.Control.Access;
using Orchestrator.Control.Images;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Images;

/// <summary>
/// Resolves <c>STACK_SERVICE:latest</c>, the tag generated for an image that a stack builds and pushes directly to the
/// nodes. Clients of version 0.3 push under this shared tag, which is the same in all namespaces. Later clients push
/// under a private name that includes the namespace. Scripts still use the shared tag for either image. Pure.
/// </summary>
internal static class GeneratedTags
{
    /// <summary>Resolves any pushed tag for the state's namespace; null if the name was not pushed.</summary>
    public static RegistryImage? Find(StateSnapshot state, ImageName name)
    {
        if (PrivateBuildFor(state, name) is { } build)
            return ImageCatalog.Find(state, build);
        var latest = ImageCatalog.Find(state, name);
        if (latest is null || name.Digest.Length > 0 || state.Scope is null)
            return latest;
        // A service built by a 0.3 client keeps its image when another namespace builds one with the same name.
        var tag = PushedReference.TagOf(name);
        var deployedImage = state.Services.Values.Where(service => IsGeneratedTagOf(service.Spec, tag))
            .SelectMany(service => BuiltImages.Uses(service.Spec, tag))
            .FirstOrDefault(used => PushedReference.IsPushed(used.Text));
        if (deployedImage is null || !IsBuildOfOtherNamespace(state, tag, latest.Digest))
            return latest;
        return ImageCatalog.Find(state, deployedImage) ?? latest with { Digest = deployedImage.Digest };
    }

    /// <summary>Replaces shared tags with the namespace's private names, and pins pushed tags to digests.</summary>
    /// <param name="state">as the service's namespace sees it</param>
    /// <param name="stored">null for a new service; its images stay as they are if the spec repeats them</param>
    /// <exception cref="ApiException">an untrusted build would get the service's host or API access</exception>
    public static ServiceSpec Pin(StateSnapshot state, ServiceSpec spec, ServiceSpec? stored)
    {
        var builds = new Dictionary<string, string>(StringComparer.Ordinal);
        var newImages = spec.Template.AllImages().Where(image => stored?.Template.AllImages().Contains(image) != true);
        foreach (var image in newImages)
        {
            if (!ImageName.TryParse(image, out var name) || PrivateBuildFor(state, name) is not { } build)
                continue;
            if (HasHostOrApiAccess(state, spec) && !IsFromTrustedAuthor(state, build))
                throw ApiException.Conflict($"image {name.WithoutDigest.Text} is a build of this namespace, which "
                    + "no user with host permissions has deployed. To give it this service's access, specify it as "
                    + build.WithoutDigest.Text);
            builds[image] = build.Text;
        }
        if (builds.Count > 0)
            spec = spec with
            {
                Template = spec.Template.MapContainers(
                    container => container with { Image = builds.GetValueOrDefault(container.Image, container.Image) }),
            };
        return ImageCatalog.Pin(state, spec, stored);
    }

    /// <summary>Resolves a shared tag to this namespace's private build. The shared image takes precedence if it is
    /// at least as new, unless it is the build of another namespace.</summary>
    /// <returns>the private name with its digest; null if the name does not resolve to a private build</returns>
    public static ImageName? PrivateBuildFor(StateSnapshot state, ImageName name)
    {
        if (state.Scope is not { } ns || PrivateNameOf(ns, name) is not { } privateName
            || ImageCatalog.Resolve(state, privateName) is not { } build)
            return null;
        var shared = ImageCatalog.Resolve(state, name);
        if (shared is null)
            return build.Name;
        if (name.Digest.Length > 0)
            return null; // the digest names the shared image
        var prefersPrivate = build.Image.TaggedAt > shared.Image.TaggedAt
            || IsBuildOfOtherNamespace(state, shared.Tag, shared.Name.Digest);
        return prefersPrivate ? build.Name : null;
    }

    /// <summary>A generated tag has an underscore, so it cannot shadow an official image of Docker Hub.</summary>
    /// <param name="ns">the namespace in its stored form: empty for the default one</param>
    /// <returns>null if the name does not have the form of a generated tag</returns>
    public static ImageName? PrivateNameOf(string ns, ImageName name)
    {
        var looksGenerated = name.Name.Contains('_', StringComparison.Ordinal) && name.Tag is "" or "latest";
        if (!looksGenerated)
            return null;
        var tag = PushedReference.TagOf(name);
        if (tag.Contains('/', StringComparison.Ordinal) || PrivateImages.OwnerOf(tag) is not null)
            return null;
        var digest = name.Digest.Length > 0 ? $"@{name.Digest}" : "";
        return ImageName.TryParse(PrivateImages.NameOf(Namespaces.FromStored(ns), tag) + digest, out var privateName)
            ? privateName
            : null;
    }

    private static bool IsGeneratedTagOf(ServiceSpec spec, string tag) => spec.Labels.ContainsKey(StackLabels.Namespace)
        && tag.Equals($"{spec.Name}:latest", StringComparison.OrdinalIgnoreCase);

    private static bool IsBuildOfOtherNamespace(StateSnapshot state, string tag, string digest) =>
        !WasDeployedIn(state, tag, digest) && WasDeployedIn(state.AllNamespaces, tag, digest);

    private static bool WasDeployedIn(StateSnapshot state, string tag, string digest) =>
        state.Revisions.Values.Any(revision => IsGeneratedTagOf(revision.Spec, tag)
            && BuiltImages.Uses(revision.Spec, tag).Any(used => used.Digest == digest));

    /// <summary>A service that shares the network or volumes of another service counts as having its access.</summary>
    private static bool HasHostOrApiAccess(StateSnapshot state, ServiceSpec spec) =>
        HostPermissions.Of(spec, state, apiPort: null).Any() || ServiceOptions.ServiceAccount.Of(spec).Length > 0
        || !Dependencies.Of(spec).IsEmpty;

    /// <summary>Any deployer can push a build. It is trusted once a user who may mount host paths deploys it.</summary>
    private static bool IsFromTrustedAuthor(StateSnapshot state, ImageName build) => state.Revisions.Values.Any(
        revision => !revision.Spec.Restrictions.HasFlag(HostRestrictions.NoHostVolumes)
            && revision.Spec.Template.AllImages().Contains(build.Text));
}
