using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <param name="Target">null if <c>targetPort</c> is a name that no selected workload defines</param>
internal sealed record ServicePort(Field Field, string? Name, string Protocol, uint Port, uint? Target);

/// <summary>Translates a Kubernetes Service into swarmnet's equivalent, which the API calls a "service name".</summary>
internal sealed class ServiceTranslation
{
    private const int MaxNameLength = 63;

    public ServiceTranslation(KubernetesObject manifest, ObjectSet set)
    {
        Source = manifest;
        var spec = manifest.Spec;
        if (!ObjectNames.IsValid(manifest.Name, MaxNameLength, "-"))
            manifest.Root["metadata"]["name"].Error($"use at most {MaxNameLength} letters, digits and hyphens");
        var isExternal = spec["type"].Text == "ExternalName";
        var isHeadless = !isExternal && spec["clusterIP"].Text == "None";
        if (isExternal && spec["externalName"].Text is null)
            spec.Error("the field externalName is required");
        if (!isExternal && !isHeadless && spec["clusterIP"].Text is not null)
            spec["clusterIP"].Warn("has no effect: the address comes from the network's subnet");
        if (!isExternal && !isHeadless && spec["ports"].Items.Length == 0)
            spec.Error("at least one port is required");
        Backends = isExternal ? [] : ServiceBackends.Select(spec["selector"], set);
        Ports = isExternal ? [] : [.. spec["ports"].Items.Select(ResolvePort)];
        var translated = TranslateSpec(set, isExternal, isHeadless);
        Planned = new() { Spec = translated, Location = $"{manifest.Root.Location}" };
        if (ServiceNameRules.ProblemOf(translated) is { } problem)
            spec.Error(problem);
    }

    public KubernetesObject Source { get; }

    public Workload[] Backends { get; }

    public ServicePort[] Ports { get; }

    public DesiredServiceNameDto Planned { get; }

    /// <summary>If the Service selects one StatefulSet pod: the name, such as <c>swarmnet.slot=2</c>, that makes a
    /// published port route to only that replica. Otherwise null.</summary>
    public string? SlotPortName => Backends is [var backend] ? SlotTargets.PortNameOf(BackendOf(backend)) : null;

    private ServiceNameSpecDto TranslateSpec(ObjectSet set, bool isExternal, bool isHeadless)
    {
        // An empty port map forwards every port, so a Service with no resolvable target port must get no backends.
        var hasOnlyClosedPorts = Ports.Length > 0 && !isHeadless && Ports.All(port => port.Target is null);
        return new ServiceNameSpecDto
        {
            Name = ObjectNames.OfService(set.Prefixed(Source.Name)),
            DnsName = Source.Name,
            Labels = set.LabelsOf(Source),
            Network = ObjectSet.Network,
            Services = hasOnlyClosedPorts ? [] : [.. Backends.Select(BackendOf)],
            Ports = [.. Ports.Where(port => port.Target is not null || Backends.Length == 0).Select(ToDto)],
            Headless = isHeadless,
            PublishNotReady = Source.Spec["publishNotReadyAddresses"].IsTrue
                || Source.Annotations["service.alpha.kubernetes.io/tolerate-unready-endpoints"].IsTrue,
            BySource = Source.Spec["sessionAffinity"].Text == "ClientIP" && !isHeadless && !isExternal, // by source IP
            ExternalName = isExternal ? Source.Spec["externalName"].Text : null,
        };
    }

    private static ServiceNamePortDto ToDto(ServicePort port) =>
        new() { Name = port.Name, Protocol = port.Protocol, Port = port.Port, TargetPort = port.Target ?? port.Port };

    /// <returns><c>db</c> for all replicas of a service, or <c>db.2</c> for one. Slots count from 1.</returns>
    private string BackendOf(Workload backend) =>
        backend.Source.Kind == "StatefulSet" && ServiceBackends.OrdinalOf(Source.Spec["selector"]) is { } ordinal
            ? SlotTargets.Entry(backend.ServiceName, ordinal + 1)
            : backend.ServiceName;

    private ServicePort ResolvePort(Field port)
    {
        var (number, target) = (PortNumbers.Of(port["port"]), port["targetPort"]);
        var mapped = new ServicePort(port, port["name"].Text, PortNumbers.Protocol(port), number, number);
        if (target.Text is null or "0")
            return mapped;
        if (target.Number is not null)
            return mapped with { Target = PortNumbers.Of(target) };
        var numbers = Backends.Select(backend => backend.FindPort(target.Text)).Distinct().ToArray();
        if (numbers.Length > 1)
            target.Error($"the selected workloads differ in their port {Excerpt.Of(target.Text)}: use one number");
        else if (numbers is [null])
            target.Warn($"no selected container has a port named {Excerpt.Of(target.Text)}, so the port is closed");
        return mapped with { Target = numbers is [{ } only] ? PortNumbers.Checked(only, target) : null };
    }
}
