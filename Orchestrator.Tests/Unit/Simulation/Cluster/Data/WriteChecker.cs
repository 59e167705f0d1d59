using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// A volume's name means its current copy: every container finds all acknowledged writes, and their last copy is never
/// deleted. Only a user's reset, removal or restore changes what a name must contain.
/// </summary>
internal sealed class WriteChecker(DataScenario scenario)
{
    private const string Rule = "a volume's name means its current copy";

    /// <summary>By name; without the volumes that may be empty.</summary>
    private readonly Dictionary<string, Content> _expected = new(StringComparer.Ordinal);

    /// <summary>Tasks that are stopping or on a lost node continue on the copy that a user has given up.</summary>
    private readonly HashSet<(TaskId Task, string Name)> _abandoned = [];

    /// <summary>The same, for containers whose task a restored state has placed on another node.</summary>
    private readonly HashSet<(Container Container, string Name)> _orphans = [];

    /// <summary>The versions of rows on which a user's reset or removal was decided.</summary>
    private readonly HashSet<(string Key, ulong Version)> _discarded = [];

    /// <summary>Names that were reset, removed or restored, and not written to since.</summary>
    private readonly HashSet<string> _replaced = new(StringComparer.Ordinal);

    /// <summary>Names whose reset, removal or restore may not hold. The next write decides.</summary>
    private readonly HashSet<string> _undecided = new(StringComparer.Ordinal);

    /// <summary>No client reaches these tasks, so they acknowledge no writes.</summary>
    private readonly HashSet<TaskId> _isolated = [];

    /// <summary>Their node may return between the decision to replace their volume and its commit.</summary>
    private readonly HashSet<TaskId> _evictedWhileDown = [];

    private long _lastNumber;

    public Content NewContent() => new(++_lastNumber, LastWrite: 0);

    public Content? ExpectedIn(string name) => _expected.GetValueOrDefault(name);

    public bool MayBeEmpty(string name) => ExpectedIn(name) is null || _undecided.Contains(name);

    /// <summary>One write to all volumes of the container, like a transaction of a database.</summary>
    public void Write(Container container, DiskVolume[] volumes)
    {
        if (_isolated.Contains(container.TaskId))
            return;
        var number = ++_lastNumber;
        foreach (var volume in volumes)
            if (volume == container.ImageMount?.Volume)
                scenario.ImageVolumes.Write(container, volume, volume.Content with { LastWrite = number });
            else
                Import(container, volume, volume.Content with { LastWrite = number });
    }

    public void Import(Container container, DiskVolume volume, Content content)
    {
        if (!_abandoned.Contains((container.TaskId, volume.Name)) && !_orphans.Contains((container, volume.Name))
            && !_isolated.Contains(container.TaskId))
        {
            RequireCurrent(container.Assignment.TaskName, volume.Name, volume);
            _expected[volume.Name] = content;
            _replaced.Remove(volume.Name);
            _undecided.Remove(volume.Name);
        }
        volume.Content = content;
    }

    /// <param name="mounted">null for a volume that the engine would create</param>
    public void RequireCurrent(string user, string name, DiskVolume? mounted) => SafetyViolation.Unless(
        (mounted?.Content.LastWrite ?? 0) == (ExpectedIn(name)?.LastWrite ?? 0) || _undecided.Contains(name), Rule,
        () => $"{user} mounts {mounted?.ToString() ?? "a new volume"}, but {name} has "
            + (ExpectedIn(name)?.ToString() ?? "been emptied"));

    public void Deleted(DiskVolume volume)
    {
        scenario.Cluster.Trace(() => $"{volume} is deleted");
        scenario.ImageVolumes.Deleted(volume);
        if (ExpectedIn(volume.Name) is not { } expected || _undecided.Contains(volume.Name))
            return;
        var remaining = scenario.Cluster.Hosts.Concat(scenario.Cluster.RetiredHosts).SelectMany(host => host.Storage!.All);
        SafetyViolation.Unless(
            remaining.Any(other => other.Content == expected), "the newest copy is not deleted", () => $"{volume}");
        scenario.Count(Effect.StaleCopyRemoved);
    }

