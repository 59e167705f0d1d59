using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Options;

/// <summary>Warns of unknown or misplaced <c>swarmnet.*</c> labels. Errors would make old specs uneditable.</summary>
public static class LabelWarnings
{
    // Both bound the time spent on edit distances.
    private const int MaxWarnings = 20;
    private const int MaxNameLength = 64;

    private static IEnumerable<string> ServiceLabels => ServiceOptions.All.Select(option => option.Label);

    private static IEnumerable<string> ClusterLabels =>
    [
        .. LabelNames.OfCluster, ServiceOptions.Strategy.Label, ServiceOptions.VolumeFailover.Label,
        PrometheusLabels.Url,
    ];

    public static IEnumerable<string> Of(ServiceSpec spec)
    {
        if (!HasCandidates(spec.Labels) && !spec.Template.AnyContainer(one => HasCandidates(one.Labels)))
            return [];
        var serviceWarnings = Candidates(spec.Labels).Where(label => !ServiceLabels.Contains(label))
            .Select(label => Warning("service", label, ServiceLabels));
        // Compose files often give the service and its containers the same labels; the option then applies.
        var container = spec.Template.Container.Labels;
        var containerWarnings = Candidates(container)
            .Where(label => ServiceOptions.Find(label) is not { AllowedOnContainer: true }
                && spec.Labels.GetValueOrDefault(label) != container[label])
            .Select(label => Warning("container", label, ServiceLabels));
        var podWarnings = spec.Template.PodContainers().SelectMany(item => Candidates(item.Container.Labels)
            .Where(label => item.Options.GetValueOrDefault(label) != item.Container.Labels[label])
            .Select(label => $"container {item.Name}: " + (PerContainerOptions.Contains(label)
                ? $"container label {label} has no effect: set it as an option of the container"
                : Warning("container", label, ServiceLabels))));
        return serviceWarnings.Concat(containerWarnings).Concat(podWarnings).Take(MaxWarnings)
            .Select(warning => spec.Name.Length == 0 ? warning : $"{spec.Name}: {warning}");
    }

    public static IEnumerable<string> Of(ClusterSpec spec) => Candidates(spec.Labels).Except(ClusterLabels)
        .Select(label => Warning("cluster", label, ClusterLabels)).Take(MaxWarnings);

    private static bool HasCandidates(ImmutableSortedDictionary<string, string> labels) =>
        !labels.IsEmpty && Candidates(labels).Any();

    private static IEnumerable<string> Candidates(ImmutableSortedDictionary<string, string> labels) =>
        labels.Keys.Where(label => label.StartsWith(LabelNames.Prefix, StringComparison.OrdinalIgnoreCase)
            && !LabelNames.Generated.Contains(label));

    private static string Warning(string scope, string label, IEnumerable<string> known)
    {
        var owner = ServiceLabels.Contains(label) ? "service label (--label, or deploy.labels in a Compose file)"
            : ClusterLabels.Contains(label) ? "cluster label"
            : LabelNames.OfNode.Contains(label) ? "node label"
            : null;
        return owner is not null
            ? $"{scope} label {label} has no effect: set it as a {owner}"
            : $"unknown {scope} label {label} has no effect"
                + (Nearest(label, known) is { } name ? $". Did you mean {LabelNames.Prefix}{name}?" : "");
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
