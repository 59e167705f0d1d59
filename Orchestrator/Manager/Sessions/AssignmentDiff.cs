using Orchestrator.Control.Gateway;
using Orchestrator.Control.Images;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Manager.Sessions.Volumes;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Manager.Sessions;

/// <summary>The tasks as last sent to a node's agent. A task's spec never changes, and its status comes from the agent.
/// So a task is resent only for a change of its desired state, its suspension (a stop for a volume operation), the
/// predecessor that it waits for, or its port detection settings. The stop grace period is sent along.</summary>
/// <param name="DelayedStops">tasks whose stop is delayed: sent as running, whatever their desired state</param>
internal sealed record AssignmentView(TaskMap Tasks, ImmutableHashSet<string> DelayedStops)
{
    public static AssignmentView Empty { get; } = new(TaskMap.Empty, []);

    /// <summary>The store's format version when sent. An upgrade can change how tasks are supervised.</summary>
    public int Format { get; init; }

    /// <summary>The port detection settings by task ID. Omits tasks with <see cref="PortDetection.None"/>.</summary>
    public SortedMap<PortDetectionInputs> Detection { get; init; } = SortedMap<PortDetectionInputs>.Empty;
}

/// <summary>Port detection makes an agent report the ports that a task listens on, so that the HTTP gateway can infer
/// its target port. A task is resent when these inputs change.</summary>
/// <param name="MinReadyRevision">the service's revision while an update applies <c>minReadySeconds</c> to the task,
/// otherwise 0. The task is ready only once it listens on the gateway's port, which any revision may correct</param>
internal readonly record struct PortDetectionInputs(PortDetection Mode, ulong MinReadyRevision)
{
    public static ulong MinReadyRevisionOf(Service? service, ulong taskRevision) =>
        service is not null && MinReadyPeriods.AppliesTo(service, taskRevision) ? service.Revision : 0;
}

internal sealed record AssignmentDelta(
    ImmutableArray<Assignment> Put, ImmutableArray<TaskId> Removed, AssignmentView Next)
{
    public bool IsEmpty => Put.IsEmpty && Removed.IsEmpty;

    /// <param name="lastNumber">the sequence number of the last set sent; 0 makes the next set a full snapshot</param>
    /// <returns>null if there is nothing to send</returns>
    public AssignmentSet? ToSet(ulong lastNumber) => lastNumber > 0 && IsEmpty
        ? null
        : new AssignmentSet
        {
            Complete = lastNumber == 0, AppliesTo = lastNumber, Number = lastNumber + 1, Put = Put, Removed = Removed,
        };
}

/// <summary>Compares the assignments last sent to an agent with the current state. Pure.</summary>
internal static class AssignmentDiff
{
    /// <summary>Resends each changed task. A task that needs a feature that the agent lacks is shut down.</summary>
    /// <param name="isStopDelayed">whether a task must keep running, such as while other nodes route to it</param>
    /// <param name="lacksNamespaces">the agent supports neither namespaces nor the whole security context. Like the
    /// other two flags, it is true for version 0.2 or earlier</param>
    public static AssignmentDelta Between(
        AssignmentView view, StateSnapshot state, NodeId node, Func<TaskId, bool> isStopDelayed,
        bool lacksNamespaces = false, bool lacksPods = false, bool lacksDrivers = false)
    {
        var (tasks, delayedStops) = (state.TasksOn(node), view.DelayedStops);
        var (put, removed) = (ImmutableArray.CreateBuilder<Assignment>(), ImmutableArray.CreateBuilder<TaskId>());
        var (detection, forcedResends) = DiffPortDetection(view, state, tasks);
        if (view.Format != state.Format)
            forcedResends = forcedResends.Union(view.Tasks.Keys);
        foreach (var key in KeysToCompare(view, tasks, forcedResends))
        {
            var (previous, task) = (view.Tasks.GetValueOrDefault(key), tasks.GetValueOrDefault(key));
            var wasDelayed = view.DelayedStops.Contains(key);
            var isDelayed = task is not null && IsStopPending(task) && isStopDelayed(task.Id);
            delayedStops = isDelayed ? delayedStops.Add(key) : delayedStops.Remove(key);
            // Compare what the agent was told with what it must be told now. A delay postpones a suspension too.
            var (sentState, newState) = (StateToSend(previous, wasDelayed), StateToSend(task, isDelayed));
            var mustSend = newState != sentState || forcedResends.Contains(key)
                || HasNewInstructions(previous, task, delayChanged: wasDelayed != isDelayed);
            if (task is null && sentState is not null)
                removed.Add(new TaskId(key));
            else if (mustSend && newState is { } desired)
                put.Add(ForAgent(task!, desired) with { DefersSuspension = isDelayed });
        }
        var next = new AssignmentView(tasks, delayedStops) { Detection = detection, Format = state.Format };
        return new AssignmentDelta(put.ToImmutable(), removed.ToImmutable(), next);

        Assignment ForAgent(ServiceTask assigned, TaskState desiredState)
        {
            var assignment = AssignedVolumes.AddTo(AssignmentOf(assigned, state, node), assigned, state);
            var mustStop = desiredState < TaskState.Shutdown && IsUnsupported(assigned, assignment.Restrictions);
            return assignment with { Desired = mustStop ? TaskState.Shutdown : desiredState };
        }

        bool IsUnsupported(ServiceTask assigned, HostRestrictions restrictions) =>
            (lacksNamespaces && NeedsNamespaceSupport(assigned, state.SpecOf(assigned), restrictions))
            || (lacksPods && NeedsPods(assigned, state.SpecOf(assigned), state))
            || (lacksDrivers && NeedsSecretDrivers(assigned, state));
    }

