using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Engines;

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
        if (!spec.Template.AnyContainer(
            container => ImageName.IsImmutable(container.Image) || EnginesFor(context, manager, container.Image).Any()))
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
        var inEngine = PushedReference.IsPushed(image) ? PushedReference.EngineNameOf(image) : image;
        try
        {
            foreach (var engine in EnginesFor(context, manager, inEngine))
                if (await engine.FindAsync($"/images/{inEngine}/json", ct) is { } details)
                    return details.Field("Config").Field("Volumes").Members().Select(volume => volume.Key);
            var credentials = RegistryCredentials.Read(RegistryCredentials.HeaderFor(image, auth));
            return await context.Registries.FindVolumesAsync(name, credentials, ct);
        }
        catch (Exception e) when (e is ApiException or RegistryException or OperationCanceledException)
        {
            return [];
        }
    }

    /// <summary>This host's engine, and one other that lists the image.</summary>
    private static IEnumerable<NodeEngine> EnginesFor(ApiContext context, ManagerContext manager, string image)
    {
        if (context.Engines.Local is { IsUnresponsive: false } local)
            yield return local;
        var node = manager.Store.Current.Nodes.Values.FirstOrDefault(
            candidate => candidate.IsReady && candidate.Description.Images.Contains(image));
        if (node is not null && context.Engines.OfCluster(manager).Of(node.Id) is { IsUnresponsive: false } remote)
            yield return remote;
    }
}
