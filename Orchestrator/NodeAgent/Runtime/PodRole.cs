namespace Orchestrator.NodeAgent.Runtime;

/// <summary>The role of a container in a pod, which is a task with several containers.</summary>
/// <param name="NameInPod">see <see cref="ContainerObservation.NameInPod"/></param>
/// <param name="PauseId">the container whose namespaces it joins; empty for that container itself</param>
public sealed record PodRole(string NameInPod, string PauseId)
{
    /// <summary>The container that only holds the namespaces. Users' names cannot contain an underscore.</summary>
    public const string Pause = "_pause";

    public bool SharesPid { get; init; }

    public bool IsPause => NameInPod == Pause;

    /// <summary>The pause container gets the network settings of the main one. The runtime adds its program.</summary>
    public static RuntimeTask PauseFor(RuntimeTask main)
    {
        var spec = main.Container;
        return new RuntimeTask(
            main.TaskId, main.ClusterId, main.NodeId, main.ServiceId, main.ServiceName, $"{main.Name}.{Pause}",
            new ContainerSpec
            {
                Image = "", Hostname = spec.Hostname, Hosts = spec.Hosts, Dns = spec.Dns, Sysctls = spec.Sysctls,
            })
        {
            Pod = new PodRole(Pause, ""),
            Namespace = main.Namespace,
            HostPorts = main.HostPorts,
            NetworkPorts = main.NetworkPorts,
            Networks = main.Networks,
            NodeNetwork = main.NodeNetwork,
            ResolverFile = main.ResolverFile,
            Domain = main.Domain,
            Shared =
            [
                .. main.Shared.Where(source => source.Dependency.Network)
                    .Select(source => source with { Dependency = source.Dependency with { Volumes = false } }),
            ],
            Pull = PullPolicy.Never,
        };
    }

    /// <summary>The task without the settings that <see cref="PauseFor"/> takes over.</summary>
    internal static RuntimeTask WithoutNetwork(RuntimeTask task) => task with
    {
        Container = task.Container with { Hostname = "", Hosts = [], Dns = null, Sysctls = StringMap.Empty },
        HostPorts = [],
        Networks = [],
        NodeNetwork = "",
        Domain = "",
        Shared =
        [
            .. task.Shared.Where(source => source.Dependency.Volumes)
                .Select(source => source with { Dependency = source.Dependency with { Network = false } }),
        ],
    };
}
