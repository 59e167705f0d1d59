using Orchestrator.Allocation.Volumes;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Api.Services.Privileges;

/// <summary>Finds the specs, nodes and other services that the control of a service extends to. Pure.</summary>
internal static class ServiceReach
{
    /// <summary>The current spec, and those that tasks run or will run without a further request.</summary>
    public static IEnumerable<ServiceSpec> SpecsInUse(StateSnapshot state, Service service)
    {
        var numbers = LiveTasks(state, service).Select(task => task.Revision).ToHashSet();
        if (service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: { } fallback })
            numbers.Add(fallback);
        numbers.Remove(service.TemplateRevision);
        return numbers.Order().Select(number => state.Revision(service.Id, number)?.Spec).OfType<ServiceSpec>()
            .Prepend(service.Spec);
    }

    public static IEnumerable<ServiceTask> LiveTasks(StateSnapshot state, Service service) =>
        state.TasksOf(service.Id).Values.Where(task => !task.Status.State.IsTerminal());

    /// <summary>The host access that a task has through its node, and that its spec does not show.</summary>
    public static IEnumerable<HostNeed> NeedsOnNode(StateSnapshot state, ServiceTask task)
    {
        if (task.NodeId is not { } id || state.Node(id)?.Description is not { } node)
            yield break;
        if (node.Runtime == NodeDescription.ProcessRuntime)
            yield return new(HostNeeds.ProcessRuntime, $"a task on {node.Hostname}, which uses the process runtime");
        // The agent refuses such volumes to a restricted task, and its author must be able to correct the service.
        if (node.Volumes is null || state.SpecOf(task).Restrictions.HasFlag(HostRestrictions.NoHostVolumes))
            yield break;
        foreach (var (name, _) in VolumeMounts.Of(state, task))
            if (node.Volumes.Find(name) is { IsLocal: false } or { Fingerprint: not 0 })
                yield return new(HostNeeds.Mount, $"the volume {name}, which has driver options on {node.Hostname}");
    }

    /// <summary>The services whose network or volumes this one shares.</summary>
    public static IEnumerable<Service> Sources(StateSnapshot state, Service service) =>
        SpecsInUse(state, service).SelectMany(spec => Dependencies.Of(spec))
            .Select(dependency => state.ServiceMeant(dependency.Service)).OfType<Service>();

    /// <summary>The services that share this one's network or volumes, or wait to.</summary>
    public static IEnumerable<Service> Sidecars(StateSnapshot state, Service service)
    {
        foreach (var other in state.Services.Values)
            if (!(other.Spec.Labels.IsEmpty && other.Spec.Template.Container.Labels.IsEmpty)
                && other.Namespace == service.Namespace)
                foreach (var dependency in Dependencies.Of(other.Spec))
                    if (dependency.Service == service.Key
                        || dependency.Service.Equals(service.Spec.Name, StringComparison.OrdinalIgnoreCase))
                        yield return other;
        foreach (var sharer in LiveTasks(state, service).SelectMany(task => state.SharersOf(task.Id).Values))
            if (!sharer.Status.State.IsTerminal() && state.Service(sharer.ServiceId) is { } other)
                yield return other;
    }

    /// <returns>the first service, then all that <paramref name="next"/> leads to</returns>
    public static List<Service> Closure(Service first, Func<Service, IEnumerable<Service>> next)
    {
        List<Service> found = [first];
        HashSet<ServiceId> seen = [first.Id];
        for (var at = 0; at < found.Count; at++)
            found.AddRange(next(found[at]).Where(service => seen.Add(service.Id)));
        return found;
    }
}
