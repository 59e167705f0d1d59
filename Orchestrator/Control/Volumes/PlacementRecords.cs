using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Volumes;

/// <summary>Records the node on which each replica last ran, to locate data that has no record, such as that of a path
/// which each node has. Each service has one <see cref="PlacementRecord"/>, which outlives the service. Pure.</summary>
public static class PlacementRecords
{
    /// <summary>Bounds the size of a record. The node of a higher slot is known only from the task history.</summary>
    public const int MaxSlots = 100;

    /// <summary>The table may have this many more records than there are services.</summary>
    public const int MaxRemovedServiceRecords = 1000;

    /// <summary>Eviction is least recently used first, so even an unchanged record is touched this often.</summary>
    private static readonly TimeSpan RefreshAfter = TimeSpan.FromHours(1);

    public static IEnumerable<Change> AfterStatuses(
        StateSnapshot state, IEnumerable<ServiceTask> tasks, DateTimeOffset now)
    {
        SortedDictionary<string, PlacementRecord>? changed = null; // most statuses change no record
        foreach (var task in tasks)
            if (HasRunWithUntrackedData(state, task))
                RecordNodeOfSlot(state, task, changed ??= new(StringComparer.Ordinal), now);
        return changed is null ? [] : Changes(state, changed.Values, now);
    }

    public static string KeyOf(ServiceSpec spec) => Namespaces.Qualify(spec.Namespace, spec.Name);

    /// <summary>The nodes on which the service's replicas last ran, from slot 1 on.</summary>
    public static IEnumerable<Node> NodesOf(StateSnapshot state, ServiceSpec spec) =>
        (state.Placements.GetValueOrDefault(KeyOf(spec))?.Nodes ?? [])
            .Take(int.CreateSaturating(Math.Max(1, AutoscaleOptions.MaxConcurrency(spec)))).Distinct()
            .Select(id => state.Node(new NodeId(id))).OfType<Node>();

    internal static PlacementRecord RecordOf(StateSnapshot state, string key, DateTimeOffset now) =>
        state.Placements.GetValueOrDefault(key) ?? new() { ServiceName = key, Meta = ObjectMeta.New(now) };

    /// <summary>Excludes the tasks of global services and jobs, which have a fixed node instead of a slot.</summary>
    private static bool HasRunWithUntrackedData(StateSnapshot state, ServiceTask task) =>
        task is { PinnedNode: null, Slot: >= 1 and <= MaxSlots } && VolumeMounts.HasRun(task)
        && state.SpecOf(task).Template.AllMounts().Any(VolumeMounts.MayContainUntrackedData);

    /// <summary>Records the task's node. A late report from a replaced task does not overwrite the slot.</summary>
    private static void RecordNodeOfSlot(
        StateSnapshot state, ServiceTask task, SortedDictionary<string, PlacementRecord> changed, DateTimeOffset now)
    {
        var spec = state.SpecOf(task);
        var record = changed.GetValueOrDefault(KeyOf(spec)) ?? RecordOf(state, KeyOf(spec), now);
        var nodes = record.Nodes.AddRange(Enumerable.Repeat("", Math.Max(0, task.Slot - record.Nodes.Length)));
        var isRunningOrComplete = task.Status.State is TaskState.Running or TaskState.Complete;
        if (record.NodeOf(task.Slot) is null || (task.IsDesiredToRun() && isRunningOrComplete))
            record = record with { Nodes = nodes.SetItem(task.Slot - 1, task.NodeId!.Value.Value) };
        changed[KeyOf(spec)] = record;
    }

    /// <summary>Writes the changed records. Above the limit, deletes the oldest records of removed services.</summary>
    public static IEnumerable<Change> Changes(
        StateSnapshot state, IReadOnlyCollection<PlacementRecord> records, DateTimeOffset now)
    {
        state = state.AllNamespaces;
        var excess = state.Placements.Count - state.Services.Count - MaxRemovedServiceRecords;
        foreach (var record in records)
            if (state.Placements.GetValueOrDefault(record.Key) is not { } stored)
            {
                excess++;
                yield return Change.Create(record);
            }
            else if (!Canonical.Same(stored, record) || now - stored.Meta.UpdatedAt > RefreshAfter)
                yield return Change.Update(record with { Meta = record.Meta.Touched(now) });
        if (excess <= 0)
            yield break;
        foreach (var record in state.Placements.Values.ExceptBy(records.Select(item => item.Key), item => item.Key)
            .Where(record => state.ServiceNamed(record.ServiceName) is null)
            .OrderBy(record => record.Meta.UpdatedAt).Take(excess))
            yield return Change.Delete(record);
    }
}