    /// <summary>Includes the delayed stops, because a delay can end without a change to the task.</summary>
    private static IEnumerable<string> KeysToCompare(
        AssignmentView view, TaskMap tasks, ImmutableHashSet<string> forcedResends)
    {
        var changed = MapDifference.Between(view.Tasks, tasks).Select(change => change.Key);
        var others = forcedResends.Union(view.DelayedStops);
        return others.IsEmpty ? changed : changed.Union(others).Order(StringComparer.Ordinal);
    }

    /// <summary>A suspension begins only when its delay ends, so the end of the delay is sent to the agent.</summary>
    private static bool HasNewInstructions(ServiceTask? previous, ServiceTask? task, bool delayChanged) =>
        task?.Suspension != previous?.Suspension || task?.StartsAfter != previous?.StartsAfter
        || (delayChanged && task?.Suspension is not null);

    /// <summary>False once the task's suspension has begun: it has no connections left to drain.</summary>
    private static bool IsStopPending(ServiceTask task) => task.Suspension?.PhaseIn(task.Status) switch
    {
        SuspensionPhase.Stopping or SuspensionPhase.Stopped => false,
        _ => task.Desired >= TaskState.Shutdown || task.Suspension is not null,
    };

    private static (SortedMap<PortDetectionInputs> ByTask, ImmutableHashSet<string> ChangedTasks) DiffPortDetection(
        AssignmentView view, StateSnapshot state, TaskMap tasks)
    {
        if (view.Detection.IsEmpty && !RouteIndex.HasRoutes(state))
            return (view.Detection, []);
        var (byTask, changed) = (view.Detection.ToBuilder(), ImmutableHashSet<string>.Empty);
        foreach (var key in view.Detection.Keys.Where(key => !tasks.ContainsKey(key)))
            byTask.Remove(key);
        foreach (var (key, task) in tasks)
        {
            var inputs = new PortDetectionInputs(DetectionOf(state, task),
                PortDetectionInputs.MinReadyRevisionOf(state.Service(task.ServiceId), task.Revision));
            if (task.Status.State.IsTerminal() || inputs == view.Detection.GetValueOrDefault(key))
                continue;
            changed = changed.Add(key);
            if (inputs == default)
                byTask.Remove(key);
            else
                byTask[key] = inputs;
        }
        return (byTask.ToImmutable(), changed);
    }

    /// <summary>A task without addresses may use the host's network, where open ports belong to others too.</summary>
    private static PortDetection DetectionOf(StateSnapshot state, ServiceTask task) => task.Addresses.IsEmpty
        ? PortDetection.None
        : TargetPorts.DetectionOf(state, task);

    /// <returns>the desired state for the agent, where a job's Complete is Running; null to send nothing</returns>
    private static TaskState? StateToSend(ServiceTask? task, bool isStopDelayed)
    {
        if (task is null || !IsAssigned(task))
            return null;
        return isStopDelayed || task.Desired == TaskState.Complete ? TaskState.Running : task.Desired;
    }

    /// <summary>An agent that was downgraded to 0.2 after the placement would create the container with the default
    /// namespace's volumes and no security settings. Such a task is shut down, so that it is rescheduled.</summary>
    private static bool NeedsNamespaceSupport(ServiceTask task, ServiceSpec spec, HostRestrictions restrictions) =>
        task.Status.State is not (TaskState.Starting or TaskState.Running)
        && (spec.Namespace.Length > 0 || SecurityFeatures.FirstOf(spec, restrictions) is not null);

    /// <summary>A version 0.2 agent would leave sidecars unsupervised, skip probes and hooks, and expose variables
    /// from secrets. Such a task is shut down in any state. Other pod features matter only before it starts.</summary>
    private static bool NeedsPods(ServiceTask task, ServiceSpec spec, StateSnapshot state) =>
        NeedsPodsWhileRunning(spec)
        || (task.Status.State is not (TaskState.Starting or TaskState.Running) && NeedsPodsToStart(spec, state));

    private static bool NeedsPodsWhileRunning(ServiceSpec spec) =>
        spec.Template.Pod is not null || spec.Template.Container.HasFileVariables()
        || OptionRules.Active(spec).Any(
            option => option.RequiredCapability.HasFlag(AgentCapabilities.Pods) && !OnlyAffectsCreation(option));

