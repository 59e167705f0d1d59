using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.ServiceNames;

/// <summary>Moves a Kubernetes Service's published ports when the Service switches to another workload. The ports move
/// in the same transaction as the switch, so they are never closed and keep their numbers. Only the port allocations
/// change here. The deployment updates the specs of both workloads afterwards, in any order. Pure.</summary>
/// <remarks>For example, the Kubernetes Service <c>web</c> has nodePort 30080, and its selector changes from the
/// workload <c>blue</c> to <c>green</c>. Port 30080 then leaves the ingress ports of blue and joins those of green.
/// A Kubernetes Service is a <see cref="ServiceNameSpec"/>, and has service ports. A workload is a
/// <see cref="Service"/>, and has ingress ports, which implement the nodePorts. <c>Services</c> lists the backends.
/// An ingress port's <c>Name</c> records its owner. It names a pod, or the Kubernetes Service that an earlier switch
/// moved the port for. It is empty if the Kubernetes Services of a whole workload share the port.</remarks>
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
        var owner = PodPortNameOf(next) ?? next.Name;
        foreach (var servicePort in next.Ports)
        {
            var toMove = kept.Where(ingress => ingress.Protocol == servicePort.Protocol
                && RequestsNodePort(next, servicePort, ingress.Published)).ToList();
            var automatic = kept.Except(oldWorkload.Spec.Endpoint?.Ports ?? []); // the spec lacks assigned numbers
            if (RequestsNodePort(next, servicePort, AutomaticNodePort)
                && FindAutomaticPort(servicePort, automatic) is { } assigned)
                toMove.Add(assigned);
            var target = (uint)servicePort.TargetPort;
            kept = kept.RemoveRange(toMove);
            moved = moved.AddRange(toMove.Select(ingress => ingress with { Name = owner, Target = target }));
        }
        if (moved.IsEmpty)
            return [];
        if (oldWorkload.Id == newWorkload.Id) // the Service selects another pod of the same workload
            return [SetPorts(newWorkload, kept.AddRange(moved), now)];
        return [SetPorts(oldWorkload, kept, now), SetPorts(newWorkload, newWorkload.IngressPorts.AddRange(moved), now)];
    }

    /// <summary>Finds the automatic nodePort that has published the service port; null if none may move.</summary>
    private PortConfig? FindAutomaticPort(MappedPort servicePort, IEnumerable<PortConfig> automatic)
    {
        var oldServicePort = stored.Spec.Ports
            .FirstOrDefault(old => old.Protocol == servicePort.Protocol && old.Port == servicePort.Port);
        if (oldServicePort is null)
            return null;
        var byOwner = automatic
            .Where(ingress => ingress.Protocol == servicePort.Protocol && ingress.Target == oldServicePort.TargetPort)
            .ToLookup(ingress => ingress.Name);
        if (byOwner[stored.Spec.Name].FirstOrDefault() is { } ownPort)
            return ownPort; // an earlier switch has moved it, so it serves only this Kubernetes Service

        // The backend's shared port must stay while another Kubernetes Service without its own port needs it.
        var othersWithoutOwnPort = state.All(StoredKinds.ServiceNames).Values.Where(other => other.Id != stored.Id
            && other.Spec.Services.SequenceEqual(stored.Spec.Services) && !byOwner.Contains(other.Spec.Name));
        if (othersWithoutOwnPort.Any(other => NeedsAutomaticPortForSameTarget(other.Spec, oldServicePort)))
            return null;
        return byOwner[PodPortNameOf(stored.Spec) ?? ""].FirstOrDefault(); // a port for all pods has no name
    }

    private static bool NeedsAutomaticPortForSameTarget(ServiceNameSpec kubeService, MappedPort servicePort) =>
        kubeService.Ports.Any(other => other.Protocol == servicePort.Protocol
            && other.TargetPort == servicePort.TargetPort && RequestsNodePort(kubeService, other, AutomaticNodePort));

    /// <summary>A label lists the requested nodePorts: <c>30080:80/tcp</c> publishes port 80 as 30080.</summary>
    private static bool RequestsNodePort(ServiceNameSpec kubeService, MappedPort servicePort, uint nodePort) =>
        kubeService.Labels.GetValueOrDefault(RolloutLabels.Published, "").Split(',')
            .Contains(RolloutLabels.PortEntry(nodePort, (uint)servicePort.Port, ApiEnums.Of(servicePort.Protocol)));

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
