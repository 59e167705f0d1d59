using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Store;

/// <summary>Builds the next snapshot, updating the tables and all their indexes together.</summary>
/// <param name="changes">an upper bound on the number of changes</param>
internal sealed class StateBuilder(StateSnapshot state, int changes)
{
    /// <summary>By table number; null until the first write. Tasks are in <see cref="_tasks"/> instead.</summary>
    private readonly ITableBuilder?[] _tables = new ITableBuilder?[state.Tables.Length];

    private readonly SortedMapBuilder<string> _names = state.Names.ToBuilder();
    private readonly GroupedMapBuilder<Volume> _volumesByNode = new(state.VolumesByNode);
    private readonly IndexBuilder _indexEntries = new(state.IndexEntries); // unique keys, such as ports, and references
    private readonly ServiceObjectIndex _byService = new(state.ByService, changes); // revisions and tasks
    private readonly TaskTable _tasks = new(state);
    private TaskStatus? _lastStatus;

    /// <summary>The version of the state's format. <see cref="Formats"/> names the first one of each feature.</summary>
    public int Format { get; set; } = state.Format;

    public IStoreObject? Find(Table table, string key)
    {
        if (table == Table.Tasks)
            return _tasks.Find(key);
        return _tables[(int)table] is { } written ? written.Find(key) : StoredKinds.Of(table).Find(state, key);
    }

    /// <summary>Stores the object, unless another one has its name or one of its unique keys, such as a port.</summary>
    /// <param name="old">the stored object; null if it is new</param>
    /// <param name="meta">replaces the object's metadata</param>
    public Rejection? Put(Table table, IStoreObject? old, IStoreObject value, ObjectMeta? meta = null)
    {
        if (old?.UniqueName != value.UniqueName && !TryRename(table, old, value))
            return new Rejection(RefusalKind.NameTaken, $"{table}/{value.UniqueName}");
        if (_indexEntries.Replace(old, value) is { } taken)
            return new Rejection(RefusalKind.Stale, taken); // the caller reads the state again, and retries
        if (value is ServiceTask task)
            return PutTask((ServiceTask?)old, task, meta ?? task.Meta);
        if (meta is not null)
            value = value.WithMeta(meta);
        Writable(table).Put(value);
        if (old is StandaloneContainer oldContainer)
            _tasks.AddToNodeTotals(oldContainer, -1);
        if (value is StandaloneContainer container)
            _tasks.AddToNodeTotals(container, +1);
        else if (value is Volume volume)
            VolumesOnNodeOf(volume)[volume.Key] = volume;
        else if (value is ServiceRevision revision)
        {
            var objects = _byService[revision.ServiceId];
            objects.Revisions = objects.Revisions.With(revision);
        }
        return null;
    }

    /// <summary>Rejects conflicting HTTP routes. Loading skips this check: it must accept all stored state.</summary>
    public Rejection? CheckRoutes(IStoreObject? old, IStoreObject value)
    {
        if (Format < Formats.Gateway || value is not (Service or GatewaySettings))
            return null;
        var stored = (Find(Table.GatewaySettings, GatewaySettings.OnlyKey) as GatewaySettings)?.Placement;
        var gateway = stored ?? GatewayPlacement.Default;
        var conflicts = value switch
        {
            Service service => RouteIndex.NeedsConflictCheck((Service?)old, service, gateway)
                && Routes().ConflictOf(service, gateway) is not null,
            GatewaySettings { Placement: null } when stored is null => false, // the default placement stays
            // The gateway cannot use ports that are already published, unless no service has a domain.
            GatewaySettings { Placement: var next } =>
                Routes().AnyServiceWithDomain() is not null
                && Routes().PublishersOf(next ?? GatewayPlacement.Default).Any(),
            _ => false,
        };
        return conflicts ? new(RefusalKind.Stale, $"the routes of {Change.TableOf(value)}/{value.Key}") : null;

        RouteIndex Routes() => new(_indexEntries.ToImmutable(), Find);
    }

    /// <summary>Loads objects that are ordered parents before children.</summary>
    /// <returns>why they are inconsistent; null on success</returns>
    public Rejection? Load(ImmutableArray<IStoreObject> objects)
    {
        foreach (var value in objects)
        {
            var table = Change.TableOf(value);
            if (Find(table, value.Key) is not null)
                return new Rejection(RefusalKind.Exists, $"{table}/{value.Key}");
            if (Put(table, null, value) is { } rejection)
                return rejection;
        }
        return null;
    }

