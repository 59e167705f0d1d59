using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Warns about an image's unmounted <c>VOLUME</c> paths, for clients that do not wait for tasks.</summary>
/// <remarks>If the image cannot be inspected in time, the warning appears only later, in the task status.</remarks>
internal static class ImageVolumeWarnings
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(3);

    /// <param name="previous">null for a new service</param>
    public static async Task<IEnumerable<string>> FindAsync(
        ApiContext context, ServiceId id, ServiceSpec? previous, CancellationToken ct)
    {
        // Volumes that are shared from another service may cover any path.
        if (context.Manager is not { } manager || manager.Store.Current.Service(id) is not { Spec: var spec } service
            || Dependencies.Of(spec).Any(source => source.Volumes))
            return [];
        // The registry is queried only for images that are pinned to a digest.
        if (!spec.Template.AnyContainer(container => ImageName.IsImmutable(container.Image)
            || DeclaredVolumes.LikelyEngines(context, manager, container.Image).Any()))
            return [];
        using var cancellation = new Deadline(LookupTimeout, context.Time, ct);
        var changed = ContainersOf(spec).Where(container => previous is null || IsChanged(container, previous));
        var paths = await Task.WhenAll(changed.Select(async container =>
        {
            var auth = PullCredentials.For(manager.State, service, container.Image);
            var declared = await ReadDeclaredVolumesAsync(context, manager, container.Image, auth, cancellation.Token);
            return ImageVolumes.Unmounted(container, declared);
        }));
        return paths.SelectMany(each => each).Distinct().Select(path => ImageVolumes.Warning(spec, path));
    }

    private static IEnumerable<ContainerSpec> ContainersOf(ServiceSpec spec) => spec.Template.PodContainers()
        .Where(item => item.Kind == PodContainerKind.Sidecar).Select(item => item.Container)
        .Prepend(spec.Template.Container);

    private static bool IsChanged(ContainerSpec container, ServiceSpec previous) => !ContainersOf(previous)
        .Any(old => old.Image == container.Image && TargetsOf(old).SequenceEqual(TargetsOf(container)));

    private static IEnumerable<string> TargetsOf(ContainerSpec container) =>
        container.Mounts.Select(mount => mount.Target);

    private static async Task<IEnumerable<string>> ReadDeclaredVolumesAsync(
        ApiContext context, ManagerContext manager, string image, string auth, CancellationToken ct)
    {
        if (!ImageName.TryParse(image, out var name))
            return [];
        try
        {
            var engines = DeclaredVolumes.LikelyEngines(context, manager, image);
            if (await DeclaredVolumes.FindAsync(engines, image, ct) is { } paths)
                return paths;
            var credentials = RegistryCredentials.Read(RegistryCredentials.HeaderFor(image, auth));
            return await context.Registries.FindVolumesAsync(name, credentials, ct) ?? [];
        }
        catch (Exception e) when (e is RegistryException or OperationCanceledException)
        {
            return [];
        }
    }
}
