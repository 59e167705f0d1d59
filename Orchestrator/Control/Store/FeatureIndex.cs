using Orchestrator.Core.Images;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>Indexes services by feature, so that a controller need not scan all services after each change.</summary>
public static class FeatureIndex
{
    /// <summary>The key prefix in the store's secondary index. Each key ends with the indexed object's key.</summary>
    public const string Prefix = "feature/";

    private const string AllowList = Prefix + "allow-list/";
    private const string Autoscaling = Prefix + "autoscaling/";
    private const string Canary = Prefix + "canary/";
    private const string ImageVolume = Prefix + "image-volume/";
    private const string OneOff = Prefix + "one-off/";
    private const string Pushed = Prefix + "pushed-image/";
    private const string SingleWriter = Prefix + "single-writer/";
    private const string Stack = Prefix + "stack/";

    /// <summary>The services with that stack label, in each namespace of the view. Ordered by ID.</summary>
    public static IEnumerable<Service> InStack(StateSnapshot state, string stack) =>
        Find(state, state.Services, PrefixOfStack(stack));

    public static IEnumerable<Service> WithStatedClaim(StateSnapshot state) =>
        Find(state, state.Services, SingleWriter);

    public static IEnumerable<Service> WithAllowList(StateSnapshot state) => Find(state, state.Services, AllowList);

    public static IEnumerable<Service> Autoscaled(StateSnapshot state) => Find(state, state.Services, Autoscaling);

    public static IEnumerable<Service> WithCanary(StateSnapshot state) => Find(state, state.Services, Canary);

    public static IEnumerable<Service> OneOffs(StateSnapshot state) => Find(state, state.Services, OneOff);

    /// <summary>The services that <c>exec --new</c> created from the source service. Anyone can set their label, so
    /// only those in the source's namespace count.</summary>
    public static IEnumerable<Service> OneOffsOf(StateSnapshot state, ServiceId source) => OneOffs(state).Where(
        oneOff => oneOff.Spec.Labels[OneOffLabels.Source] == source.Value
            && oneOff.Namespace == state.Service(source)?.Namespace);

    public static IEnumerable<ServiceRevision> WithPushedImage(StateSnapshot state) =>
        Find(state, state.Revisions, Pushed);

    /// <summary>The active copies whose owner is a replica of a service with the spec's name.</summary>
    /// <param name="slot">null for all replicas</param>
    public static IEnumerable<Volume> ImageVolumesOf(StateSnapshot state, ServiceSpec spec, int? slot = null) =>
        state.Volumes.IsEmpty ? [] : Find(state, state.Volumes, PrefixOfReplica(spec.Namespace, spec.Name, slot));

    public static IEnumerable<Volume> ImageVolumesIn(StateSnapshot state, string ns) =>
        Find(state, state.Volumes, $"{ImageVolume}{ns}/");

    public static string IndexKeyOf(Volume copy, ImageVolumeOwner owner) =>
        PrefixOfReplica(copy.Namespace, owner.Service, owner.Slot) + copy.Key;

    public static IEnumerable<string> IndexKeysOf(Service service)
    {
        if (NetworkPolicyOptions.AllowFrom.IsSet(service.Spec))
            yield return AllowList + service.Key;
        if (AutoscaleOptions.Policy.IsSet(service.Spec))
            yield return Autoscaling + service.Key;
        if (service.Spec.Labels.ContainsKey(OneOffLabels.Source))
            yield return OneOff + service.Key;
        if (service.UpdateStatus is { Canary: > 0 })
            yield return Canary + service.Key;
        if (ServiceOptions.SingleWriter.IsSet(service.Spec))
            yield return SingleWriter + service.Key;
        if (service.Spec.Labels.TryGetValue(StackLabels.Namespace, out var stack))
            yield return PrefixOfStack(stack) + service.Key;
    }

    public static string? IndexKeyOf(ServiceRevision revision) =>
        revision.Spec.Template.AnyContainer(container => PushedReference.IsPushed(container.Image))
            ? Pushed + revision.Key
            : null;

    private static string PrefixOfReplica(string ns, string service, int? slot) =>
        slot is null ? $"{ImageVolume}{ns}/{service}/" : $"{ImageVolume}{ns}/{service}/{slot}/";

    /// <summary>The length delimits the name, because a label may contain any character.</summary>
    private static string PrefixOfStack(string stack) => $"{Stack}{stack.Length}/{stack}/";

    private static IEnumerable<T> Find<T>(StateSnapshot state, SortedMap<T> table, string prefix)
    {
        foreach (var (_, key) in state.IndexEntries.StartingWith(prefix))
            if (table.TryGetValue(key, out var owner)) // a namespace's view omits other namespaces
                yield return owner;
    }
}
