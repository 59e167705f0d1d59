using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Moves a Kubernetes Service's published ports when the Service switches to another workload. The ports move
/// in the same transaction as the switch, so they are never closed and keep their numbers. Only the port allocations
/// change here. The deployment updates the specs of both workloads afterwards, in any order. Pure.</summary>
/// <remarks>For example, the Kubernetes Service <c>web</c> has nodePort 30080, and its selector changes from the
/// workload <c>blue</c> to <c>green</c>. Port 30080 then leaves the ingress ports of blue and joins those of green.
/// A Kubernetes Service is a <see cref="ServiceNameSpec"/>. A workload is a <see cref="Service"/>.</remarks>
/// <param name="state">the view of the Kubernetes Service's namespace</param>
/// <param name="stored">the Kubernetes Service before the switch</param>
/// <param name="next">the Kubernetes Service after the switch</param>
internal sealed class PortHandover(StateSnapshot state, ServiceNameRecord stored, ServiceNameSpec next)
{
    /// <summary>Requests a published port whose number the managers assign, like an automatic nodePort.</summary>
    private const uint AutomaticNodePort = 0;

    public ImmutableArray<Change> Changes(DateTimeOffset now)
    {
        if (WorkloadOf(stored.Spec) is not { } oldWorkload || WorkloadOf(next) is not { } newWorkload
            || BackendOf(stored.Spec) == BackendOf(next))
            return [];
        var (kept, moved) = (oldWorkload.IngressPorts, ImmutableArray<PortConfig>.Empty);
        var newName = PodPortNameOf(next) ?? next.Name; // a port's name records the pod or Service that owns it
        foreach (var port in next.Ports)
        {
            var toMove = kept.RemoveAll(old => old.Protocol != port.Protocol || !Publishes(next, port, old.Published));
            // The ports with assigned numbers are those that the workload's spec does not list.
            var assigned = kept.Except(oldWorkload.Spec.Endpoint?.Ports ?? []);
            if (Publishes(next, port, AutomaticNodePort) && FindAutomaticPort(assigned, port) is { } automatic)
                toMove = toMove.Add(automatic);
            kept = kept.RemoveRange(toMove);
            moved = moved.AddRange(toMove.Select(old => old with { Name = newName, Target = (uint)port.TargetPort }));
        }
        if (moved.IsEmpty)
            return [];
        if (oldWorkload.Id == newWorkload.Id) // the Service selects another pod of the same workload
            return [SetPorts(newWorkload, kept.AddRange(moved), now)];
        return [SetPorts(oldWorkload, kept, now), SetPorts(newWorkload, newWorkload.IngressPorts.AddRange(moved), now)];
    }

    /// <summary>Finds the automatic nodePort that has served this port so far; null if none may move.</summary>
    /// <remarks>A port that an earlier switch has moved is named after its Kubernetes Service, and serves only that
    /// one. Any other port is shared by all Kubernetes Services with the same backend and target port, and stays while
    /// one of them needs it. A shared port is named after its pod, or has no name if it serves all pods.</remarks>
    private PortConfig? FindAutomaticPort(IEnumerable<PortConfig> assigned, MappedPort port)
    {
        if (stored.Spec.Ports.FirstOrDefault(old => old.Protocol == port.Protocol && old.Port == port.Port)
            is not { } oldPort)
            return null;
        var byName = assigned.Where(config => config.Protocol == port.Protocol && config.Target == oldPort.TargetPort)
            .ToLookup(config => config.Name);
        if (byName[stored.Spec.Name].FirstOrDefault() is { } ownPort)
            return ownPort;
        var isStillShared = state.All(StoredKinds.ServiceNames).Values
            .Where(other => other.Id != stored.Id && other.Spec.Services.SequenceEqual(stored.Spec.Services))
            .Any(other => !byName.Contains(other.Spec.Name) && NeedsAutomaticPort(other.Spec, oldPort));
        return isStillShared ? null : byName[PodPortNameOf(stored.Spec) ?? ""].FirstOrDefault();
    }

    /// <summary>Whether the Kubernetes Service requests an automatic nodePort for the same target port.</summary>
    private static bool NeedsAutomaticPort(ServiceNameSpec kubeService, MappedPort like) =>
        kubeService.Ports.Any(port => port.Protocol == like.Protocol && port.TargetPort == like.TargetPort
            && Publishes(kubeService, port, AutomaticNodePort));

    /// <summary>A label lists the requested nodePorts: <c>30080:80/tcp</c> publishes port 80 as 30080.</summary>
    private static bool Publishes(ServiceNameSpec kubeService, MappedPort port, uint nodePort) =>
        kubeService.Labels.GetValueOrDefault(RolloutLabels.Published, "").Split(',')
            .Contains(RolloutLabels.PortEntry(nodePort, (uint)port.Port, ApiEnums.Of(port.Protocol)));

    /// <summary>The only backend's workload; null unless that is a Kubernetes workload on the same network.</summary>
    private Service? WorkloadOf(ServiceNameSpec kubeService)
    {
        if (kubeService.Services is not [var backend]
            || state.ServiceNamed(SlotTargets.ServiceOf(backend)) is not { } workload)
            return null;
        var isOnNetwork = workload.VirtualAddresses.Any(address => address.Network == kubeService.Network);
        return WorkloadUpdates.AppliesTo(workload.Spec) && isOnNetwork ? workload : null;
    }

    /// <summary>The backend is a workload, such as <c>db</c>, or one pod, such as <c>db.2</c>.</summary>
    private static string BackendOf(ServiceNameSpec kubeService) => kubeService.Services[0];

    /// <summary>The name of the ports that route to the selected pod; null if a whole workload is selected.</summary>
    private static string? PodPortNameOf(ServiceNameSpec kubeService) => SlotTargets.PortNameOf(BackendOf(kubeService));

    private static Change SetPorts(Service workload, ImmutableArray<PortConfig> ports, DateTimeOffset now) =>
        Change.Update(workload with { Meta = workload.Meta.Touched(now), IngressPorts = ports });
}
