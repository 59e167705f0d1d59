using Orchestrator.Client.Credentials;
using Orchestrator.Client.Specs;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Pins the image tags of init containers and sidecars to digests, like <see cref="ImagePinning"/>.</summary>
internal static class PodImages
{
    public static IReadOnlyDictionary<string, string?> Of(ServiceSpecDto? spec) =>
        (spec?.PodContainers() ?? []).ToDictionary(item => item.Name!, item => item.ContainerSpec?.Image);

    /// <param name="before">the images by container name, as <see cref="Of"/> returned them before the change</param>
    /// <param name="auth">the service's registry credentials, which are sent only to their own registry. Null keeps the
    /// stored ones. <see cref="RegistryCredentials.None"/> means that the main image's registry has no login</param>
    /// <returns>the credentials to store; None is replaced by the first login found for another container</returns>
    public static async Task<string?> PinAsync(
        Invocation cli, ServiceSpecDto spec, IReadOnlyDictionary<string, string?> before, string? auth,
        CancellationToken ct)
    {
        if (auth == RegistryCredentials.None)
            auth = await FindCredentialsAsync(cli, spec, ct) ?? auth;
        var resolveMode = ImageFlags.WhenToResolve(cli);
        foreach (var podContainer in spec.PodContainers())
            await PinContainerAsync(
                cli, AsService(podContainer), before.GetValueOrDefault(podContainer.Name!), resolveMode, auth, ct);
        return auth;
    }

    /// <param name="oldImage">null for a new container</param>
    private static async Task PinContainerAsync(
        Invocation cli, ServiceSpecDto wrapper, string? oldImage, string? resolveMode, string? serviceAuth,
        CancellationToken ct)
    {
        var container = wrapper.Container();
        var isExplicit = container.Image != oldImage; // the user gave another name, tag or digest
        var isNewTag =
            oldImage is null || ImagePinning.StripDigest(container.Image) != ImagePinning.StripDigest(oldImage);
        if (resolveMode == ImageFlags.Changed && !isNewTag)
            container.Image = oldImage; // the same tag keeps its pinned digest
        var auth = RegistryCredentials.HeaderFor(container.Image ?? "", serviceAuth ?? "") is [_, ..] own ? own : null;
        if (await ImagePinning.ShouldResolveAsync(cli, wrapper, resolveMode, isExplicit, isNewTag, ct))
            await ImagePinning.PinAsync(cli, wrapper, isExplicit, auth, fallback: isNewTag ? null : oldImage, ct);
    }

    /// <summary>Chooses the credentials for an update of one init container or sidecar. A service stores credentials
    /// for only one registry, so those for the main image take precedence.</summary>
    /// <returns>null to keep the stored credentials</returns>
    public static async Task<string?> CredentialsAsync(
        Invocation cli, ServiceSpecDto spec, PodContainerDto podContainer, CancellationToken ct)
    {
        var image = podContainer.ContainerSpec?.Image;
        var (mainRegistry, registry) =
            (ImagePinning.RegistryOf(spec.Container().Image), ImagePinning.RegistryOf(image));
        if (registry != mainRegistry && mainRegistry is not null
            && await new CredentialStore(cli.Context).FindAsync(mainRegistry, ct) is { } found)
        {
            cli.Error.WriteLine(
                $"Warning: container {podContainer.Name} gets no credentials: a service stores those of one "
                + $"registry, and the main image uses {mainRegistry}");
            return found.ToHeader();
        }
        var auth = await ImagePinning.CredentialsAsync(cli, image, ct);
        if (auth == RegistryCredentials.None)
            return null;
        if (registry != mainRegistry)
            cli.Error.WriteLine(
                $"Warning: the credentials of {registry} replace any that are stored for the main image");
        return auth;
    }

    /// <summary>Wraps the container's spec as a service spec, without copying it, so that pinning changes the pod. The
    /// wrapper does not share the service's placement, so only the main image determines the platforms.</summary>
    public static ServiceSpecDto AsService(PodContainerDto container) =>
        new() { Labels = container.Options, TaskTemplate = new() { ContainerSpec = container.ContainerSpec } };

    private static async Task<string?> FindCredentialsAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        foreach (var podContainer in spec.PodContainers())
            if (ImageName.TryParse(podContainer.ContainerSpec?.Image, out var image)
                && await new CredentialStore(cli.Context).FindAsync(image.Registry, ct) is { } found)
                return found.ToHeader();
        return null;
    }
}
