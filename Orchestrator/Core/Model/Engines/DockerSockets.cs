using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>Finds the containers that mount the Docker socket read-only. Without a stated mode, those of a new service
/// get <see cref="DockerSocketMode.Inspect"/>. Pure.</summary>
/// <remarks>Managers know only the standard paths. A node also recognizes the paths of its own settings.</remarks>
public static class DockerSockets
{
    /// <param name="view">one of <see cref="TaskContainers.ContainerViews"/></param>
    public static bool HasUnstatedReadOnlyMount(ServiceSpec view) => !ServiceOptions.DockerSocket.IsSet(view)
        && view.Template.Container.Mounts.Any(mount => IsReadOnlyBind(mount) && IsStandardPath(mount.Source));

    public static bool StatesInspect(ServiceSpec spec) =>
        spec.ContainerViews().Any(view => ServiceOptions.DockerSocket.Of(view) == DockerSocketMode.Inspect);

    public static bool UsesInspect(ServiceSpec spec) => spec.Template.HasMounts()
        && (StatesInspect(spec) || (spec.HasSafeDefaults && spec.ContainerViews().Any(HasUnstatedReadOnlyMount)));

    /// <summary>The positions of the containers for which a stated mode <c>cluster</c> may differ from the default.
    /// </summary>
    public static IEnumerable<int> OverridesOf(ServiceSpec spec) => !spec.HasSafeDefaults || !spec.Template.HasMounts()
        ? []
        : spec.ContainerViews().Index().Where(view => OverridesDefault(view.Item)).Select(view => view.Index);

    public static bool IsReadOnlyBind(Mount mount) => mount is { Type: MountType.Bind, ReadOnly: true };

    private static bool OverridesDefault(ServiceSpec view) => ServiceOptions.DockerSocket.IsSet(view)
        && ServiceOptions.DockerSocket.Of(view) == DockerSocketMode.Cluster
        && view.Template.Container.Mounts.Any(IsReadOnlyBind);

    private static bool IsStandardPath(string source) => MountSources.Normalize(source)
        is "/run/docker.sock" or "/var/run/docker.sock" or "/run/swarmnet/swarmnet.sock"
        or "/var/run/swarmnet/swarmnet.sock";
}
