using System.Runtime.CompilerServices;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Core.Images;
using Orchestrator.Core.Scheduling;
using Orchestrator.Core.Security;

namespace Orchestrator.Control.Images;

public sealed record ImageCopy(Node Node, PushedImage Image, ImageName Name)
{
    public string Tag => PushedReference.TagOf(Name);

    public ImagePlatform Platform => new(Image.Platform.Architecture, Image.Platform.Os, "");
}

/// <summary>Tracks which nodes have or need pushed images: images uploaded to nodes without a registry. Pure.</summary>
/// <remarks>Each node lists its images in its node description. A version of an image is one digest.</remarks>
public static class ImageCatalog
{
    /// <summary>Caches <see cref="HasCopies"/> by node table: every service write calls it, and it is slow.</summary>
    private static readonly ConditionalWeakTable<object, StrongBox<bool>> HasCopiesCache = [];

    public static IEnumerable<ImageCopy> Copies(StateSnapshot state) =>
        state.Nodes.Values.Where(node => !node.Status.HasLeft).SelectMany(CopiesOn);

    public static IEnumerable<ImageCopy> CopiesOn(Node node)
    {
        foreach (var image in PushedImage.On(node.Description))
            if (PushedReference.TryParse(image.Reference, out var name))
                yield return new ImageCopy(node, image, name);
    }

    /// <summary>The copies of one version, whatever tag they were pushed with.</summary>
    public static IEnumerable<ImageCopy> Of(this IEnumerable<ImageCopy> copies, string image)
    {
        var name = PushedReference.EngineNameOf(image);
        return copies.Where(copy => image.EndsWith(copy.Name.Digest, StringComparison.Ordinal)
            && PushedReference.EngineNameOf(copy.Image.Reference) == name);
    }

    /// <summary>The version with the name's digest, or else the latest push of its tag.</summary>
    public static ImageCopy? Resolve(StateSnapshot state, ImageName name)
    {
        if (name.Digest.Length > 0)
            return Copies(state).Of(name.Text).FirstOrDefault();
        var prefix = PushedReference.TagOf(name) + "@";
        return Latest(
            state, Copies(state).Where(copy => copy.Image.Reference.StartsWith(prefix, StringComparison.Ordinal)));
    }

    /// <summary>The newest validly signed push. A node that missed a push still reports an older version.</summary>
    public static ImageCopy? Latest(StateSnapshot state, IEnumerable<ImageCopy> copies) => copies
        .Where(copy => copy.Image.TaggedAt > 0).OrderByDescending(copy => copy.Image.TaggedAt)
        .FirstOrDefault(copy => TagSignature.IsValid(state.Cluster, copy.Image));

    /// <param name="taggedAt">0 for a version that does not have the tag</param>
    /// <param name="origin">see <see cref="PushedImage.Origin"/></param>
    public static ImageStreamRequest ImportRequest(
        StateSnapshot state, ImageName name, long taggedAt, string origin = "")
    {
        var reference = $"{PushedReference.TagOf(name)}@{name.Digest}";
        return new ImageStreamRequest
        {
            Operation = ImageOperation.Import, Image = reference, TaggedAt = taggedAt,
            Signature = $"{TagSignature.Sign(state.Cluster, reference, taggedAt)} {origin}".TrimEnd(),
        };
    }

    /// <summary>The images of the specs in use or kept for rollback, which include those of all tasks.</summary>
    public static ImmutableArray<string> NeededImages(StateSnapshot state) =>
        [.. new InUse(state).Images().Select(use => use.Image)];

    /// <summary>The latest push of each tag that a service uses. It must be kept even before it is deployed, or the
    /// next deployment would resolve the tag in a registry, where a third party may own the name.</summary>
    public static ImmutableArray<string> AwaitingDeployment(StateSnapshot state)
    {
        var tags = state.Services.Values.SelectMany(service => service.Spec.Template.AllImages())
            .Select(image => PushedReference.TryParse(image, out var name) ? PushedReference.TagOf(name) : null)
            .OfType<string>().ToHashSet(StringComparer.Ordinal);
        if (tags.Count == 0)
            return [];
        var copiesByTag = Copies(state).GroupBy(copy => copy.Tag).Where(copies => tags.Contains(copies.Key));
        return [.. copiesByTag.Select(copies => Latest(state, copies)?.Image.Reference).OfType<string>()];
    }

    /// <summary>The pushed images in the current specs, without those that are kept only for a rollback.</summary>
    public static IEnumerable<(Service Service, string Image)> CurrentUses(StateSnapshot state) =>
        ServicesWithPushedImage(state).Select(state.Service).OfType<Service>()
            .SelectMany(service => service.Spec.Template.AllImages(), (service, image) => (service, image))
            .Where(use => PushedReference.IsPushed(use.image));

    public static IEnumerable<string> CurrentImages(StateSnapshot state) => CurrentUses(state).Select(use => use.Image);

