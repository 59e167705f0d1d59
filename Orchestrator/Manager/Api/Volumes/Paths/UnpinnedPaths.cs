using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Warns that a stored service with a writable bind mount may be rescheduled away from its data. Managers do
/// not pin such a service on their own, because that could keep its tasks from starting. The user pins it with
/// <c>volume reset --node</c>, which the messages call binding the path to the node. Pure.</summary>
internal static class UnpinnedPaths
{
    /// <summary>Warns in each update by Docker's CLI, which makes <c>./data</c> absolute.</summary>
    public static IEnumerable<string> WarningsAfterWrite(StateSnapshot state, Service service, string? userAgent)
    {
        if (!UserAgents.IsDocker(userAgent) || UnpinnedPathOf(state, service) is not { } path)
            yield break;
        var (spec, nodes) = (service.Spec, FirstTwoNodesOf(state, service.Id));
        if (nodes.Length > 1)
            yield break; // the replicas already use the folders of several nodes
        var hostname = nodes.FirstOrDefault()?.Description.Hostname
            ?? $"$(swarmnet service ps {spec.Name}{Namespaces.Flag(spec.Namespace)} --format "
            + "'{{.Node}}' | head -1)";
        yield return $"path {path} is not bound to a node, so service {spec.Name} may restart on another node without "
            + "its data. Unless all nodes share the path, bind it once the service runs: "
            + PinCommand(spec, hostname, path);
    }

    /// <summary>Warns about the services that would leave data behind if the node is drained or removed.</summary>
    public static IEnumerable<string> WarningsFor(StateSnapshot state, Node node)
    {
        var host = node.Description.Hostname;
        var serviceIds = state.TasksOn(node.Id).Values.Where(task => task.Run == 0 && task.IsDesiredToRun())
            .Select(task => task.ServiceId).Distinct(); // only a job's tasks have a run number
        foreach (var service in serviceIds.Select(state.Service).OfType<Service>())
        {
            if (UnpinnedPathOf(state, service) is not { } path || FirstTwoNodesOf(state, service.Id).Length > 1)
                continue;
            var (spec, flag) = (service.Spec, Namespaces.Flag(service.Namespace));
            yield return $"path {path} is not bound to node {host}, so service {PlacementRecords.KeyOf(spec)} will "
                + "start elsewhere without its data, unless all nodes share the path. To make it wait for this node: "
                + $"swarmnet service scale {spec.Name}=0{flag} && {PinCommand(spec, host, path)} && "
                + $"swarmnet service scale -d {spec.Name}={state.ReplicasOf(service)}{flag}";
        }
    }

    private static string PinCommand(ServiceSpec spec, string node, string path) =>
        $"swarmnet volume reset --node {node} {ShellWords.Quote(path)}{Namespaces.Flag(spec.Namespace)}";

    /// <returns>a writable host path; null if there is none, or if pinning is unnecessary or impossible</returns>
    private static string? UnpinnedPathOf(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        var unbound = HostMount.AllOf(spec).FirstOrDefault(mount => !mount.Mount.ReadOnly && mount.Source == mount.Path
            && EffectiveValues.Of(state, service, mount.Mount)
                is { Backing: Backing.Host, Scope: MountScope.Node, ScopeRow: MountRow.Earlier });
        // A service with safe defaults is unbound only on purpose, as on a shared file system.
        if (unbound is null || spec.HasSafeDefaults || ReplicaSharing.NeedsSeveralNodes(spec)
            || state.DataOf(service).OfUnnamed("", "").BackingRow == MountRow.Swarm
            || state.ActiveTasksOf(service.Id).Any(task => VolumeFailover.IsPinnedByData(state, task)))
            return null;
        var fitsSeveralNodes = state.Nodes.Values.Where(node => NodeEligibility.Allows(node, spec)).Skip(1).Any();
        return fitsSeveralNodes ? unbound.Source : null;
    }

    private static Node[] FirstTwoNodesOf(StateSnapshot state, ServiceId id) =>
        [.. state.ActiveTasksOf(id).Select(task => task.NodeId).Distinct().Select(state.Node).OfType<Node>().Take(2)];
}
