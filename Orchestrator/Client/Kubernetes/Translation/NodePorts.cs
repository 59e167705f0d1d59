using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Publishes the ports of Kubernetes NodePort and LoadBalancer Services in the routing mesh.</summary>
internal sealed class NodePorts
{
    private readonly Dictionary<(string Protocol, uint Port), string> _ownerByPort = [];

    public void Publish(ObjectSet set, ServiceTranslation[] services)
    {
        if (set.Workloads.Exists(workload => workload.Options.Labels.ContainsKey(GatewayOptions.Domains.Label)))
            foreach (var port in (uint[])[set.Gateway.HttpPort, set.Gateway.HttpsPort])
                _ownerByPort[("tcp", port)] = "the gateway";
        foreach (var workload in set.Workloads)
            foreach (var port in workload.Ports)
                _ownerByPort[(port.Protocol!, port.PublishedPort)] = $"the hostPort of {workload.Source.Name}";
        foreach (var service in services.Where(item => item.Source.Spec["type"].Text is "NodePort" or "LoadBalancer"))
            Add(service);
    }

    /// <summary>Rejects annotations that restrict clients, because ignoring them would expose the port.</summary>
    private static void CheckAnnotations(Field annotations)
    {
        foreach (var (key, annotation) in annotations.Entries) // Flag is the value as a boolean, or null
            if (key.Contains("source-ranges", StringComparison.Ordinal)
                || (key.Contains("internal", StringComparison.Ordinal) && annotation.Flag != false)
                || string.Equals(annotation.Text, "internal", StringComparison.OrdinalIgnoreCase))
                annotation.Error("is not supported: a published port accepts every client on all addresses of the "
                    + "nodes. Use the type ClusterIP, or remove the annotation and use the host firewall");
            else if (key.Contains("load-balancer", StringComparison.Ordinal)
                || key.Contains("loadbalancer", StringComparison.OrdinalIgnoreCase))
                annotation.Warn("has no effect: there is no external load balancer");
    }

    private void Add(ServiceTranslation service)
    {
        var type = service.Source.Spec["type"];
        CheckAnnotations(service.Source.Annotations);
        if (service.Backends.Length > 1) // a published port can route to only one workload
            type.Error("a published port leads to one workload, but the Service selects "
                + string.Join(" and ", service.Backends.Select(backend => backend.Source.Name)));
        var portMappings = new List<string>(); // each maps a published port to the Service's own port
        foreach (var port in service.Ports)
            PublishPort(service, port, type, portMappings);
        var translatedSpec = service.Planned.Spec;
        if (portMappings.Count > 0) // with this label, the managers move the ports if the Service switches workloads
            translatedSpec.Labels = translatedSpec.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal)
                .SetItem(RolloutLabels.Published, string.Join(',', portMappings));
    }

    /// <summary>Publishes the nodePort and a LoadBalancer's port. The fallback is a dynamic port (0).</summary>
    private void PublishPort(ServiceTranslation service, ServicePort port, Field type, List<string> portMappings)
    {
        var nodePort = port.Field["nodePort"];
        if (service.Backends is not [var backend] || port.Target is not { } target)
            return;
        // A nodePort that is taken is an error. A LoadBalancer's port that is taken only causes a warning.
        var isPublished = nodePort.Number > 0 && TryPublish(PortNumbers.Of(nodePort), nodePort.Error, "");
        if (type.Text == "LoadBalancer" && nodePort.Number != port.Port)
            isPublished |= TryPublish(port.Port, port.Field.Warn, ", so another one is published: see service ls");
        if (!isPublished)
            AddPort(0);
        if (service.Planned.Spec.BySource) // sessionAffinity: ClientIP, which routes each client IP to one task
            backend.Options.Set(ServiceOptions.BalanceBySource, "source", type);

        bool TryPublish(uint number, Action<string> reportPortInUse, string consequence)
        {
            var isFree = _ownerByPort.TryAdd((port.Protocol, number), $"Service {service.Source.Name}");
            if (isFree)
                AddPort(number);
            else
                reportPortInUse($"{_ownerByPort[(port.Protocol, number)]} has port {number} of the nodes{consequence}");
            return isFree;
        }

        void AddPort(uint number)
        {
            portMappings.Add(RolloutLabels.PortEntry(number, port.Port, port.Protocol));
            var published = new PortConfigDto
            {
                Protocol = port.Protocol, TargetPort = target, PublishedPort = number,
                PublishMode = "ingress", Name = service.SlotPortName, // routes to one StatefulSet pod, or is null
            };
            if (!backend.Ports.Contains(published)) // several Service ports may need the same dynamic port
                backend.Ports.Add(published);
        }
    }
}
