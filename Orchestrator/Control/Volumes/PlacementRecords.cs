using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Records the node on which each slot (replica number) last ran, for data that no volume object tracks, such as bind
/// mounts. Each service has one <see cref="PlacementRecord"/> (a table row), which outlives the service. Pure.
/// </summary>
public static class PlacementRecords
{
    /// <summary>Bounds the size of a row. Higher slots rely on the task history.</summary>
    public const int MaxSlots = 100;

    /// <summary>The table may have this many more rows than there are services.</summary>
    public const int MaxRowsOfRemovedServices = 1000;

    /// <summary>A row's age decides when it is deleted, so a task that stops refreshes a row older than this.</summary>
    private static readonly TimeSpan RefreshAfter = TimeSpan.FromHours(1);

    /// <param name="tasks">the tasks with their new statuses</param>
    public static IEnumerable<Change> AfterStatuses(
        StateSnapshot state, IEnumerable<ServiceTask> tasks, DateTimeOffset now)
    {
        SortedDictionary<string, PlacementRecord>? rows = null;
        foreach (var task in tasks)
        {
            // The row also holds the pin: an affinity to the one node that has the service's relative bind mounts.
            if (!state.Placements.IsEmpty && HostPathPins.StoredFor(state, state.SpecOf(task)) is not null)
                HostPathPins.UpdateFrom(state, task, rows ??= new(StringComparer.Ordinal));
            if (!MayHaveLeftData(state, task))
                continue;
            var spec = state.SpecOf(task);
            rows ??= new(StringComparer.Ordinal);
            var name = HostPathPins.KeyOf(spec);
            rows[name] = WithNodeOf(task, rows.GetValueOrDefault(name) ?? RowOf(state, spec, now));
        }
        return rows is null ? [] : Changes(state, rows.Values, now);
    }

    public static PlacementRecord RowOf(StateSnapshot state, ServiceSpec spec, DateTimeOffset now) =>
        state.Placements.GetValueOrDefault(HostPathPins.KeyOf(spec))
        ?? new PlacementRecord { ServiceName = HostPathPins.KeyOf(spec), Meta = ObjectMeta.New(now) };

    /// <summary>The tasks of a global service (with a PinnedNode) have no slot, and need no record.</summary>
    private static bool MayHaveLeftData(StateSnapshot state, ServiceTask task) =>
        task is { PinnedNode: null, Slot: >= 1 and <= MaxSlots } && VolumeMounts.HasRun(task)
        && state.SpecOf(task).Template.AllMounts().Any(VolumeMounts.MayHoldUntrackedData);

    /// <summary>Records the task's node. A late report from a replaced task does not overwrite the slot.</summary>
    private static PlacementRecord WithNodeOf(ServiceTask task, PlacementRecord row)
    {
        if (row.NodeOf(task.Slot) is not null
            && task is not { Desired: <= TaskState.Complete, Status.State: TaskState.Running or TaskState.Complete })
            return row;
        var nodes = row.Nodes.AddRange(Enumerable.Repeat("", Math.Max(0, task.Slot - row.Nodes.Length)));
        return row with { Nodes = nodes.SetItem(task.Slot - 1, task.NodeId!.Value.Value) };
    }

    /// <summary>Writes the changed rows. Above the limit, deletes the oldest rows of removed services.</summary>
    public static IEnumerable<Change> Changes(
        StateSnapshot state, IReadOnlyCollection<PlacementRecord> rows, DateTimeOffset now)
    {
        state = state.Unscoped;
        var excess = state.Placements.Count - state.Services.Count - MaxRowsOfRemovedServices;
        foreach (var row in rows)
            if (state.Placements.GetValueOrDefault(row.Key) is not { } stored)
            {
                excess++;
                yield return Change.Create(row);
            }
            else if (!HaveSameContent(stored, row) || now - stored.Meta.UpdatedAt > RefreshAfter)
                yield return Change.Update(row with { Meta = row.Meta.Touched(now) });
        if (excess <= 0)
            yield break;
        foreach (var row in state.Placements.Values.ExceptBy(rows.Select(row => row.Key), row => row.Key)
            .Where(row => state.ServiceNamed(row.ServiceName) is null)
            .OrderBy(row => row.Meta.UpdatedAt).Take(excess))
            yield return Change.Delete(row);
    }

    private static bool HaveSameContent(PlacementRecord stored, PlacementRecord row) =>
        stored.Nodes.SequenceEqual(row.Nodes) && (stored.Pin?.IsSameAs(row.Pin) ?? row.Pin is null);
}
