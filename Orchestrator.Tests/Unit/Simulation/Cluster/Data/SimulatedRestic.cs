using System.Diagnostics;
using Orchestrator.Control.Volumes;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <param name="Volume">as <see cref="DiskVolume.Name"/></param>
internal sealed record SavedSnapshot(int Number, string Host, ResticSnapshot Entry, string Volume, Content Content)
{
    /// <summary>A container wrote while the snapshot was taken.</summary>
    public bool IsTorn { get; init; }

    /// <summary>The task's other volume had matching data: no user had emptied one of the two.</summary>
    public bool HadPartner { get; init; }

    /// <summary>The task's other volume had no copy that the backup could have saved.</summary>
    public bool WasAlone { get; init; }

    public override string ToString() => $"snapshot {Entry.Id} of {Volume} with {Content}";
}

/// <summary>A repository that all hosts reach, and the operations of restic on it.</summary>
internal sealed class SimulatedRestic(DataScenario scenario)
{
    private readonly List<SavedSnapshot> _stored = [];
    private readonly Dictionary<string, SavedSnapshot> _everSaved = new(StringComparer.Ordinal);

    public IReadOnlyList<SavedSnapshot> Stored => _stored;

    /// <summary>Also finds a snapshot that was removed.</summary>
    public SavedSnapshot this[string id] => _everSaved[id];

    public SavedSnapshot FirstOf(string volume) =>
        _everSaved.Values.Where(snapshot => snapshot.Volume == volume).MinBy(snapshot => snapshot.Number)!;

    /// <param name="task">in which a dump or restore command runs</param>
    /// <param name="done">receives null if the connection was lost</param>
    public void Run(NodeConnection node, ResticStreamRequest request, TaskId? task, Action<ResticResult?> done)
    {
        var finish = node.IsOpen ? Begin(node, request, task) : null;
        var loader = request.Operation == ResticOperation.RestoreStream && finish is not null ? task : null;
        if (loader is { } id && scenario.State.Task(id) is { } loading)
        {
            scenario.Stops.LoadBegins(id, node);
            scenario.Workload.DumpIsLoading(loading);
        }
        var isSlow = !scenario.Cluster.IsHealed
            && (loader is not null ? scenario.OneIn(2) : request.Volume is not null && scenario.OneIn(12));
        scenario.Cluster.After(scenario.Seconds(0, isSlow ? 45 : 1), () =>
        {
            if (loader is { } ended)
                scenario.Stops.LoadEnds(ended, node);
            done(node.IsOpen ? finish?.Invoke() : null);
        });
    }

    private static ResticResult Failure(string error) => new() { Error = error };

    /// <returns>the end of the operation</returns>
    private Func<ResticResult> Begin(NodeConnection node, ResticStreamRequest request, TaskId? task) =>
        request.Operation switch
        {
            ResticOperation.List or ResticOperation.Prepare => () => List(request),
            ResticOperation.Precopy => () => new() { Snapshot = "ffffffffffffffff", StartedAt = scenario.Now },
            ResticOperation.BackUpLive or ResticOperation.BackUpStopped => BeginSave(node, request),
            ResticOperation.BackUpStream or ResticOperation.RestoreStream => () => RunCommand(node, request, task),
            ResticOperation.RestoreFiles => () => RestoreFiles(node, request),
            ResticOperation.CopyVolume => () => CopyVolume(node, request),
            ResticOperation.SwitchFolder => () => Failure(node.Storage.Switch(request.Volume!)),
            ResticOperation.Prune => () => Forget(request),
            _ => throw new UnreachableException(),
        };

    private ResticResult List(ResticStreamRequest request) => new()
    {
        Snapshots =
        [
            .. _stored.Where(one => one.Host == request.Host).Select(one => one.Entry)
                .Where(one => one.Id.StartsWith(request.Snapshot, StringComparison.Ordinal)).OrderBy(one => one.Time),
        ],
    };

    private Func<ResticResult> BeginSave(NodeConnection node, ResticStreamRequest request)
    {
        var needsStop = request.Operation == ResticOperation.BackUpStopped;
        if (node.Storage.Find(request.Volume!) is not { } volume)
            return () => Failure("the volume is missing");
        if (needsStop && node.Storage.IsMounted(volume))
            return () => Failure("a container is using the volume");
        var atStart = volume.Content;
        return () => needsStop
            && node.Host.Agent!.Tasks.Any(task => SuspensionStepper.HasResumed(task, request.Volume!.Place?.Copy ?? volume.Entry.Name))
            ? Failure("the node resumed the task")
            : Save(node.Host, request, volume, isTorn: volume.Content != atStart);
    }

    private ResticResult Save(Host host, ResticStreamRequest request, DiskVolume volume, bool isTorn)
    {
        var number = _everSaved.Count + 1;
        var entry = new ResticSnapshot
        {
            Id = $"{number:x8}00000000", Time = host.Clock.GetUtcNow(), Tags = request.Tags,
        };
        var snapshot = _everSaved[entry.Id] = new(number, request.Host, entry, volume.Name, volume.Content)
        {
            IsTorn = isTorn,
            HadPartner = Specs.PartnerOf(volume.Name) is { } partner && ContentOf(partner)?.LastWrite == volume.Content.LastWrite,
            WasAlone = Specs.PartnerOf(volume.Name) is { } other && !scenario.State.CopiesOf(other).Any(),
        };
        _stored.Add(snapshot);
        scenario.Cluster.Trace(() => $"{snapshot} is saved: {string.Join(' ', request.Tags)}");
        return new() { Snapshot = entry.Id, Bytes = 1 };
    }

    private Content? ContentOf(string volume) => PlainSpecs.IsImageVolume(volume)
        ? scenario.ImageVolumes.CurrentContentOf(volume)
        : scenario.Writes.MayBeEmpty(volume) ? null : scenario.Writes.ExpectedIn(volume);

    private ResticResult RunCommand(NodeConnection node, ResticStreamRequest request, TaskId? task)
    {
        if (node.Host.Runtime.Running.FirstOrDefault(one => one.TaskId == task) is not { } container)
            return Failure("the task is not running");
        var volume = node.Storage.VolumesOf(container).Single();
        if (request.Operation == ResticOperation.BackUpStream)
            return Save(node.Host, request, volume, isTorn: false);
        if (!_stored.Contains(this[request.Snapshot]))
            return Failure("no such snapshot");
        scenario.Writes.Import(container, volume, this[request.Snapshot].Content);
        return new();
    }

    private ResticResult RestoreFiles(NodeConnection node, ResticStreamRequest request)
    {
        if (!_stored.Contains(this[request.Snapshot]))
            return Failure("no such snapshot");
        if (node.Storage.Create(request.Volume!) is not { } volume)
            return Failure("another volume has the name");
        if (volume.Content.LastWrite == 0)
            volume.Content = this[request.Snapshot].Content;
        return new();
    }

    private static ResticResult CopyVolume(NodeConnection node, ResticStreamRequest request)
    {
        if (node.Storage.Find(request.Source!) is not { } source || node.Storage.IsMounted(source))
            return Failure("the volume is missing or in use");
        if (node.Storage.Create(request.Volume!) is not { } volume)
            return Failure("another volume has the name");
        volume.Content = source.Content;
        return new();
    }

    private ResticResult Forget(ResticStreamRequest request)
    {
        foreach (var snapshot in request.Forget.Select(id => this[id]))
            if (_stored.Remove(snapshot))
                scenario.Backups.Forgotten(snapshot);
        return new();
    }
}