    private static bool NeedsPodsToStart(ServiceSpec spec, StateSnapshot state) =>
        PodFeatures.FirstUsedBy(spec.Template) is not null || TemplatedFiles.UsesPodFields(state, spec.Template)
        || OptionRules.RequiredCapabilities(spec, spec).HasFlag(AgentCapabilities.Pods);

    /// <summary>A version 0.2 agent would wait forever for the values from a secret driver. A task that has started is
    /// shut down only if it has variables from secrets, because the agent would lack them for probes.</summary>
    private static bool NeedsSecretDrivers(ServiceTask task, StateSnapshot state)
    {
        var template = state.SpecOf(task).Template;
        return DriverSecrets.Of(state, template).Any()
            && (task.Status.State < TaskState.Starting || template.AnyContainer(static c => c.HasFileVariables()));
    }

    private static bool OnlyAffectsCreation(ServiceOption option) => ContainerOptions.All.Contains(option)
        || option == PodOptions.MainName || option == PodOptions.SharesPid || option == IdentityOptions.Subdomain;

    /// <summary>Ended tasks stay assigned until they are deleted: their containers hold logs.</summary>
    public static bool IsAssigned(ServiceTask task) => task.Status.State >= TaskState.Assigned;

    /// <summary>The task has its container or no longer needs one, so it needs no registry credentials.</summary>
    private static bool NeedsNoPull(ServiceTask task) =>
        task.Status.State >= TaskState.Ready || task.Desired >= TaskState.Shutdown;

    /// <summary>A migration often shares its image with a server, whose HEALTHCHECK would kill it halfway.</summary>
    private static HealthCheck? DefaultHealthCheck(StateSnapshot state, Service? service) =>
        service is not null && OneShots.RunsToCompletion(service.Spec) && OneShots.IsMigration(state, service)
            ? new() { Test = ["NONE"] }
            : null;

    private static Assignment AssignmentOf(ServiceTask task, StateSnapshot state, NodeId node)
    {
        var spec = state.SpecOf(task);
        // Settings outside the template come from the current service, also for tasks of older revisions.
        var service = state.Service(task.ServiceId);
        var ports = spec.Endpoint?.Ports ?? [];
        return new Assignment
        {
            TaskId = task.Id,
            ServiceId = task.ServiceId,
            ServiceName = spec.Name,
            Namespace = spec.Namespace,
            // The "exclusive" label makes a partitioned node fence (stop) the task. RequestedLabels removes that label
            // if an old client added it implicitly. It is removed only after all managers are upgraded, because a
            // version 0.3 leader would still assume that the task was fenced, and replace it.
            ServiceLabels = state.Format >= Formats.DataSafety ? ExclusiveServices.RequestedLabels(spec) : spec.Labels,
            InPlaceRestart = InPlaceRestarts.PolicyOf(state, task),
            Slot = task.Slot,
            Restrictions = spec.Restrictions | (service?.Spec.Restrictions ?? HostRestrictions.None),
            NodeId = node,
            NodeAddress = state.Node(node)?.Status.Address ?? "",
            Desired = task.Desired,
            Suspension = task.Suspension,
            StartsAfter = task.StartsAfter,
            StoredStatus = task.Status,
            Template = spec.Template with
            {
                Container = spec.Template.Container with
                {
                    StopGracePeriod = state.StopGraceOf(task.ServiceId),
                    Health = DatabaseImages.WithStartPeriod(spec.Template.Container)
                        ?? DefaultHealthCheck(state, service),
                },
            },
            HostPorts =
            [
                // Omit port ranges, and port 0 of a task with addresses: the scheduler has allocated numbers for those.
                .. ports.Where(port => port is { Mode: PublishMode.Host, PublishedEnd: 0 }
                    && (port.Published > 0 || task.Addresses.IsEmpty)),
                .. task.Allocation?.Ports ?? [],
            ],
            Allocated = task.Allocation?.Generic ?? [], // generic resources, such as GPUs
            Shared = task.Allocation?.Shared ?? [], // the tasks whose network or volumes this task shares
            RegistryAuth = NeedsNoPull(task) || service is null
                ? ""
                : PullCredentials.For(state, service, spec.Template.AllImages()),
            Pull = service is null ? PullPolicy.Always : ServiceOptions.Pull.Of(service.Spec),
            OffersPeerImages = true,
            Networks = AssignedNetworks.Of(task, spec, state),
            NodeNetwork = spec.Template.Networks.FirstOrDefault(joined => NodeNetworks.Has(joined.Network))?.Network
                ?? "",
            IngressPorts = [.. ports.Where(port => port.Mode == PublishMode.Ingress)],
            PortDetection = PeerPorts.AppliesTo(state, task) ? PortDetection.Observed : DetectionOf(state, task),
            PeerPorts = PeerPorts.Of(state, task),
            MinReady = MinReadyPeriods.Of(state, task),
            HasFallback = service is not null && MinReadyPeriods.UsesFallbacks(state, service), // old tasks stay up
            MustListen = task.IsIsolated, // isolated while a dump is restored, which needs the database to listen
            HttpPorts = service?.TemplateRevision == task.Revision ? TargetPorts.Expected(state, service) : [],
        };
    }
}