    /// <summary>Removes the object, unless it is still in use, as a revision, network or secret can be.</summary>
    public Rejection? Delete(Table table, IStoreObject stored)
    {
        if (IsReferenced(stored))
            return new Rejection(RefusalKind.InUse, $"{table}/{stored.Key}");
        RemoveName(table, stored);
        _indexEntries.Remove(stored);
        if (stored is ServiceTask task)
            _tasks.Remove(task, _byService[task.ServiceId]);
        else
            Writable(table).Remove(stored.Key);
        if (stored is StandaloneContainer container)
            _tasks.AddToNodeTotals(container, -1);
        else if (stored is Volume volume)
            VolumesOnNodeOf(volume).Remove(volume.Key);
        else if (stored is ServiceRevision revision)
        {
            var objects = _byService[revision.ServiceId];
            objects.Revisions = objects.Revisions.Without(revision.Number);
        }
        return null;
    }

    public StateSnapshot Build(ulong index) => new()
    {
        Index = index,
        Format = Format,
        Tables = BuildTables(),
        Names = _names.ToImmutable(),
        VolumesByNode = _volumesByNode.ToImmutable(),
        IndexEntries = _indexEntries.ToImmutable(),
        ByService = _byService.ToImmutable(),
        ByNode = _tasks.ByNode,
        Unscheduled = _tasks.Unscheduled,
        DependentTasks = _tasks.DependentTasks,
        TasksWithClaim = _tasks.WithClaim,
        AllocatedByNode = _tasks.Allocated,
        Reservations = _tasks.Reservations, // reserved resources by namespace
    };

    private ImmutableArray<object> BuildTables()
    {
        var tables = state.Tables.AsSpan().ToArray();
        for (var i = 0; i < tables.Length; i++)
            if (_tables[i] is { } written)
                tables[i] = written.ToImmutable();
        tables[(int)Table.Tasks] = _tasks.All;
        return ImmutableCollectionsMarshal.AsImmutableArray(tables);
    }

    private ITableBuilder Writable(Table table) => _tables[(int)table] ??= StoredKinds.Of(table).ToBuilder(state);

    private Node? FindNode(NodeId id) =>
        _tables[(int)Table.Nodes] is { } written ? (Node?)written.Find(id.Value) : state.Node(id);

    private Rejection? PutTask(ServiceTask? old, ServiceTask task, ObjectMeta meta)
    {
        Invariant.Require(old is null || old.ServiceId == task.ServiceId, "a task stays with its service");
        var objects = _byService[task.ServiceId];
        if (objects.Revisions.Find(task.Revision) is not { } revision)
            return new Rejection(
                RefusalKind.Missing, $"{Table.Revisions}/{ServiceRevision.KeyOf(task.ServiceId, task.Revision)}");
        // Reuses the stored ID strings. Otherwise each task would retain the copies from its own log entry.
        var node = task.NodeId is { } id && FindNode(id) is { } known ? known.Id : task.NodeId;
        var stored = task with
        {
            Id = old?.Id ?? task.Id, Meta = meta, ServiceId = revision.ServiceId, NodeId = node,
            Status = Deduplicate(task.Status),
        };
        _tasks.Put(old, stored, objects);
        return null;
    }

    /// <summary>Saves memory by reusing the previous task's status or message if equal. Consecutive tasks usually have
    /// the same message and, until they start, the same status.</summary>
    private TaskStatus Deduplicate(TaskStatus status)
    {
        if (status.Message != _lastStatus?.Message)
            _lastStatus = status;
        else if (status != _lastStatus)
            _lastStatus = status with { Message = _lastStatus.Message };
        return _lastStatus;
    }

    private bool IsReferenced(IStoreObject stored)
    {
        if (stored is ServiceRevision revision
            && _byService[revision.ServiceId].Tasks.Values.Any(task => task.Revision == revision.Number))
            return true;
        var isUsedByDomain = Format >= Formats.Gateway && stored is Secret { IsReplaced: false } secret
            && _indexEntries.HasAny(RouteIndex.OnSecret(secret.Namespace, secret.Name));
        // Each object that refers to this one has an index key with this prefix.
        return isUsedByDomain
            || (IndexKey.DeletionBlockingPrefixOf(stored) is { } prefix && _indexEntries.HasAny(prefix));
    }

    private SortedMapBuilder<Volume> VolumesOnNodeOf(Volume volume) => _volumesByNode.Open(volume.NodeId.Value);

    /// <returns>false if another object has the new name</returns>
    private bool TryRename(Table table, IStoreObject? old, IStoreObject value)
    {
        var name = value.UniqueName is { } unique ? StateSnapshot.NameKey(table, unique) : null;
        if (name is not null && _names.TryGetValue(name, out var owner) && owner != value.Key)
            return false;
        RemoveName(table, old);
        if (name is not null)
            _names[name] = value.Key;
        return true;
    }

    private void RemoveName(Table table, IStoreObject? old)
    {
        if (old?.UniqueName is { } name)
            _names.Remove(StateSnapshot.NameKey(table, name));
    }
}
