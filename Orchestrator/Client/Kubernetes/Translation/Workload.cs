using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>An object that runs pods, and the service that the steps of the translation build from it.</summary>
internal sealed class Workload
{
    public Workload(KubernetesObject source, string serviceName)
    {
        (Source, ServiceName) = (source, serviceName);
        Spec = source.Kind == "CronJob" ? source.Spec["jobTemplate"]["spec"] : source.Spec;
        var template = source.Kind == "Pod" ? source.Root : Spec["template"];
        Pod = template["spec"];
        PodLabels = template["metadata"]["labels"].Map;
        PodAnnotations = template["metadata"]["annotations"];
        Containers = [.. Pod["initContainers"].Items, .. Pod["containers"].Items];
    }

    public KubernetesObject Source { get; }

    public string ServiceName { get; }

    /// <summary>The workload's spec; for a CronJob, the spec of its job template.</summary>
    public Field Spec { get; }

    public Field Pod { get; }

    /// <summary>Including the init containers.</summary>
    public Field[] Containers { get; }

    public ImmutableSortedDictionary<string, string> PodLabels { get; }

    public Field PodAnnotations { get; }

    public bool UsesHostNetwork => Pod["hostNetwork"].IsTrue;

    public bool IsJob => Source.Kind is "Job" or "CronJob"
        || (Source.Kind == "Pod" && Pod["restartPolicy"].Text is "Never" or "OnFailure");

    /// <summary>The pod's name, as a template.</summary>
    public string PodName => Source.Kind switch
    {
        "Pod" => Source.Name,
        "StatefulSet" => ObjectNames.OfHost(Source.Name, 56) + "-{{.Task.Ordinal}}",
        _ => ObjectNames.OfHost(Source.Name, 37) + "-{{.Task.ID}}", // a host name has at most 63 characters
    };

    public ServiceSpecDto Service { get; } = new() { TaskTemplate = new TaskSpecDto() };

    public OptionSet Options { get; } = new();

    public List<PortConfigDto> Ports { get; } = [];

    public List<string> Constraints { get; } = [];

    public List<string> Affinities { get; } = [];

    public List<string> Spread { get; } = [];

    /// <summary>The names of the PersistentVolumeClaims whose named volume all replicas share.</summary>
    public HashSet<string> SharedClaims { get; } = new(StringComparer.Ordinal);

    /// <summary>Named volumes are local, so they pin the workload's pods to their nodes.</summary>
    public bool HasNamedVolumes { get; set; }

    /// <summary>A new task must not run beside the one that it replaces.</summary>
    public bool NeedsStopFirst { get; set; }

    /// <summary>The number of replicas, for percentages.</summary>
    public long Replicas { get; set; } = 1;

    /// <summary>The minReplicas of its HorizontalPodAutoscaler.</summary>
    public long? MinReplicas { get; set; }

    /// <summary>The name of its autoscaler; null without one that takes effect.</summary>
    public string? Autoscaler { get; set; }

    /// <returns>null if no container has a port of that name</returns>
    public long? FindPort(string text) => FindPort(text, Containers);

    /// <inheritdoc cref="FindPort(string)"/>
    public static long? FindPort(string text, params Field[] containers) => Field.ParseNumber(text) ?? containers
        .SelectMany(container => container["ports"].Items)
        .FirstOrDefault(port => port["name"].Text == text)?["containerPort"].Number;

    public PlannedService ToService(ObjectSet set)
    {
        if (Affinities.Count > 0)
            Options.Set(ServiceOptions.Affinities, OptionSet.JsonArray(Affinities.Distinct()), Pod);
        foreach (var (key, annotation) in Source.Annotations.Entries)
            if (IneffectiveLabels.IsOwn(key))
                Options.Set(key, annotation.Text ?? "", annotation);
        if (Autoscaler is not null)
            Options.Set(ManifestLabels.Autoscaler, Autoscaler, Pod);
        var task = Service.TaskTemplate!;
        task.Networks = [new NetworkAttachmentDto { Target = UsesHostNetwork ? "host" : ObjectSet.Network }];
        task.Placement = new PlacementDto
        {
            Constraints = Constraints.Count > 0 ? [.. Constraints.Distinct()] : null,
            Preferences = Spread.Count > 0
                ? [.. Spread.Select(key => new PlacementPreferenceDto { Spread = new() { SpreadDescriptor = key } })]
                : null,
        };
        Service.Name = ServiceName;
        Service.Labels = set.LabelsOf(Source).SetItems(Options.Labels)
            .SetItem(StackLabels.Image, task.ContainerSpec?.Image ?? "");
        Service.EndpointSpec = new EndpointSpecDto { Ports = Ports.Count > 0 ? Ports : null };
        var planned = new PlannedService(Source.Name, Service, Source.Root.Location);
        if (Autoscaler is not null || MinReplicas is null)
            return planned;
        // The minimum of an autoscaler without a usable metric still applies.
        if (Service.Mode?.Replicated is { Replicas: not null } mode)
            mode.Replicas = (ulong)Replicas;
        return planned with { MinReplicas = (ulong)MinReplicas.Value };
    }
}
