using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// What tasks write to the volumes of their images is never deleted, and in the end either its replica has it or a
/// problem names it. Only a user gives such data up. A replica starts without it only where no manager could prevent
/// that, or, if it is a cache, after the loss of the data's node.
/// </summary>
internal sealed class ImageVolumeChecker(DataScenario scenario)
{
    private static readonly TimeSpan ClockError = TimeSpan.FromSeconds(5);

    /// <summary>The newest content of each line of writes. A replica has several once a task has started without its data.</summary>
    private readonly List<Data> _owed = [];

    /// <summary>Tasks that are stopping or on a lost node continue to write to these.</summary>
    private readonly HashSet<DiskVolume> _givenUp = [];

    /// <summary>By node: when it was last down.</summary>
    private readonly Dictionary<NodeId, DateTimeOffset> _downAt = [];

    private IEnumerable<DiskVolume> Disks => scenario.Cluster.Hosts.SelectMany(host => host.Storage!.Volumes.Values);

    public bool IsOwed(DiskVolume volume) => _owed.Exists(data => data.Content == volume.Content);

    /// <returns>null unless the volume has a recorded copy with data</returns>
    public Content? CurrentContentOf(string name) => scenario.State.CopiesOf(name).Where(copy => copy.IsActive)
        .Select(DiskOf).FirstOrDefault(volume => volume is not null && IsOwed(volume))?.Content;

    public void Write(Container container, DiskVolume volume, Content content)
    {
        var data = _owed.Find(one => one.Content == volume.Content);
        volume.Content = content;
        if (_givenUp.Contains(volume))
            return;
        if (data is null)
            _owed.Add(data = new(volume.Name, container.Assignment.Slot == 0 ? volume.Node : null));
        data.Content = content;
    }

    public void Started(Host host, Container container, DiskVolume volume)
    {
        var task = container.Assignment;
        var other = host.Runtime.Running.FirstOrDefault(one => one != container && host.Storage!.VolumesOf(one).Contains(volume));
        SafetyViolation.Unless(
            other is null, "an image's volume has one writer", () => $"{task.TaskName} starts beside {other!.TaskId} on {volume}");
        var owed = _owed.FindAll(data => data.Name == volume.Name && (data.OnlyOn ?? host.Id) == host.Id && !IsNamedByProblem(data));
        if (owed.Exists(data => data.Content == volume.Content))
            scenario.Count(Effect.ImageVolumeKept);
        else if (owed.Find(data => !MayStartWithout(container, data)) is { } missed && !_givenUp.Contains(volume))
            throw new SafetyViolation($"a replica starts with its data: {task.TaskName} mounts {volume} instead of {missed}");
    }

    public void Deleted(DiskVolume volume) => SafetyViolation.Unless(
        !IsOwed(volume) || Disks.Any(other => other.Content == volume.Content),
        "written data is deleted only on request", () => $"{volume} of {volume.Name}");

    public void GiveUp(DiskVolume volume)
    {
        scenario.Cluster.Trace(() => $"{volume} is given up");
        _givenUp.Add(volume);
        _owed.RemoveAll(data => data.Content == volume.Content);
    }

    /// <summary>A user has reset or removed the copy.</summary>
    public void Discarded(Volume copy)
    {
        if (DiskOf(copy) is { } volume && (copy.IsActive || IsNamedByProblem(copy)))
            GiveUp(volume);
    }

