using System.Runtime.CompilerServices;
using Orchestrator.Control.StoredData;
using Orchestrator.Control.Upgrades;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Control.Volumes.Paths;

/// <summary>Finds the records of host paths. Each is one node's copy of a path, and lists the services that are bound
/// to it, also after their removal. Pure.</summary>
public static class PathCopies
{
    private static readonly ConditionalWeakTable<object, SourceIndex<Volume>> Indexes = [];

    /// <summary>The active ones of the namespaces that the view covers.</summary>
    public static IEnumerable<Volume> All(StateSnapshot state) => state.AllowsNewFields()
        ? state.Volumes.Values.Where(copy => copy is { HostPath: not null, IsActive: true })
        : StoredPins.CopiesIn(state).Where(copy => (state.Scope ?? copy.Namespace) == copy.Namespace);

    /// <summary>The copies of the path, and of those above and below it.</summary>
    public static IEnumerable<Volume> Around(StateSnapshot state, string ns, string path)
    {
        var all = state.AllNamespaces;
        var index = Indexes.GetOrAdd(
            all.AllowsNewFields() ? all.Volumes : all.Placements,
            static (_, view) => new(All(view).Select(copy => (copy.HostPath!.Source, copy))), all);
        return index.Around(path).Where(copy => copy.Namespace == ns);
    }

    /// <summary>The copies of the path itself.</summary>
    public static IEnumerable<Volume> At(StateSnapshot state, string ns, string path) =>
        Around(state, ns, path).Where(copy => copy.HostPath!.Source == path);

    /// <returns>the copy that lists the service, even if its values no longer bind it; null if there is none</returns>
    public static Volume? OwnCopy(StateSnapshot state, ServiceSpec spec, HostMount mount) => spec.Mode.IsGlobal
        ? null
        : Best(Around(state, spec.Namespace, mount.Path).Concat(Around(state, spec.Namespace, mount.Source))
            .Where(copy => copy.Lists(spec.Name)), mount);

    /// <summary>Prefers a copy that a task has used, and then that of the path itself.</summary>
    public static Volume? Best(IEnumerable<Volume> copies, HostMount mount) =>
        copies.MinBy(copy => (!copy.IsCreated, copy.HostPath!.Source != mount.Path));

    /// <summary>The copies that keep a replica on their node, those of writable mounts first.</summary>
    public static List<Volume> Of(StateSnapshot state, ServiceSpec spec, int slot = 1)
    {
        List<Volume> copies = [];
        foreach (var mount in HostMount.AllOf(spec, slot))
            if (OwnCopy(state, spec, mount) is { } copy && !copies.Contains(copy)
                && (state.AllNamespaces.In(spec.Namespace).ServiceNamed(spec.Name) is not { } service
                    || Binds(EffectiveValues.Of(state, service, mount.Mount))))
                copies.Add(copy);
        return copies;
    }

    /// <summary>The services that the copy keeps on its node, because they mount its path.</summary>
    public static IEnumerable<Service> ServicesOf(StateSnapshot state, Volume copy) => copy.ServiceNames()
        .Select(state.AllNamespaces.In(copy.Namespace).ServiceNamed).OfType<Service>()
        .Where(service => SlotsOf(state, service)
            .Any(slot => Of(state, service.Spec, slot).Exists(own => own.Key == copy.Key)));

    /// <summary>The copies whose files a replica can open. That includes those above and below its mounts' paths.
    /// </summary>
    /// <param name="node">null for any</param>
    public static IEnumerable<VolumeMount> MountsOf(StateSnapshot state, ServiceSpec spec, int slot, NodeId? node) =>
        state.Volumes.IsEmpty || !state.AllowsNewFields() ? [] :
        from mount in HostMount.AllOf(spec, slot)
        let copies = Around(state, spec.Namespace, mount.Path).Where(copy => (node ?? copy.NodeId) == copy.NodeId)
            .DistinctBy(copy => copy.Name).ToList()
        from copy in copies
        // A path without a record, such as a system directory, is not concerned with the data below it.
        where MountSources.IsWithin(mount.Path, copy.HostPath!.Source)
            || ((copy.IsManagedPath || !mount.Mount.ReadOnly)
                && copies.Exists(own => own.HostPath!.Source == mount.Path))
        select new VolumeMount(copy.Name, mount.Mount) { IsIndirect = copy.HostPath!.Source != mount.Path };

    public static bool Binds(MountValues values) => values is { Backing: Backing.Host, Scope: not MountScope.Node };

    /// <returns>why the node can neither read nor write the copy of a host path; null if it can</returns>
    public static string? NodeProblem(Node? node) =>
        node?.Description is { } host && UpgradeGate.IsOlder(host.DaemonVersion)
            ? $"node {host.Hostname} runs swarmnet {host.DaemonVersion}, which cannot copy folders: upgrade the node"
            : null;

    public static bool Lists(this Volume copy, string service) => copy.Slots.Contains(SlotOf(service));

    public static IEnumerable<string> ServiceNames(this Volume copy) => copy.Slots.Select(VolumeMounts.ServiceNameOf);

    /// <summary>A copy that no task has used says nothing once its services are gone.</summary>
    public static bool IsInEffect(StateSnapshot state, Volume copy) =>
        copy.IsCreated || copy.Slots.Any(slot => state.AllNamespaces.ServiceOfSlot(copy, slot) is not null);

    /// <summary>A copy that no task has used, or may be using, gives way to the service's constraints.</summary>
    public static bool IsWrongGuess(StateSnapshot state, ServiceSpec spec, Volume copy) => !MayBeUsed(state, copy)
        && state.Node(copy.NodeId) is { } node && !Scheduling.NodeEligibility.Allows(node, spec);

    public static bool MayBeUsed(StateSnapshot state, Volume copy) =>
        copy.IsCreated || TasksOf(state, copy).Any(WriterGate.MayRun);

    /// <summary>The tasks of the copy's services on its node.</summary>
    internal static IEnumerable<ServiceTask> TasksOf(StateSnapshot state, Volume copy) =>
        state.TasksOn(copy.NodeId).Values
            .Where(task => state.SpecOf(task) is var spec && spec.Namespace == copy.Namespace && copy.Lists(spec.Name));

    internal static string SlotOf(string service) => $"{service}.1";

    private static IEnumerable<int> SlotsOf(StateSnapshot state, Service service) =>
        service.Spec.Template.AllMounts().Any(VolumeMounts.IsPerSlot)
            ? Enumerable.Range(1, Math.Max(1, int.CreateSaturating(state.ReplicasOf(service))))
            : [1];

    internal static Volume New(string ns, HostPath path, NodeId node, string hostname, ObjectMeta meta)
    {
        var name = EngineNames.Of(ns, PathNames.OfHostPath(path.Source));
        return new()
        {
            Id = $"{StableHash.Of($"{name}/{node.Value}/{meta.CreatedAt.UtcTicks}"):x16}", Meta = meta, Name = name,
            EngineName = name, NodeId = node, Hostname = hostname, HostPath = path,
            IsPerNode = true, // constraints may keep two users of a path apart
            StoredDataId = node.Value, // until the files move, their node identifies them
        };
    }
}
