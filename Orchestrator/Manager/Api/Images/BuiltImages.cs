using Orchestrator.Control.Access;
using Orchestrator.Control.Images;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Keeps an image that a namespace has built out of other namespaces and of privileged services.</summary>
internal static class BuiltImages
{
    private static readonly Permission PushAny = new(Verb.Create, "image");

    public static bool MayPushAny(ManagerContext manager) => manager.Caller.Has(PushAny);

    /// <summary>A caller without the cluster-wide permission may push only its namespace's private images.</summary>
    public static void RequirePush(ManagerContext manager, ImageName image)
    {
        if (MayPushAny(manager))
            return;
        var (state, ns) = (manager.State, manager.Caller.Namespace);
        if (PrivateImages.OwnerOf(image.Text) != ns)
            manager.Require(PushAny, $"{image.Name} is not an image of namespace {ns}");
        if (state.Access is { AllowedRegistries.IsEmpty: false })
            manager.Require(PushAny, "this cluster restricts registries, so push the image to an allowed registry");
        // A deploy webhook or another user's update may deploy the image to any service that uses its repository, so
        // the caller must control all such services.
        var repository = PrivateImages.RepositoryOf(image.Text);
        foreach (var service in state.Services.Values)
            if (service.Spec.Template.AllImages().Any(used => PrivateImages.RepositoryOf(used) == repository))
                ServicePrivileges.RequireControl(manager, state, service);
    }

    /// <param name="ns">the stored name of the namespace that has built the image</param>
    /// <param name="built">the image name, including its digest</param>
    /// <exception cref="ApiException">the push would move a tag that another namespace uses</exception>
    public static void RequireUnsharedTag(StateSnapshot state, string ns, ImageName built)
    {
        var tag = PushedReference.TagOf(built);
        if (PrivateImages.OwnerOf(tag) is not null // another namespace has only the versions that it was given
            || ImageCatalog.Resolve(state, built.WithoutDigest)?.Name.Digest == built.Digest
            || !state.AllNamespaces.Services.Values.Where(other => other.Namespace != ns)
                .SelectMany(other => other.Spec.Template.AllImages()).Any(image => ImageTag.TagOf(image) == tag))
            return;
        throw ApiException.Conflict(
            $"a service of another namespace uses the image {tag}, and would get this build with its next update. "
            + "Give the image another name in the Compose file. To replace it for all namespaces, first run: "
            + $"swarmnet image push {tag}");
    }

    /// <summary>A service with host or API access gets a private image by its shared tag only if that image is trusted.
    /// Any deployer can push one, so it is trusted only once a user who may mount host paths has deployed it.</summary>
    public static void RequireTrusted(StateSnapshot state, ServiceSpec spec, ImageName shared, string privateImage)
    {
        // A service that shares the network or volumes of another service counts as having its access.
        var hasAccess = HostPermissions.Of(spec, state, apiPort: null).Any()
            || ServiceOptions.ServiceAccount.Of(spec).Length > 0 || !Dependencies.Of(spec).IsEmpty;
        var trustedImages = state.Revisions.Values.Where(revision => HasTrustedAuthor(revision.Spec))
            .SelectMany(revision => revision.Spec.Template.AllImages())
            .Concat(state.All(StoredKinds.Builds).Values.Where(one => one.IsTrusted).Select(one => one.Image));
        if (hasAccess && !trustedImages.Contains(privateImage))
            throw ApiException.Conflict($"image {shared.WithoutDigest.Text} is a build of this namespace, which "
                + "no user with host permissions has deployed. To give it this service's access, specify it as "
                + $"{privateImage.Split('@')[0]}. For the registry's image, run swarmnet image untag first");
    }

    public static bool HasTrustedAuthor(ServiceSpec spec) => !spec.Restrictions.HasFlag(HostRestrictions.NoHostVolumes);
}
