using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Manager.Sessions.Networks;

namespace Orchestrator.Manager.Sessions;

/// <summary>Port detection makes an agent report the ports that a task listens on, so that the HTTP gateway can infer
/// its target port. A task is resent when these inputs change. Pure.</summary>
/// <param name="MinReadyRevision">the service's revision while an update applies <c>minReadySeconds</c> to the task,
/// otherwise 0. Such a task becomes ready only once it listens on the gateway's port. Each change of the service raises
/// the revision and so resends the task, because the change may have corrected that port</param>
/// <param name="AwaitingRevision">the same while the task awaits one of its <see cref="PredecessorPorts"/></param>
internal readonly record struct PortDetectionInputs(
    PortDetection Mode, ulong MinReadyRevision, ulong AwaitingRevision, DomainTarget? Target)
{
    public static ulong MinReadyRevisionOf(Service? service, ulong taskRevision) =>
        service is not null && MinReadyPeriods.AppliesTo(service, taskRevision) ? service.Revision : 0;

    /// <summary>A task without addresses may use the host's network, where open ports belong to others too.</summary>
    public static PortDetection ModeOf(StateSnapshot state, ServiceTask task) => task.Addresses.IsEmpty
        ? PortDetection.None
        : TargetPorts.DetectionOf(state, task);

    /// <inheritdoc cref="Assignment.DomainTarget"/>
    public static DomainTarget? TargetOf(StateSnapshot state, ServiceTask task) =>
        task.Addresses.IsEmpty || task.Status.State.IsTerminal()
        || TargetPorts.SpecWithDomains(state, task) is not { } spec
            ? null
            : new()
            {
                Address = PortTargets.DefaultRouteFirst(state, task)[0].Address,
                Ports = [.. TargetPorts.DeclaredForRoutes(spec)],
                UsesDetectedPort = TargetPorts.NeedsDetection(spec),
            };

    /// <param name="sent">the inputs that the agent has, by task ID. Omits tasks with the default inputs</param>
    public static (SortedMap<PortDetectionInputs> ByTask, ImmutableHashSet<string> ChangedTasks) Diff(
        SortedMap<PortDetectionInputs> sent, StateSnapshot state, SortedMap<ServiceTask> tasks)
    {
        if (sent.IsEmpty && !RouteIndex.HasRoutes(state))
            return (sent, []);
        var (byTask, changed) = (sent.ToBuilder(), ImmutableHashSet<string>.Empty);
        foreach (var key in sent.Keys.Where(key => !tasks.ContainsKey(key)))
            byTask.Remove(key);
        foreach (var (key, task) in tasks)
        {
            var service = state.Service(task.ServiceId);
            var inputs = new PortDetectionInputs(
                ModeOf(state, task), MinReadyRevisionOf(service, task.Revision),
                PredecessorPorts.AwaitedBy(task).IsEmpty ? 0 : service?.Revision ?? 0, TargetOf(state, task));
            if (task.Status.State.IsTerminal() || inputs == sent.GetValueOrDefault(key))
                continue;
            changed = changed.Add(key);
            if (inputs == default)
                byTask.Remove(key);
            else
                byTask[key] = inputs;
        }
        return (byTask.ToImmutable(), changed);
    }
}
