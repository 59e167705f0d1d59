using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Options;

/// <summary>The <see cref="ServiceOptions"/> that apply to a single container of a task.</summary>
/// <remarks>Service labels set them for the main container, <see cref="PodContainer.Options"/> for others.</remarks>
public static class PerContainerOptions
{
    private static readonly ImmutableArray<string> ProbePrefixes =
        [$"{LabelNames.Prefix}ready.", $"{LabelNames.Prefix}live.", $"{LabelNames.Prefix}startup."];

    private static readonly ImmutableArray<string> Labels =
    [
        PodOptions.PreStop.Label, PodOptions.PreStopSleep.Label, ServiceOptions.Pull.Label,
        ContainerOptions.RunAsNonRoot.Label, ContainerOptions.ExpandsVariables.Label, ServiceOptions.Privileged.Label,
        ServiceOptions.Devices.Label, ServiceOptions.AppArmorProfile.Label, ServiceOptions.DockerSocket.Label,
        IsolationOptions.Runtime.Label, .. ResourceOptions.All.Select(option => option.Label),
    ];

    /// <summary>The labels of all per-container options, for messages.</summary>
    public static string List => string.Join(", ", ProbePrefixes.Select(prefix => prefix + "*").Concat(Labels));

    public static bool Contains(string label) => IsProbe(label) || Labels.Contains(label);

    public static bool IsProbe(string label) =>
        ProbePrefixes.Any(prefix => label.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>The service's labels as they apply to an init container or sidecar.</summary>
    public static ImmutableSortedDictionary<string, string> LabelsOf(
        ImmutableSortedDictionary<string, string> serviceLabels, PodContainer podContainer) => serviceLabels
        .RemoveRange(serviceLabels.Keys.Where(label => Contains(label) || ServiceOptions.Primary.HasLabel(label)))
        .SetItems(podContainer.Options);
}
