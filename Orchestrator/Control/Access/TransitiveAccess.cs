using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Access;

/// <summary>
/// For privilege escalation checks: finds the specs, hosts and other services that a user can access by controlling a
/// service. A service can share the network or volumes of another, like containers in a pod. Pure.
/// </summary>
public static class TransitiveAccess
{
    /// <summary>The specs from which the service may run tasks, and those of tasks that are still stopping.</summary>
    public static IEnumerable<ServiceSpec> SpecsInUse(StateSnapshot state, Service service) =>
        InUse.SpecsOf(state, service).Union<ServiceSpec>(
            LiveTasks(state, service).Where(task => task.Revision != service.TemplateRevision).Select(state.SpecOf),
            ReferenceEqualityComparer.Instance);

    /// <summary>The host access permissions that a task needs because of its node, beyond those of its spec.</summary>
    public static IEnumerable<HostPermission> HostAccessOnNode(StateSnapshot state, ServiceTask task)
    {
        if (state.Node(task.NodeId)?.Description is not { } node)
            yield break;
        if (node.Runtime == NodeDescription.ProcessRuntime)
        {
            yield return new(
                HostPermissions.ProcessRuntime, $"a task on {node.Hostname}, which uses the process runtime");
            yield break;
        }
        var spec = state.SpecOf(task);
        // A volume with driver options is host access. With NoHostVolumes, the agent refuses to mount one, so the task
        // has no such access. Requiring the permission would then only prevent the user from fixing the service.
        if (spec.Restrictions.HasFlag(HostRestrictions.NoHostVolumes))
            yield break;
        var volumeMounts = VolumeMounts.Of(state, task);
        foreach (var mount in spec.Template.AllMounts())
        {
            if (mount is not { Type: MountType.Volume, Source.Length: > 0 } || mount.IsScratch())
                continue;
            var name = volumeMounts.FirstOrDefault(volume => volume.Mount.Source == mount.Source)?.Name;
            if (name is null || node.Volumes?.Covers(name) != true) // the node's volume inventory may be incomplete
                yield return new(HostPermissions.Mount,
                    $"the volume {mount.Source}, whose driver options {node.Hostname} does not report");
            else if (node.Volumes.Find(name) is { IsLocal: false } or { Fingerprint: not 0 }) // 0: no driver options
                yield return new(
                    HostPermissions.Mount, $"the volume {name}, which has driver options on {node.Hostname}");
        }
    }

    /// <summary>The services whose network or volumes this service shares now, or may share later.</summary>
    /// <remarks>A reference may match one service by name and another by ID. Both are returned, because the ID applies
    /// once the named service is gone.</remarks>
    public static IEnumerable<Service> SharedServicesOf(StateSnapshot state, Service service)
    {
        foreach (var name in SharedServiceNames(state, service))
        {
            var inNamespace = state.In(service.Namespace);
            if (inNamespace.ServiceNamed(name) is { } byName)
                yield return byName;
            if (inNamespace.Service(new ServiceId(name)) is { } byId)
                yield return byId;
        }
    }

    /// <summary>The services that share this service's network or volumes, or are waiting to share them.</summary>
    public static IEnumerable<Service> DependentServicesOf(StateSnapshot state, Service service)
    {
        // The index maps a shared service's name or ID to its users. Each value is a revision's key or a service's ID.
        var candidates = state.IndexEntries.StartingWith(IndexKey.OnSharedService(service.Namespace, service.Spec.Name))
            .Concat(state.IndexEntries.StartingWith(IndexKey.OnSharedService(service.Namespace, service.Key)))
            .Select(entry => state.Revisions.GetValueOrDefault(entry.Value)?.ServiceId ?? new ServiceId(entry.Value));
        foreach (var id in candidates.Distinct())
            if (state.Service(id) is { } other && SharedServiceNames(state, other).Any(name =>
                name == service.Key || name.Equals(service.Spec.Name, StringComparison.OrdinalIgnoreCase)))
                yield return other;
        foreach (var dependent in LiveTasks(state, service).SelectMany(task => state.DependentTasksOf(task.Id).Values))
            if (!dependent.Status.State.IsTerminal() && state.Service(dependent.ServiceId) is { } other)
                yield return other;
    }

    public static List<Service> TransitiveClosure(Service first, Func<Service, IEnumerable<Service>> next)
    {
        List<Service> found = [first];
        HashSet<ServiceId> seen = [first.Id];
        for (var i = 0; i < found.Count; i++)
            found.AddRange(next(found[i]).Where(service => seen.Add(service.Id)));
        return found;
    }

    private static IEnumerable<ServiceTask> LiveTasks(StateSnapshot state, Service service) =>
        state.TasksOf(service.Id).Values.Where(task => !task.Status.State.IsTerminal());

    private static IEnumerable<string> SharedServiceNames(StateSnapshot state, Service service) =>
        SpecsInUse(state, service).SelectMany(spec => SpecReferences.Of(spec, ReferenceKind.SharedService));
}
