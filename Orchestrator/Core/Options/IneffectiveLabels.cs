using System.Collections.Frozen;
using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;
using LabelMap = System.Collections.Generic.IReadOnlyDictionary<string, string>;

namespace Orchestrator.Core.Options;

/// <summary>Finds unknown and misplaced <c>swarmnet.*</c> labels, and describes each with its correction. A label that
/// is stored with the same value is skipped, so that it blocks no update. Pure.</summary>
public static class IneffectiveLabels
{
    /// <summary>Bounds the time spent computing edit distances for a suggestion.</summary>
    private const int MaxNameLength = 64;

    private static readonly FrozenSet<string> ServiceLabels =
        ServiceOptions.All.Select(option => option.Label).Append(LabelNames.Semantics).ToFrozenSet();

    private static readonly FrozenSet<string>.AlternateLookup<ReadOnlySpan<char>> NamesAfterPrefix = ServiceLabels
        .Select(label => label[LabelNames.Prefix.Length..]).ToFrozenSet().GetAlternateLookup<ReadOnlySpan<char>>();

    private static readonly string[] ClusterLabels =
    [
        .. LabelNames.OfCluster, ServiceOptions.Strategy.Label, ServiceOptions.VolumeFailover.Label,
        PrometheusLabels.Url,
    ];

    /// <summary>swarmnet writes these itself, and tools copy them from one container to another. On other kinds of
    /// objects, such a name is a mistake.</summary>
    private static readonly FrozenSet<string> OfContainers =
    [
        LabelNames.ClusterId, LabelNames.TaskId, LabelNames.PodContainer, LabelNames.Namespace,
        LabelNames.StandaloneId, LabelNames.Placeholder, LabelNames.VolumeNames, LabelNames.PendingNetworks,
        LabelNames.NewMounts, LabelNames.Tty, LabelNames.RestartsWith, HiddenValues.Label,
    ];

    private static readonly FrozenSet<string> OfVolumes =
    [
        LabelNames.VolumeId, UploadNames.PathLabel, StackLabels.AnonymousVolume, StackLabels.IfDeclared,
        ContainerOptions.WorldWritableLabel, ContainerOptions.SingleCopyLabel, LabelNames.TaskVolume,
    ];

    private static readonly FrozenSet<string> OfServices =
        [.. ServiceLabels, LabelNames.Unapplied, LabelNames.Deferred, LabelNames.CreateSources];

    /// <summary>With service options, because Kustomize and Helm give the same labels to all objects.</summary>
    private static readonly string[] OfFiles =
        [FileLabels.AllowEmpty, UploadNames.PathLabel, UploadNames.UmaskLabel, .. ServiceLabels];

    /// <summary>Whether the label is meant for swarmnet, even if its prefix has another case or a typo.</summary>
    public static bool IsOwn(string label) => NameAfterPrefix(label) is not null;

    /// <summary>Allocates nothing for most services, which the problems check repeatedly.</summary>
    public static bool MayExistIn(ServiceSpec spec) => HasCandidate(spec.Labels, OfServices)
        || spec.Template.AnyContainer(static container => HasCandidate(container.Labels, OfContainers)
            || container.Mounts.Any(
                static mount => mount.Volume is { } volume && HasCandidate(volume.Labels, OfVolumes)));

    public static IEnumerable<string> Of(ServiceSpec spec, ServiceSpec? stored = null)
    {
        foreach (var label in Added(spec.Labels, stored?.Labels).NotIn(OfServices))
            yield return Describe("service", label, ServiceLabels);
        // Files often give a service and its containers the same labels; the option then applies.
        var main = spec.Template.Container.Labels;
        foreach (var label in Added(main, stored?.Template.Container.Labels, spec.Labels).NotIn(OfContainers))
            if (ServiceOptions.Find(label) is not { AllowedOnContainer: true })
                yield return DescribeOnContainer(spec, label);
        foreach (var item in spec.Template.PodContainers())
        {
            var (labels, before) = (item.Container.Labels, stored?.Template.PodContainer(item.Name)?.Container.Labels);
            foreach (var label in Added(labels, before, item.Options).NotIn(OfContainers))
                if (PerContainerOptions.Contains(label))
                    yield return $"container {item.Name}: container label {label} has no effect: set it as an option "
                        + "of the container";
                else if (spec.Labels.GetValueOrDefault(label) != labels[label])
                    yield return $"container {item.Name}: {DescribeOnContainer(spec, label)}";
        }
        foreach (var mount in spec.Template.AllMounts())
            foreach (var label in Added(mount.Volume?.Labels, [.. VolumeLabelsOf(stored)]).NotIn(OfVolumes))
                yield return $"mount {mount.Target}: {Describe("volume", label, [])}";
    }

