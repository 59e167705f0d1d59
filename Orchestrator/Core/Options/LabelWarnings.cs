using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Options;

/// <summary>Warns about unknown or misplaced <c>swarmnet.*</c> labels. They are not rejected, because that would block
/// every update of a stored spec that has one.</summary>
public static class LabelWarnings
{
    // These limits bound the time spent computing edit distances for suggestions.
    private const int MaxWarnings = 20;
    private const int MaxNameLength = 64;

    private static IEnumerable<string> ServiceLabels =>
        ServiceOptions.All.Select(option => option.Label).Append(LabelNames.Semantics);

    private static IEnumerable<string> ClusterLabels =>
    [
        .. LabelNames.OfCluster, ServiceOptions.Strategy.Label, ServiceOptions.VolumeFailover.Label,
        PrometheusLabels.Url,
    ];

    public static IEnumerable<string> Of(ServiceSpec spec)
    {
        if (!HasOptionKeys(spec.Labels) && !spec.Template.AnyContainer(item => HasOptionKeys(item.Labels)))
            return [];
        var serviceWarnings = OptionKeys(spec.Labels).Where(label => !ServiceLabels.Contains(label))
            .Select(label => Warning("service", label, ServiceLabels));
        // Compose files often give the service and its containers the same labels; the option then applies.
        var mainLabels = spec.Template.Container.Labels;
        var containerWarnings = OptionKeys(mainLabels)
            .Where(label => ServiceOptions.Find(label) is not { AllowedOnContainer: true }
                && spec.Labels.GetValueOrDefault(label) != mainLabels[label])
            .Select(label => Warning("container", label, ServiceLabels));
        var podWarnings =
            from item in spec.Template.PodContainers()
            from label in OptionKeys(item.Container.Labels)
            where item.Options.GetValueOrDefault(label) != item.Container.Labels[label]
            select $"container {item.Name}: " + (PerContainerOptions.Contains(label)
                ? $"container label {label} has no effect: set it as an option of the container"
                : Warning("container", label, ServiceLabels));
        return serviceWarnings.Concat(containerWarnings).Concat(podWarnings).Take(MaxWarnings)
            .Select(warning => spec.Name.Length == 0 ? warning : $"{spec.Name}: {warning}");
    }

    public static IEnumerable<string> Of(ClusterSpec spec) => OptionKeys(spec.Labels).Except(ClusterLabels)
        .Select(label => Warning("cluster", label, ClusterLabels)).Take(MaxWarnings);

    private static bool HasOptionKeys(ImmutableSortedDictionary<string, string> labels) =>
        !labels.IsEmpty && OptionKeys(labels).Any();

    private static IEnumerable<string> OptionKeys(ImmutableSortedDictionary<string, string> labels) =>
        labels.Keys.Where(label => label.StartsWith(LabelNames.Prefix, StringComparison.OrdinalIgnoreCase)
            && !LabelNames.Generated.Contains(label));

    private static string Warning(string scope, string label, IEnumerable<string> known)
    {
        var problem = $"{scope} label {label} has no effect";
        if (ServiceLabels.Contains(label))
            return $"{problem}: set it as a service label (--label, or deploy.labels in a Compose file)";
        if (ClusterLabels.Contains(label))
            return $"{problem}: set it as a cluster label";
        if (LabelNames.OfNode.Contains(label))
            return $"{problem}: set it as a node label";
        var suggestion = Nearest(label, known) is { } name ? $". Did you mean {LabelNames.Prefix}{name}?" : "";
        return $"unknown {problem}{suggestion}";
    }

    /// <summary>Compares without the common prefix, which would make all names look similar.</summary>
    private static string? Nearest(string label, IEnumerable<string> known)
    {
        var typed = label[LabelNames.Prefix.Length..];
        if (typed.Length > MaxNameLength)
            return null;
        var names = known.Select(name => name[LabelNames.Prefix.Length..]).ToArray();
        return Suggestions.Nearest(typed, names) is [var nearest, ..]
            ? nearest
            : Array.Find(names, name => name.Split('.', '-').Contains(typed, StringComparer.OrdinalIgnoreCase));
    }
}
