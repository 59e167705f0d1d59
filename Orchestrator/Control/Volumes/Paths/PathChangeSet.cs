using Orchestrator.Control.StoredData;
using Orchestrator.Control.Upgrades;

namespace Orchestrator.Control.Volumes.Paths;

/// <summary>A unit of work over the records of host paths. A folder's record ends when it lists no
/// service, and a managed copy becomes stale. That deletes no file.</summary>
public sealed class PathChangeSet(StateSnapshot state, DateTimeOffset now)
{
    /// <summary>For each namespace: the records that are kept although no service mounts their path.</summary>
    public const int MaxUnmounted = 1000;

    private readonly SortedDictionary<string, Volume> _changed = new(StringComparer.Ordinal);

    /// <summary>The records that were added or updated.</summary>
    public IEnumerable<Volume> Written => _changed.Values.Where(copy => !copy.Slots.IsEmpty);

    public IEnumerable<Change> Changes => !state.AllowsNewFields()
        ? StoredPins.Write(state, _changed, now)
        : _changed.Values.Where(copy => !HasEnded(copy) || copy.Meta.Version > 0)
            .Select(copy => HasEnded(copy) ? Change.Delete(copy) : VolumeChangeSet.ChangeOf(copy));

    /// <inheritdoc cref="PathCopies.Around"/>
    public IEnumerable<Volume> Around(string ns, string path) => PathCopies.Around(state, ns, path)
        .Where(copy => !_changed.ContainsKey(copy.Key))
        .Concat(Written.Where(copy => copy.Namespace == ns && MountSources.Overlap(copy.HostPath!.Source, path)));

    public IEnumerable<Volume> Around(string ns, HostMount mount) =>
        mount.Path == mount.Source ? Around(ns, mount.Path) : Around(ns, mount.Path).Union(Around(ns, mount.Source));

    /// <summary>Lists the service in the node's copy of the path.</summary>
    /// <param name="isUsed">a task has mounted the copy, or a user has chosen it</param>
    public Volume Bind(string ns, string service, HostPath path, NodeId node, string hostname, bool isUsed)
    {
        var fresh = PathCopies.New(ns, path, node, hostname, ObjectMeta.New(now));
        var copy = Around(ns, path.Source).FirstOrDefault(one => one.Name == fresh.Name && one.NodeId == node)
            ?? _changed.GetValueOrDefault(fresh.Key) ?? state.AllNamespaces.Volumes.GetValueOrDefault(fresh.Key)
            ?? fresh;
        if (copy.IsStale) // the folder lacks what was written since a move or a restore has replaced it
            copy = Switched(copy.WithRewind(DateTimeOffset.FromUnixTimeMilliseconds(copy.Generation), now));
        var merged = path with
        {
            Name = path.Name.Length > 0 ? path.Name : copy.HostPath!.Name,
            IsWritable = path.IsWritable || copy.HostPath!.IsWritable,
        };
        if (copy.Lists(service) && merged == copy.HostPath && (copy.IsCreated || !isUsed))
            return copy;
        return Put(copy with
        {
            HostPath = merged, IsCreated = copy.IsCreated || isUsed,
            Slots = [.. copy.Slots.Union([PathCopies.SlotOf(service)])],
        });
    }

    public Volume Bind(ServiceSpec spec, HostPath path, Node node, bool isUsed) =>
        Bind(spec.Namespace, spec.Name, path, node.Id, node.Description.Hostname, isUsed);

    public void Unbind(Volume copy, string service)
    {
        copy = _changed.GetValueOrDefault(copy.Key, copy);
        copy = copy with { Slots = copy.Slots.Remove(PathCopies.SlotOf(service)) };
        Put(copy is { IsManagedPath: true, IsStale: false, Slots.IsEmpty: true } ? Switched(copy) : copy);
    }

    /// <summary>Binds the service to the other node's copy of the same path instead.</summary>
    /// <param name="hasSameFiles">the node is the same host</param>
    public Volume Rebind(Volume copy, string service, Node node, bool isUsed, bool hasSameFiles = false)
    {
        if (copy.NodeId != node.Id)
            Unbind(copy, service);
        var moved = Bind(copy.Namespace, service, copy.HostPath!, node.Id, node.Description.Hostname, isUsed);
        if (hasSameFiles)
            moved = Put(moved with { StoredDataId = copy.LineageId, Rewinds = copy.Rewinds });
        // The files may have come along, so a change since the first record still counts.
        return moved.Meta.Version > 0 ? moved : Put(moved with { Meta = ObjectMeta.New(copy.Meta.CreatedAt) });
    }

    /// <summary>Another folder has taken the path, so only later changes of its files count.</summary>
    public IEnumerable<Change> Renew(string ns, string path)
    {
        foreach (var copy in PathCopies.At(state, ns, path))
            Put(copy with { Meta = copy.Meta with { CreatedAt = now } });
        return Changes;
    }

    /// <summary>Each release folder of a project leaves records behind. The oldest ones go.</summary>
    public void Prune(string ns)
    {
        var view = state.AllNamespaces.In(ns);
        var copies = PathCopies.All(view)
            .Where(copy => copy is { IsFolder: true, Lock: null } && !_changed.ContainsKey(copy.Key)).ToList();
        if (copies.Count > MaxUnmounted)
            foreach (var copy in copies.Where(IsUnmounted).OrderBy(copy => copy.Meta.UpdatedAt).SkipLast(MaxUnmounted))
                Put(copy with { Slots = [] });

        bool IsUnmounted(Volume copy) => !copy.ServiceNames().Select(view.ServiceNamed).OfType<Service>().Any(service =>
            HostMount.AllOf(service.Spec).Any(mount => mount.Source != mount.Path || mount.Reaches(copy)));
    }

    private static bool HasEnded(Volume copy) => copy is { IsFolder: true, Slots.IsEmpty: true };

    /// <summary>Makes an active copy stale, or a stale one active.</summary>
    private Volume Switched(Volume copy) => (copy with { IsStale = !copy.IsStale })
        .WithGeneration(Math.Max(now.ToUnixTimeMilliseconds(), copy.Generation + 1));

    private Volume Put(Volume copy) => _changed[copy.Key] = copy with { Meta = copy.Meta.Touched(now) };
}
