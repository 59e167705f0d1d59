using System.Runtime.CompilerServices;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Services;

/// <summary>Compares the task templates of service specs, like Kubernetes' pod-template-hash. Specs are normalized
/// first: clients resubmit a service with <c>{}</c> in place of null, and that must not restart any task.</summary>
/// <remarks>There are three comparisons, from strict to loose. An equal <see cref="Canonical"/> form lets an update
/// reuse a stored revision. <see cref="AreEquivalent"/> decides whether a running task is up to date.
/// <see cref="AreSameVersion"/> also ignores forced restarts, and so identifies an application version.</remarks>
public static class TemplateIdentity
{
    private static readonly ConditionalWeakTable<ServiceSpec, byte[]> Versions = [];

    public static bool AreSameVersion(ServiceSpec first, ServiceSpec other) =>
        ReferenceEquals(first, other) || VersionOf(first).AsSpan().SequenceEqual(VersionOf(other));

    private static byte[] VersionOf(ServiceSpec spec) => Versions.GetValue(spec, static source =>
        Canonical(WithoutPolicies(source with { Template = source.Template with { ForceUpdate = 0 } })));

    /// <returns>the oldest revision with an equal <see cref="Canonical"/> form; null if there is none</returns>
    public static ServiceRevision? Find(StateSnapshot state, ServiceId service, ServiceSpec spec)
    {
        var hasTemplate = Matches(spec);
        return ReusedRevisions.Find(state, service, spec, hasTemplate)
            ?? CurrentIfOnlyDomainsRemoved(state, service, hasTemplate)
            ?? state.RevisionsOf(service).FirstOrDefault(revision => hasTemplate(revision.Spec));
    }

    /// <returns>a test for an equal <see cref="Canonical"/> form, which serializes the given spec only once</returns>
    public static Predicate<ServiceSpec> Matches(ServiceSpec spec)
    {
        var canonical = Canonical(spec);
        return other => Canonical(other).AsSpan().SequenceEqual(canonical);
    }

    /// <summary>Removing the last --domain does not replace the tasks. They stay on the ingress network.</summary>
    private static ServiceRevision? CurrentIfOnlyDomainsRemoved(
        StateSnapshot state, ServiceId id, Predicate<ServiceSpec> isDesired)
    {
        var stored = state.Service(id);
        if (stored is null || stored.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused })
            return null;
        var current = state.Revision(id, stored.TemplateRevision);
        if (current is null || !GatewayOptions.JoinsIngressOnlyForDomain(current.Spec))
            return null;
        var withoutDomains = current.Spec with { Labels = current.Spec.Labels.Remove(GatewayOptions.Domains.Label) };
        return isDesired(withoutDomains) ? current : null;
    }

    /// <summary>Whether the tasks of both specs behave the same. Ignores placement, restart policy and DNS aliases. For
    /// a Kubernetes workload, also ignores routing mesh ports, because they belong to its Services.</summary>
    public static bool AreEquivalent(ServiceSpec first, ServiceSpec other) =>
        Canonical(WithoutPolicies(first)).AsSpan().SequenceEqual(Canonical(WithoutPolicies(other)));

    private static ServiceSpec WithoutPolicies(ServiceSpec spec) => spec with
    {
        Template = spec.Template with
        {
            Placement = null,
            Restart = null,
            Networks = [.. spec.Template.Networks.Select(joined => joined with { Aliases = [] })],
        },
        Endpoint = spec.Endpoint is { } endpoint && WorkloadUpdates.AppliesTo(spec)
            ? endpoint with { Ports = endpoint.Ports.RemoveAll(port => port.Mode == PublishMode.Ingress) }
            : spec.Endpoint,
    };

    public static bool IsTaskLabel(string label) => ServiceOptions.Find(label) is { ReplacesTasks: true };

    /// <summary>The normalized template, endpoint and task labels, as bytes that can be compared.</summary>
    public static byte[] Canonical(ServiceSpec spec) => RecordSerializer.Serialize(new ServiceSpec
    {
        Name = "",
        Labels = TaskLabels(spec),
        Template = Normalize(SpecDefaults.Insert(WithoutPins(spec).Template)),
        Endpoint = SpecDefaults.Insert(spec.Endpoint),
    });

    private static ImmutableSortedDictionary<string, string> TaskLabels(ServiceSpec spec)
    {
        var userLabels = ExclusiveServices.RequestedLabels(spec); // omits a label that no user asked for
        var labels = StringMap.Empty.AddRange(userLabels.Where(label => // disabled options count as absent
            ServiceOptions.Find(label.Key) is { ReplacesTasks: true } option && option.IsActive(label.Value)));
        // The socket mode "cluster" counts as absent, except where an absent label would select another mode.
        foreach (var container in DockerSockets.OverridesOf(spec))
            labels = labels.Add($"{ServiceOptions.DockerSocket.Label}/{container}", "");
        // The domain label matters only if it is why the tasks are on the ingress network. Its value is ignored.
        return GatewayOptions.JoinsIngressOnlyForDomain(spec) ? labels.Add(GatewayOptions.Domains.Label, "") : labels;
    }

    /// <summary>Pinning the version of a secret or config does not change the tasks.</summary>
    private static ServiceSpec WithoutPins(ServiceSpec spec) =>
        ServiceFiles.MapReferences(spec, reference => reference with { IsPinned = false });

    private static TaskTemplate Normalize(TaskTemplate template) => template with
    {
        Container = template.Container with
        {
            Mounts = [.. template.Container.Mounts.Select(mount => mount with { Consistency = "" })],
        },
        Resources = Normalize(template.Resources),
        Pod = template.Pod is { } pod ? pod with { Containers = [.. pod.Containers.Select(Normalize)] } : null,
        Restart = template.Restart! with { Window = template.Restart.Window ?? TimeSpan.Zero },
        LogDriver = template.LogDriver ?? new DriverConfig(),
    };

    private static PodContainer Normalize(PodContainer podContainer) => podContainer with
    {
        Container = podContainer.Container with
        {
            StopGracePeriod = podContainer.Container.StopGracePeriod ?? Defaults.StopGracePeriod,
            Dns = null, // only the main container may have DNS settings, so these are null or empty
        },
        Resources = Normalize(podContainer.Resources),
        Options = StringMap.Empty.AddRange(podContainer.Options.Where(pair =>
            ServiceOptions.Find(pair.Key) is not { ReplacesTasks: true } option || option.IsActive(pair.Value))),
    };

    private static ResourceRequirements Normalize(ResourceRequirements? resources) => new()
    {
        Limits = resources?.Limits ?? new ResourceLimits(),
        Reservations = resources?.Reservations ?? new NodeResources(),
    };
}