    /// <summary>Records that a user wants these changes to discard a volume's data.</summary>
    public Change[] Discarding(IEnumerable<Change> changes)
    {
        Change[] all = [.. changes];
        _discarded.UnionWith(all.Select(change => (change.Key, change.BaseVersion)));
        return all;
    }

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var (old, task) in StateChanges.Updated(before.Tasks, after.Tasks))
        {
            if (old.NodeId is null && task.NodeId is { } placed)
                PlacedAgain(task.Id, placed);
            if (task.IsIsolated)
                _isolated.Add(task.Id);
            else if (old.IsIsolated)
                _isolated.Remove(task.Id);
            if (old.Eviction is null && task is { Eviction: not null, NodeId: { } node } && after.Node(node) is not { IsDown: false })
                _evictedWhileDown.Add(task.Id);
        }
        foreach (var (old, copy) in StateChanges.Updated(before.Volumes, after.Volumes))
            if (!copy.IsActive && PlainSpecs.IsImageVolume(old.Name) && _discarded.Contains((old.Key, old.Meta.Version)))
                scenario.ImageVolumes.Discarded(old);
        // The removal of a copy on a removed node needs no confirmation.
        foreach (var old in StateChanges.Deleted(before.Volumes, after.Volumes))
            if (old.IsActive && _discarded.Contains((old.Key, old.Meta.Version)))
                Replace(before, old.Name, content: null);
        // A user's removal covers the copies that a restored state lacks, and the tasks that still write to them.
        foreach (var tombstone in StateChanges.Written(before.Volumes, after.Volumes).Where(row => row.IsTombstone))
        {
            _undecided.Add(tombstone.Name);
            var unknown = scenario.Cluster.Hosts.Where(host => host.Id == tombstone.NodeId)
                .SelectMany(host => host.Runtime.Running).Where(container => after.Task(container.TaskId) is null);
            _abandoned.UnionWith(unknown.Select(container => (container.TaskId, tombstone.Name)));
        }
        foreach (var (old, copy) in StateChanges.Updated(before.Volumes, after.Volumes))
        {
            // With the stale copies, a user removes the evidence that outranks a copy which is reported later.
            if (old.IsStale && copy.RemovalId.Length > 0 && _replaced.Contains(copy.Name)
                && after.Nodes.Values.Any(node => node.Description.Volumes is { IsFromBackup: true }))
                _undecided.Add(copy.Name);
            if (old.RemovalId.Length > 0 && copy.IsActive)
                _undecided.Add(copy.Name); // the node has refused the removal
            if (!old.IsActive || copy.IsActive || !_discarded.Contains((old.Key, old.Meta.Version)))
                continue;
            scenario.Count(copy.IsStale ? Effect.VolumeReset : Effect.VolumeRemoved);
            Replace(before, copy.Name, content: null);
        }
    }

    /// <param name="content">null for an empty volume</param>
    /// <param name="loadedOn">the node whose tasks already mount the new copy, because one has loaded a dump</param>
    public void Replace(StateSnapshot before, string name, Content? content, NodeId? loadedOn = null)
    {
        _replaced.Add(name);
        _expected.Remove(name);
        if (content is not null)
            _expected.Add(name, content);
        var placed = scenario.Cluster.Hosts.Where(host => host.Id != loadedOn).SelectMany(host => before
            .TasksOn(host.Id).Values.Select(task => task.Id).Concat(host.Runtime.Containers.Select(one => one.TaskId)));
        _abandoned.UnionWith(placed.Where(task => !IsServing(before.Task(task))).Select(task => (task, name)));

        bool IsServing(ServiceTask? task) => task is { Desired: <= TaskState.Complete, Status.State: TaskState.Running }
            && !before.Node(task.NodeId!.Value)!.IsDown && !_evictedWhileDown.Contains(task.Id);
    }

    public void ManagersReplaced()
    {
        _undecided.UnionWith(_replaced);
        _discarded.Clear();
        var running = scenario.Cluster.Hosts.SelectMany(host => host.Runtime.Running).ToLookup(one => one.TaskId);
        _abandoned.RemoveWhere(entry => !running.Contains(entry.Task));
    }

    /// <summary>A restored state may place a task that already runs. Its new container must have the current data.</summary>
    private void PlacedAgain(TaskId task, NodeId node)
    {
        _orphans.UnionWith(
            from entry in _abandoned
            where entry.Task == task
            from container in scenario.Cluster.Hosts.Where(host => host.Id != node).SelectMany(host => host.Runtime.Running)
            where container.TaskId == task
            select (container, entry.Name));
        _abandoned.RemoveWhere(entry => entry.Task == task);
    }
}
