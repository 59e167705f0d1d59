using Orchestrator.Client.Credentials;
using Orchestrator.Client.Specs;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Pins the image tags of init containers and sidecars to digests, like <see cref="ImagePinning"/>.</summary>
internal static class PodImages
{
    /// <returns>the images, by container name</returns>
    public static IReadOnlyDictionary<string, string?> Of(ServiceSpecDto? spec) =>
        (spec?.PodContainers() ?? []).ToDictionary(item => item.Name!, item => item.ContainerSpec?.Image);

    /// <param name="before">from <see cref="Of"/>, before the spec was changed</param>
    /// <param name="auth">used only for the images of its own registry</param>
    /// <returns>the credentials to store: auth, or if that holds none, the first found for a pod container</returns>
    public static async Task<string?> PinAsync(
        Invocation run, ServiceSpecDto spec, IReadOnlyDictionary<string, string?> before, string? auth,
        CancellationToken ct)
    {
        if (auth == RegistryCredentials.None)
            auth = await FindCredentialsAsync(run, spec, ct) ?? auth;
        var resolveMode = ImageFlags.WhenToResolve(run);
        foreach (var podContainer in spec.PodContainers())
        {
            var wrapper = AsService(podContainer);
            var (container, old) = (wrapper.Container(), before.GetValueOrDefault(podContainer.Name!));
            var hasImageChanged = container.Image != old;
            var isNewTag = old is null || ImagePinning.StripDigest(container.Image) != ImagePinning.StripDigest(old);
            if (resolveMode == ImageFlags.Changed && !isNewTag)
                container.Image = old; // the same tag keeps its pinned digest
            var shouldPin =
                await ImagePinning.ShouldResolveAsync(run, wrapper, resolveMode, hasImageChanged, isNewTag, ct);
            var registryAuth =
                RegistryCredentials.HeaderFor(container.Image ?? "", auth ?? "") is [_, ..] text ? text : null;
            if (shouldPin)
                await ImagePinning.PinAsync(run, wrapper, hasImageChanged, registryAuth, isNewTag ? null : old, ct);
        }
        return auth;
    }

    /// <summary>For one container's update. A service stores one registry's login; the main image's wins.</summary>
    /// <returns>null keeps the stored credentials</returns>
    public static async Task<string?> CredentialsAsync(
        Invocation run, ServiceSpecDto spec, PodContainerDto podContainer, CancellationToken ct)
    {
        var image = podContainer.ContainerSpec?.Image;
        var (mainRegistry, registry) =
            (ImagePinning.RegistryOf(spec.Container().Image), ImagePinning.RegistryOf(image));
        if (registry != mainRegistry && mainRegistry is not null
            && await new CredentialStore(run.Context).FindAsync(mainRegistry, ct) is { } found)
        {
            run.Error.WriteLine(
                $"Warning: container {podContainer.Name} gets no credentials: a service stores those of one "
                + $"registry, and the main image uses {mainRegistry}");
            return found.ToHeader();
        }
        var auth = await ImagePinning.CredentialsAsync(run, image, ct);
        if (auth == RegistryCredentials.None)
            return null;
        if (registry != mainRegistry)
            run.Error.WriteLine(
                $"Warning: the credentials of {registry} replace any that are stored for the main image");
        return auth;
    }

    /// <summary>Wraps the container's spec, without copying it, so that pinning the result changes the pod. The result
    /// has no placement, so the main image still sets the platforms.</summary>
    public static ServiceSpecDto AsService(PodContainerDto container) =>
        new() { Labels = container.Options, TaskTemplate = new() { ContainerSpec = container.ContainerSpec } };

    private static async Task<string?> FindCredentialsAsync(Invocation run, ServiceSpecDto spec, CancellationToken ct)
    {
        foreach (var podContainer in spec.PodContainers())
            if (ImageName.TryParse(podContainer.ContainerSpec?.Image, out var image)
                && await new CredentialStore(run.Context).FindAsync(image.Registry, ct) is { } found)
                return found.ToHeader();
        return null;
    }
}