    /// <summary>The current images that no available node has, each with a node to restore it to.</summary>
    /// <returns>empty unless the cluster has a backup policy, whose backup may have the images</returns>
    public static IEnumerable<(NodeId Node, string Image)> NeededRestores(StateSnapshot state)
    {
        if (!state.All(StoredKinds.BackupPolicies).ContainsKey(BackupPolicy.KeyOf("", ""))) // the cluster's own policy
            yield break;
        var copies = Copies(state).Where(copy => !copy.Node.IsDown).ToLookup(copy => copy.Name.Digest);
        foreach (var (service, image) in CurrentUses(state).DistinctBy(use => use.Image))
        {
            if (!PushedReference.TryParse(image, out var name) || copies[name.Digest].Of(image).Any())
                continue;
            var target = state.Nodes.Values.FirstOrDefault(
                node => node.IsSchedulable && SkipReason(node) is null && NodeEligibility.Allows(node, service.Spec));
            if (target is not null)
                yield return (target.Id, image);
        }
    }

    /// <summary>The pushed images that nodes lack for the tasks that they are preparing.</summary>
    public static IEnumerable<(NodeId Node, string Image)> AwaitedByTasks(StateSnapshot state) =>
        ServicesWithPushedImage(state).SelectMany(service => state.TasksOf(service).Values)
            .Where(task => task.Status.State is >= TaskState.Assigned and <= TaskState.Preparing
                && task.IsDesiredToRun() && task.NodeId is not null)
            .SelectMany(
                task => state.SpecOf(task).Template.AllImages(),
                (task, image) => (Node: task.NodeId!.Value, Image: image))
            .Distinct()
            .Where(need => PushedReference.IsPushed(need.Image) && state.Node(need.Node) is { IsReady: true } node
                && SkipReason(node) is null && !CopiesOn(node).Of(need.Image).Any());

    /// <summary>Chooses a second node for each pushed image that a service uses and only one node has.</summary>
    public static IEnumerable<(NodeId Node, string Image)> NeededReplications(StateSnapshot state)
    {
        var needs = CurrentUses(state).Select(use => (use.Service.Spec, use.Image)).ToList();
        if (needs.Count == 0 || state.Nodes.Count < 2)
            yield break;
        // Copies on nodes that are down count too, because such a node will probably come back.
        var copies = Copies(state).ToLookup(copy => copy.Name.Digest);
        foreach (var (spec, image) in needs)
        {
            if (!PushedReference.TryParse(image, out var name)
                || copies[name.Digest].Of(image).DistinctBy(copy => copy.Node.Id).ToList() is not [var only]
                || !only.Node.IsReady)
                continue;
            var target = state.Nodes.Values.FirstOrDefault(node => node.Id != only.Node.Id && node.IsSchedulable
                && SkipReason(node, only.Platform) is null && NodeEligibility.Allows(node, spec)
                && !node.Description.EngineLabels.ContainsKey(LabelNames.DiskPressure));
            if (target is not null)
                yield return (target.Id, image);
        }
    }

    /// <summary>Whether the node has disk pressure or too many pushed images. A node reports each image in an engine
    /// label, so the label count is a cheap first check.</summary>
    public static bool NeedsGarbageCollection(Node node)
    {
        var labels = node.Description.EngineLabels;
        return node.IsReady && SkipReason(node) is null && (labels.ContainsKey(LabelNames.DiskPressure)
            || (labels.Count > PushedImage.CollectAbove && CopiesOn(node).Count() > PushedImage.CollectAbove));
    }

    /// <summary>Whether the node can send a pushed image that it reports. An outdated node can, because it may have the
    /// only copy.</summary>
    public static bool CanSend(Node node) => EngineProblemOf(node) is null;

    /// <returns>why the node cannot serve image requests; null if it can</returns>
    public static string? SkipReason(Node node) =>
        EngineProblemOf(node) ?? (node.IsOutdated ? $"the node {node.OutdatedReason}" : null);

    private static string? EngineProblemOf(Node node) => node switch
    {
        { IsDown: true } => "the node is down",
        { Description.Runtime.Length: 0 } => "the node has not connected yet",
        { Description.RunsContainers: false } => "the node runs tasks as processes",
        { Description.RuntimeError.Length: > 0 } => "the node's engine is unavailable",
        _ => null,
    };

    public static string? SkipReason(Node node, ImagePlatform image)
    {
        var required = new Platform { Os = image.Os, Architecture = image.NodeArchitecture ?? "" };
        var actual = node.Description.Platform;
        if (SkipReason(node) is { } reason)
            return reason;
        if (!Platforms.MatchAny([required], actual))
            return $"the image is for {image.Os}/{image.Architecture}, but the node is "
                + $"{actual.Os}/{Platforms.Normalize(actual.Architecture)}";
        return node.Description.EngineLabels.TryGetValue(LabelNames.DiskFull, out var full)
            ? $"the node's disk is full: {full}"
            : null;
    }

    private static IEnumerable<ServiceId> ServicesWithPushedImage(StateSnapshot state) =>
        FeatureIndex.WithPushedImage(state).Select(revision => revision.ServiceId).Distinct();

    public static bool HasCopies(StateSnapshot state) =>
        HasCopiesCache.GetOrAdd(state.Nodes, static (_, snapshot) => new(Copies(snapshot).Any()), state).Value;
}