    public void Restored(StateSnapshot before, SavedSnapshot snapshot)
    {
        foreach (var copy in before.CopiesOf(snapshot.Volume).Where(copy => copy.IsActive))
            Discarded(copy);
        // The restore has warned that a node which a restored state still awaits may have the current copy.
        Disks.Where(volume => volume.Name == snapshot.Volume && volume.Entry.Identity is { IsStale: false }
            && before.Node(volume.Node)?.Description.Volumes is { IsFromBackup: true }).ToList().ForEach(GiveUp);
        if (_owed.TrueForAll(data => data.Content != snapshot.Content))
            _owed.Add(new(snapshot.Volume, null) { Content = snapshot.Content });
        scenario.Count(Effect.ImageVolumeRestored);
    }

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var node in before.Nodes.Values.Where(node => node.IsDown))
            _downAt[node.Id] = scenario.Now;
        foreach (var node in StateChanges.Deleted(before.Nodes, after.Nodes))
            foreach (var volume in scenario.HostOf(node.Id).Storage!.Volumes.Values.Where(IsOwed).ToArray())
                if (!Disks.Any(other => other.Node != node.Id && other.Content == volume.Content && RecordOf(other) is { IsActive: true }))
                    GiveUp(volume);
        foreach (var copy in StateChanges.Written(before.Volumes, after.Volumes).Where(copy => PlainSpecs.IsImageVolume(copy.Name)))
        {
            var old = before.Volumes.GetValueOrDefault(copy.Key);
            // A user's removal covers the copies that a restored state lacks.
            if (copy.IsTombstone)
                Disks.Where(one => one.Name == copy.Name && one.Node == copy.NodeId).ToList().ForEach(GiveUp);
            if (copy.IsActive && old is not { IsActive: true } && DiskOf(copy) is { } volume)
                _givenUp.Remove(volume);
            if (copy.IsActive && old is { IsIncomplete: true, Lock.Table: Table.VolumeMoves })
                scenario.Count(Effect.ImageVolumeMoved);
            SafetyViolation.Unless(
                old is not { IsIncomplete: true } || !copy.IsActive || DiskOf(copy) is null || !new VolumeUsers(after).IsMissing(copy),
                "a report from before a cutover does not count against the new copy", () => $"{DiskOf(copy)} counts as missing");
            if (copy.IsStale && IsNamedByProblem(copy))
                scenario.Count(old is null ? Effect.TwoTasksWrote : Effect.ImageVolumeLeftBehind);
        }
    }

    /// <summary>Describes data that is neither in use nor reported, or a volume that nothing refers to.</summary>
    public string? Missing() =>
        _owed.Where(data => !IsInUse(data) && !IsNamedByProblem(data))
            .Select(data => $"{data} is silently left behind in {string.Join(", ", DisksOf(data))}").FirstOrDefault()
        ?? Disks.Where(volume => VolumeInventory.IsAnonymous(volume.Entry.Name) && RecordOf(volume) is null
                && !scenario.HostOf(volume.Node).Storage!.HasContainer(volume))
            .Select(volume => $"{volume} has neither a record nor a container").FirstOrDefault();

    private bool MayStartWithout(Container container, Data data)
    {
        var (task, disks) = (scenario.State.Task(container.TaskId), DisksOf(data).ToList());
        var wasLost = disks.Exists(volume => scenario.State.Node(volume.Node) is not { IsDown: false }
            || _downAt.GetValueOrDefault(volume.Node) >= task?.Meta.CreatedAt - ClockError);
        // A first write is reported some seconds later, and a restored state lacks the reports since its backup.
        var isUnknown = disks.TrueForAll(volume => RecordOf(volume) is null);
        var isRecalled = task is null || TaskFacts.IsToldToStop(task);
        var service = container.Assignment.ServiceName;
        if (service == PlainSpecs.Cache && wasLost)
            return true;
        if ((!PlainSpecs.IsDatabase(service) || scenario.Cluster.Incarnation > 1) && (isUnknown || isRecalled))
            return true;
        // The named volume keeps the replica on the lost node, until a user restores or resets that volume.
        return wasLost && (isUnknown || isRecalled || !PlainSpecs.HasOnlyImageVolume(service));
    }

    /// <summary>It is the replica's current copy, and no task of the replica runs without it.</summary>
    private bool IsInUse(Data data) => DisksOf(data).Any(volume => RecordOf(volume) is { IsActive: true }
        && scenario.Cluster.Hosts.Where(host => (data.OnlyOn ?? host.Id) == host.Id)
            .SelectMany(host => host.Runtime.Running.SelectMany(host.Storage!.VolumesOf))
            .All(mounted => mounted.Name != data.Name || mounted == volume));

    private bool IsNamedByProblem(Data data) => DisksOf(data).Select(RecordOf).OfType<Volume>().Any(IsNamedByProblem);

    /// <summary>Problems belong to services, so the warning of a removed service's copy counts too.</summary>
    private bool IsNamedByProblem(Volume copy) => copy.IsStale && (scenario.Cluster.IsHealed
        ? VolumeProblems.Of(scenario.State).Any(problem => problem.Subject.EndsWith(copy.Id, StringComparison.Ordinal))
        : copy.Warning.Length > 0);

    private IEnumerable<DiskVolume> DisksOf(Data data) => Disks.Where(volume => volume.Content == data.Content);

    private Volume? RecordOf(DiskVolume volume) =>
        scenario.State.VolumesOn(volume.Node).FirstOrDefault(copy => copy.EngineName == volume.Entry.Name);

    private DiskVolume? DiskOf(Volume copy) =>
        scenario.HostOf(copy.NodeId).Storage!.Volumes.GetValueOrDefault(copy.EngineName);

    /// <param name="onlyOn">the node of a global service's task</param>
    private sealed class Data(string name, NodeId? onlyOn)
    {
        public string Name => name;

        public NodeId? OnlyOn => onlyOn;

        public Content? Content { get; set; }

        public override string ToString() => $"{name} with {Content}";
    }
}
