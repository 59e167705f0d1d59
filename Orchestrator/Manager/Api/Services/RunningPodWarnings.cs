using Orchestrator.Control.Services;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Names the parts of an update that do not reach the running pods of a Kubernetes workload. Pure.</summary>
internal static class RunningPodWarnings
{
    /// <param name="state">after the update</param>
    public static IEnumerable<string> Of(StateSnapshot state, Service old)
    {
        if (state.Service(old.Id) is not { } service || !WorkloadUpdates.AppliesTo(service.Spec)
            || service.TemplateRevision == old.TemplateRevision)
            yield break;
        var upToDate = new UpToDate(state, service);
        var kept = state.ActiveTasksOf(service.Id).Where(task => upToDate.Includes(task))
            .DistinctBy(task => task.Revision).Select(state.SpecOf).ToList();
        var (name, flag) = (service.Spec.Name, Namespaces.Flag(service.Namespace));
        var restart = $"swarmnet service update --force {name}{flag}";
        if (WorkloadUpdates.IsOnDelete(service.Spec)
            && kept.Exists(spec => !TemplateIdentity.AreEquivalent(spec, service.Spec)))
            yield return $"{name} has the update strategy OnDelete, so its pods keep their template until they are "
                + $"deleted. Replace one with swarmnet delete pod NAME{flag}, or all with {restart}";
        if (!service.IngressPorts.IsEmpty && state.NetworksOf(service.Spec).Any(network => !network.Spec.Ipv6)
            && kept.Exists(spec => spec.Endpoint is not { Ports.IsEmpty: false }))
            yield return $"the pods of {name} started without a published port, so they accept only IPv4 clients on "
                + $"it. If you need IPv6, replace them: {restart}";
    }
}