    public static IEnumerable<string> OfCluster(LabelMap labels, LabelMap? stored = null) =>
        Of("cluster", ClusterLabels, labels, stored);

    public static IEnumerable<string> OfNode(LabelMap labels, LabelMap stored) =>
        Of("node", LabelNames.OfNode, labels, stored);

    public static IEnumerable<string> OfNetwork(LabelMap labels) =>
        Of("network", [LabelNames.ClusterId, LabelNames.NetworkId], labels, stored: null);

    /// <param name="kind">secret or config</param>
    public static IEnumerable<string> OfFile(string kind, LabelMap labels, LabelMap? stored = null) =>
        Of(kind, OfFiles, labels, stored);

    private static IEnumerable<string> Of(string scope, IList<string> known, LabelMap labels, LabelMap? stored) =>
        Added(labels, stored).Where(label => !known.Contains(label)).Select(label => Describe(scope, label, known));

    private static IEnumerable<LabelMap?> VolumeLabelsOf(ServiceSpec? spec) =>
        spec is null ? [] : spec.Template.AllMounts().Select(mount => mount.Volume?.Labels);

    /// <summary>The labels for swarmnet that none of the other maps has with the same value.</summary>
    private static IEnumerable<string> Added(LabelMap? labels, params LabelMap?[] others) =>
        from label in labels ?? StringMap.Empty
        where IsOwn(label.Key)
        where !Array.Exists(others, other => other?.GetValueOrDefault(label.Key) == label.Value)
        select label.Key;

    /// <summary>Unlike <c>Except</c>, it does not copy the set.</summary>
    private static IEnumerable<string> NotIn(this IEnumerable<string> labels, FrozenSet<string> known) =>
        labels.Where(label => !known.Contains(label));

    private static bool HasCandidate(ImmutableSortedDictionary<string, string> labels, FrozenSet<string> known)
    {
        if (!labels.IsEmpty)
            foreach (var (label, _) in labels)
                if (!known.Contains(label) && IsOwn(label))
                    return true;
        return false;
    }

    private static string? NameAfterPrefix(string label)
    {
        const string Prefix = LabelNames.Prefix;
        if (label.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase))
            return label[Prefix.Length..];
        // A prefix with one typo counts only before the exact name of an option.
        for (var length = Prefix.Length - 1; length <= Prefix.Length + 1 && length < label.Length; length++)
            if (NamesAfterPrefix.Contains(label.AsSpan(length)) && Suggestions.Distance(label[..length], Prefix) == 1)
                return label[length..];
        return null;
    }

    private static string DescribeOnContainer(ServiceSpec spec, string label) =>
        ServiceLabels.Contains(label) && spec.Labels.ContainsKey(WorkloadLabels.Origin)
            ? $"{label} has no effect on a pod template: move it to the annotations of the workload"
            : Describe("container", label, ServiceLabels);

    private static string Describe(string scope, string label, IEnumerable<string> known)
    {
        var misplaced = $"{scope} label {label} has no effect";
        if (ServiceLabels.Contains(label))
            return $"{misplaced}: set it as a service label (--label, or deploy.labels in a Compose file)";
        if (ClusterLabels.Contains(label))
            return $"{misplaced}: set it as a cluster label";
        if (LabelNames.OfNode.Contains(label))
            return $"{misplaced}: set it as a node label";
        return Nearest(NameAfterPrefix(label)!, known) is { } name
            ? $"unknown {scope} label {label}. Did you mean {LabelNames.Prefix}{name}?"
            : $"unknown {scope} label {label}: remove it, or give it a prefix other than swarmnet";
    }

    /// <summary>Compares without the common prefix, which would make all names look similar.</summary>
    private static string? Nearest(string typed, IEnumerable<string> known)
    {
        if (typed.Length > MaxNameLength)
            return null;
        var names = known.Select(name => name[LabelNames.Prefix.Length..]).Order(StringComparer.Ordinal).ToArray();
        return Suggestions.Nearest(typed, names) is [var nearest, ..]
            ? nearest
            : Array.Find(names, name => name.Split('.').Concat(name.Split('.', '-'))
                .Contains(typed, StringComparer.OrdinalIgnoreCase));
    }
}
