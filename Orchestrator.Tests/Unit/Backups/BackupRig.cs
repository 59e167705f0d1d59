using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>The backup planners on a <see cref="VolumeCluster"/>, with volumes and repositories in memory.</summary>
internal sealed class BackupRig
{
    /// <summary>The content of a volume whose files were deleted.</summary>
    public const string NoFiles = "nothing";

    private readonly Dictionary<string, string> _data = [];

    /// <summary>Service db runs on node a, and mounts the volumes.</summary>
    public BackupRig(params string[] volumes) =>
        Db = Cluster.CreateOnA("db", VolumeCluster.Named(volumes[0]),
            spec => VolumeCluster.Mounting(spec, [.. volumes.Select(VolumeCluster.Named)]));

    public VolumeCluster Cluster { get; } = new();

    public ServiceId Db { get; }

    public StateSnapshot State => Cluster.State;

    /// <summary>Several clusters may share them.</summary>
    public List<StoredSnapshot> Snapshots { get; init; } = [];

    public Func<ResticStreamRequest, bool> Fails { get; set; } = _ => false;

    public bool HasRepository { get; set; } = true;

    /// <summary>Called when a restore command starts.</summary>
    public Action OnLoad { get; set; } = () => { };

    /// <summary>Called after every transaction of a run.</summary>
    public Action Observe { get; set; } = () => { };

    /// <summary>Of the oldest file of each volume.</summary>
    public DateTimeOffset FilesCreatedAt { get; set; }

    public BackupRun[] Runs => [.. State.All(StoredKinds.BackupRuns).Values];

    public Volume[] Active => [.. State.Volumes.Values.Where(copy => copy.IsActive)];

    /// <summary>The content of the active copies, in the order of their names.</summary>
    public string Data => string.Join(' ', Active.Select(copy => _data.GetValueOrDefault(copy.Id, "empty")));

    private DateTimeOffset Now => Cluster.Plane.Now;

    public string Saved(string volume) => string.Join(' ', Snapshots.Where(one => one.Host == $"default/{volume}").Select(one => one.Data));

    public void ChangeSettings(Func<BackupSettings, BackupSettings> change) => Cluster.Plane.Apply(
        [.. new BackupCatalog(State).Policies.Select(policy => Change.Update(policy with { Settings = change(policy.Settings) }))]);

    /// <summary>The content of a volume's copies, the current one first.</summary>
    public string CopiesOf(string volume) => string.Join(' ', State.Volumes.Values
        .Where(copy => copy.Name == volume && copy.RemovalId.Length == 0).OrderBy(copy => copy.IsStale)
        .Select(copy => _data.GetValueOrDefault(copy.Id, "empty")));

    public void Write(string data) => Array.ForEach(Active, copy => _data[copy.Id] = data);

    public void DeleteFiles(string volume) => _data[Active.Single(copy => copy.Name == volume).Id] = NoFiles;

    public void SetPolicy(string volume, int keepLast = 0, string location = "/backups", BackupConsistency consistency = default) =>
        Cluster.Plane.Apply(Change.Create(new BackupPolicy
        {
            Volume = volume,
            Settings = new()
            {
                Repository = new() { Location = location, PasswordSecret = "restic" }, MaxDowntime = TimeSpan.FromMinutes(30),
                Retention = new() { Last = keepLast }, Consistency = consistency,
                Command = consistency == BackupConsistency.Command ? ["dump"] : [],
            },
        }));

    public void Reset(string volume)
    {
        Cluster.Scale(Db, 0);
        Cluster.Plane.Apply(Change.Update(Active.Single(copy => copy.Name == volume) with { IsStale = true, Slots = [] }));
        Cluster.Scale(Db, 1);
    }

    public void ForgetRuns() => Cluster.Plane.Apply([.. Runs.Select(Change.Delete)]);

    public void Retag(Func<string, string?> change)
    {
        foreach (var (at, one) in Snapshots.Index().ToArray())
            Snapshots[at] = one with { Snapshot = one.Snapshot with { Tags = [.. one.Snapshot.Tags.Select(change).OfType<string>()] } };
    }

    public BackupRun BackUp(string volume, bool accepts = false) => Finish(Queue(volume, run => run with { IsManual = true, AcceptsData = accepts }));

    public BackupRun Restore(string volume, Func<BackupRun, BackupRun>? change = null) => Finish(Queue(volume, run =>
        (change ?? (same => same))(run with { Source = volume, NodeId = new RestoreTargets(State, "", volume).Default()!.Id })));

    /// <summary>The restore of a dump, as the API would plan it.</summary>
    public BackupRun PlanLoad(string volume = "data", Func<BackupRun, BackupRun>? change = null) =>
        new RestorePlanner(State, "", volume, new(false, false, true, null, _ => null!)).Place((change ?? (same => same))(new BackupRun
        {
            Id = Cluster.Plane.Ids.Next(), Meta = ObjectMeta.New(Now), PhaseStartedAt = Now, Volume = volume, Source = volume,
            Settings = new()
            {
                Repository = new() { Location = "/backups", PasswordSecret = "restic" }, Command = ["load"], RestoreCommand = ["load"],
                CommandAccess = [BackupSettings.AnyAccess], MaxDowntime = TimeSpan.FromMinutes(30),
            },
        }));

    /// <summary>Expects that the restore needs a choice, and takes the earlier data.</summary>
    public (string Refusal, BackupRun Run) RestoreEarlier(string volume)
    {
        var (before, refusal) = (Data, Restore(volume).Error);
        Assert.That(refusal, Does.Contain("--snapshot "));
        Assert.That(Data, Is.EqualTo(before));
        return (refusal, Restore(volume, run => run with { Snapshot = refusal.Split("--snapshot ")[^1][..8] }));
    }

    public string Queue(string volume, Func<BackupRun, BackupRun> change)
    {
        var run = change(BackupScheduler.NewRun(new BackupCatalog(State).PolicyOf("", volume)!, volume, Cluster.Plane.Ids.Next(), Now));
        Cluster.Plane.Apply(Change.Create(run));
        return run.Id;
    }

    /// <summary>Advances all runs until none can.</summary>
    public BackupRun Finish(string id)
    {
        for (var steps = 0; Next() is { IsEmpty: false } changes; steps++)
        {
            Assert.That(steps, Is.LessThan(100));
            Assert.That(Cluster.Plane.Propose(new Transaction { Changes = changes, At = Now }).Rejection, Is.Null);
            Observe();
            Cluster.Run(rounds: 5);
        }
        return State.All(StoredKinds.BackupRuns)[id];
    }

    private int NextNumber() => Snapshots.Select(one => Convert.ToInt32(one.Snapshot.Id[..8], 16)).DefaultIfEmpty().Max() + 1;

    private ImmutableArray<Change> Next()
    {
        var changes = BackupPlanner.Decide(State, Now, _ => false);
        if (!changes.IsEmpty || Array.Find(Runs, BackupPlanner.NeedsWorker) is not { } run)
            return changes;
        var plan = new StepPlan(State, run);
        foreach (var call in plan.Calls())
        {
            if (call.MessagesToStore is { } messages)
                Cluster.Plane.Apply([.. Transitions().BeforeCall(messages)]);
            var (isLoad, fails) = (call.Request.Operation == ResticOperation.RestoreStream, Fails(call.Request));
            if (isLoad)
                OnLoad();
            if (isLoad && fails) // a failed command ends the plan with an exception
                return Transitions().AfterStep(new() { Error = "disk full" }, []);
            call.Result = fails ? new() { Error = "disk full" } : Execute(plan, call.Repository.Location, call.Request);
        }
        return Transitions().AfterStep(plan.Result, plan.Listings);

        RunTransitions Transitions() => new(State, State.All(StoredKinds.BackupRuns)[run.Id], Now);
    }

    private ResticResult Execute(StepPlan plan, string location, ResticStreamRequest request)
    {
        var own = Snapshots.FindAll(one => one.Location == location && one.Host == request.Host);
        switch (request.Operation)
        {
            case ResticOperation.Prepare when request.RequiresRepository && !HasRepository:
                return new() { Error = "no repository", IsRepositoryMissing = true };
            case ResticOperation.List or ResticOperation.Prepare:
                return new() { Snapshots = [.. own.Select(one => one.Snapshot).Where(one => one.Id.StartsWith(request.Snapshot, StringComparison.Ordinal))] };
            case ResticOperation.BackUpStopped or ResticOperation.BackUpLive or ResticOperation.BackUpStream:
                var data = _data.GetValueOrDefault(plan.Copy.Id, "empty");
                if (data.Length < request.MinDumpBytes || FilesCreatedAt > request.HadDataAt)
                    return new() { Error = "emptied", IsEmptied = true };
                var snapshot = new ResticSnapshot { Id = $"{NextNumber():x8}".PadRight(64, 'f'), Time = Now, Tags = request.Tags };
                if (_data.GetValueOrDefault(plan.Copy.Id) == NoFiles)
                    snapshot = snapshot with { Tags = snapshot.Tags.Add("empty") };
                Snapshots.Add(new(location, request.Host, snapshot, data));
                return new() { Snapshot = snapshot.Id[..8], Bytes = data == NoFiles ? 0 : data.Length };
            case ResticOperation.Precopy when FilesCreatedAt > request.HadDataAt:
                return new() { Error = "emptied", IsEmptied = true };
            case ResticOperation.RestoreFiles or ResticOperation.RestoreStream:
                Cluster.AddToEngine(plan.Copy.NodeId.Value, plan.Copy.EngineName, plan.Copy.Id);
                _data[plan.Copy.Id] = own.Single(one => one.Snapshot.Id == request.Snapshot).Data;
                return new() { Bytes = _data[plan.Copy.Id].Length };
            case ResticOperation.CopyVolume:
                Cluster.AddToEngine(plan.Copy.NodeId.Value, request.Volume!.EngineName, request.Volume.Id);
                _data[request.Volume.Id] = _data[Active.Single(copy => copy.EngineName == request.Source!.EngineName).Id];
                return new();
            case ResticOperation.Prune:
                Snapshots.RemoveAll(one => own.Contains(one) && request.Forget.Contains(one.Snapshot.Id));
                return new();
            default:
                return new();
        }
    }

    internal sealed record StoredSnapshot(string Location, string Host, ResticSnapshot Snapshot, string Data);
}
