using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Service db runs on node a, which dies after a backup.</summary>
internal sealed class NodeReplaceTests
{
    private const string Replace = "node replace --force a";

    private BackupRig _rig = null!;
    private CommandCluster _shop = null!;
    private string[] _withoutRepository = [];

    private VolumeCluster Cluster => _rig.Cluster;

    private bool IsServing =>
        Cluster.Plane.Running(_rig.Db).Any(task => TaskRouting.IsReady(task) && task.NodeId != new NodeId("a"));

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("Stop")]
    [TestCase("Command")]
    [TestCase("Stop", "Stop")]
    [TestCase("Command", "Live")]
    [TestCase("Stop", "Command")]
    [TestCase("Command", "Command")]
    [Category("Slow")]
    public async Task The_task_serves_only_once_all_its_volumes_are_restored(params string[] kinds)
    {
        await StartAsync(kinds);
        Cluster.Set(NodeState.Down, "a");
        List<string> served = [];
        _rig.Observe = () => served.AddRange(IsServing ? [_rig.Data] : []);

        var outcome = await _shop.RunAsync(Replace);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(outcome.Out, Does.Match("data +0000000. .* ago +restore on c"));
        Assert.That(IsServing);
        Assert.That(served.Append(_rig.Data), Is.All.EqualTo(string.Join(' ', kinds.Select(_ => "saved"))));
        Assert.That(_rig.State.Nodes.Keys, Does.Not.Contain("a"));

        await _shop.SucceedAsync(Replace);
        Assert.That(_rig.Runs.Count(run => run.IsRestore), Is.EqualTo(kinds.Length));
    }

    [Test]
    public async Task The_command_fails_if_no_node_can_take_the_task_of_the_restored_data()
    {
        await StartAsync("Stop");
        Cluster.Set(Availability.Pause, "b", "c");
        Cluster.Set(NodeState.Down, "a");
        await FailAsync(Replace, "the data is restored, but some of its tasks cannot start");
        Assert.That((IsServing, _rig.Runs.Single(run => run.IsRestore).Error), Is.EqualTo((false, "")));
    }

    [TestCase(NodeState.Ready, Replace, "node drain --move-volumes a")]
    [TestCase(NodeState.Unknown, Replace, "not down yet")]
    [TestCase(NodeState.Down, "node replace a", "nothing was changed")]
    [TestCase(NodeState.Down, "node replace -f typo", "not found")]
    public async Task Only_a_confirmed_dead_node_is_replaced(NodeState state, string command, string error)
    {
        await StartAsync("Stop");
        Cluster.Set(state, "a");
        await FailAsync(command, error);
        Assert.That(_rig.State.Nodes.Keys, Does.Contain("a"));
        Assert.That(Cluster.Copies, Is.EqualTo(["data a"]));
    }

    [Test]
    public async Task The_removal_waits_for_the_fence_of_an_exclusive_task([Values] bool returns)
    {
        await LoseExclusiveTaskAsync(hasClosed: false);
        await FailAsync("node replace a", "the removal waits");
        var removal = NodeWrites.RemoveDeadAsync(_shop.Host.Context.Manager!, new NodeId("a"), CancellationToken.None);
        Assert.That(removal.IsCompleted, Is.False);
        Cluster.Plane.ChangeNode("a", node => node with { Status = returns ? new() { State = NodeState.Ready } : node.Status.AsFenced() });
        Assert.That(() => removal.WaitAsync(ApiHost.Patience), returns ? Throws.Exception.Message.Contains("not down") : Throws.Nothing);
        Assert.That(_rig.State.Nodes.ContainsKey("a"), Is.EqualTo(returns));
    }

    [Test]
    public async Task A_node_whose_daemon_has_exited_has_no_fence_and_is_replaced_with_a_warning()
    {
        await LoseExclusiveTaskAsync(hasClosed: true);
        Assert.That(await _shop.SucceedAsync(Replace), Does.Contain("will run twice unless a is powered off"));
    }

    [Test]
    public async Task A_host_that_responds_without_its_daemon_is_refused()
    {
        await StartAsync("Stop");
        Cluster.Set(NodeState.Down, "a");
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with
        {
            ProbeDataPaths = (nodes, _) => Task.FromResult<IReadOnlySet<int>?>(nodes.ToHashSet()),
        };
        await FailAsync(Replace, "may still be writing");
    }

    [Test]
    public async Task A_volume_without_a_backup_keeps_the_other_volumes_of_its_task_until_it_is_reset()
    {
        await StartAsync("Stop", "");
        Cluster.Set(NodeState.Down, "a");
        await FailAsync(Replace, "(?s)also needs volume wal.*no backup.*volume reset wal");
        Assert.That(Cluster.Copies, Is.EqualTo(["data a", "wal a"]));

        await _shop.SucceedAsync("volume reset wal");
        await _shop.SucceedAsync(Replace);
        Assert.That((_rig.Data, IsServing), Is.EqualTo(("saved empty", true)));
    }

    [Test]
    public async Task The_target_is_a_node_that_can_read_the_repository()
    {
        await StartAsync("Stop");
        Cluster.Set(NodeState.Down, "a");
        _withoutRepository = ["b", "c"];
        await FailAsync(Replace, "no backup in /backups.*on the dead host");
        _withoutRepository = ["c"];
        await _shop.SucceedAsync(Replace);
        Assert.That(Cluster.Copies, Is.EqualTo(["data b"]));
    }

    [Test]
    public async Task A_replica_is_left_alone_although_it_has_a_backup()
    {
        await StartAsync("Stop");
        Cluster.Create("etcd", VolumeCluster.Named("log-{{.Task.Slot}}"), replicas: 3);
        var member = _rig.Active.Single(copy => copy.NodeId.Value == "a" && copy.Name != "data").Name;
        _rig.SetPolicy(member, consistency: BackupConsistency.Live);
        _rig.BackUp(member);
        Cluster.Set(NodeState.Down, "a");
        Assert.That(await _shop.SucceedAsync(Replace), Does.Contain($"other members: swarmnet volume reset {member}"));
        Assert.That(Cluster.Copies, Does.Contain($"{member} a"));
    }

    [TestCase("Stop", "backup: swarmnet volume restore data")]
    [TestCase("Command", "volume reset data, and then swarmnet volume restore data")]
    public async Task The_last_member_is_shown_with_its_backup_and_the_way_to_restore_it(string kind, string advice)
    {
        await StartAsync(kind);
        await _shop.SucceedAsync("service update -d --label-add swarmnet.primary.tcp=5432 db");
        Cluster.Set(NodeState.Down, "a");
        var outcome = await _shop.RunAsync(Replace);
        using var all = Assert.EnterMultipleScope();
        Assert.That(outcome.Out, Does.Match("data +0000000. .* ago +leave alone"));
        Assert.That(outcome.Error, Does.Contain("no other member").And.Contain(advice));
    }

    [TestCase("service update -d --label-add swarmnet.primary.tcp=5432 db", "replicated software")]
    [TestCase("service scale -d db=0", "scale it up")]
    public async Task A_dump_is_loaded_only_by_an_ordinary_task(string change, string error)
    {
        await StartAsync("Command");
        await _shop.SucceedAsync(change);
        Cluster.Set(NodeState.Down, "a");
        await FailAsync("volume restore data", error);
    }

    [Test]
    public async Task A_failed_load_returns_to_the_lost_copy_and_can_be_repeated(
        [Values(Replace, "volume restore data")] string command)
    {
        await StartAsync("Command");
        Cluster.Set(NodeState.Down, "a");
        _rig.Fails = request => request.Operation == ResticOperation.RestoreStream;
        await FailAsync(command, "disk full");
        Assert.That((_rig.Data, IsServing), Is.EqualTo(("newer", false)));

        _rig.Fails = _ => false;
        await _shop.SucceedAsync(command);
        Assert.That((_rig.Data, IsServing), Is.EqualTo(("saved", true)));
    }

    [Test]
    public async Task A_load_in_progress_is_joined_and_gets_the_missing_volume_of_its_task()
    {
        await BeginLoadAsync();
        await _shop.SucceedAsync(Replace);
        Assert.That((_rig.Data, IsServing), Is.EqualTo(("saved saved", true)));
        Assert.That(_rig.Runs.Count(run => run.IsRestore), Is.EqualTo(2));
    }

    [Test]
    public async Task A_load_is_undone_by_its_time_limit_and_by_a_recovery([Values] bool isRecovered)
    {
        await BeginLoadAsync();
        if (isRecovered)
            Cluster.Plane.Apply([.. VolumeLocks.AfterRecovery(_rig.State)]);
        else
            Cluster.Plane.Advance(TimeSpan.FromMinutes(15));
        Advance();
        Assert.That(_rig.Runs.Single(run => run.IsRestore).Phase, Is.EqualTo(BackupPhase.Failed));
        Cluster.Set(NodeState.Ready, "a");
        Assert.That((_rig.Data, Cluster.NodesOf(_rig.Db)), Is.EqualTo(("newer newer", "a")));
    }

    [Test]
    public async Task Readers_and_standalone_containers_wait_for_a_load()
    {
        await BeginLoadAsync();
        var reader = Cluster.Create("reader", VolumeCluster.Named("data") with { ReadOnly = true });
        Assert.That(Cluster.ReasonOf(reader), Does.Contain("being restored"));
        Assert.That(CurrentCopies.On(_rig.State, new("c"), "data").Rejection, Does.Contain("being restored"));
    }

    [Test]
    public async Task A_host_port_is_published_only_after_the_load()
    {
        await StartAsync("Command");
        await _shop.SucceedAsync("service update -d --publish-add mode=host,published=5432,target=5432 db");
        Cluster.Set(NodeState.Down, "a");
        List<int> during = [];
        _rig.Observe = () => during.AddRange(Ports());
        await _shop.SucceedAsync("volume restore data");
        Assert.That(during, Is.Not.Empty.And.All.Zero);
        Assert.That(Ports(), Is.EqualTo([1]));

        IEnumerable<int> Ports() => Cluster.Plane.Running(_rig.Db).Where(task => task.NodeId != new NodeId("a"))
            .Select(task => Cluster.AssignmentOf(task).HostPorts.Length);
    }

    /// <summary>The load of data then waits for wal.</summary>
    private async Task BeginLoadAsync()
    {
        await StartAsync("Command", "Live");
        Cluster.Set(NodeState.Down, "a");
        await _shop.SucceedAsync("volume restore -d data");
        Assert.That(_rig.Runs.Single(run => run.IsRestore).Phase, Is.EqualTo(BackupPhase.Starting));
    }

    /// <param name="kinds">the consistency of data, and that of wal; empty for no policy</param>
    private async Task StartAsync(params string[] kinds)
    {
        string[] volumes = kinds.Length == 1 ? ["data"] : ["data", "wal"];
        (_rig, _withoutRepository) = (new BackupRig(volumes), []);
        var password = new Secret { Id = new FileId("restic"), Name = "restic", Data = "password"u8.ToArray() };
        Cluster.Plane.Apply(Change.Create(password));
        _rig.Write("saved");
        foreach (var (volume, kind) in volumes.Zip(kinds).Where(pair => pair.Second.Length > 0))
            _rig.SetPolicy(volume, consistency: Enum.Parse<BackupConsistency>(kind));
        foreach (var policy in _rig.State.All(StoredKinds.BackupPolicies).Values)
        {
            var settings = policy.Settings with { RestoreCommand = policy.Settings.Command.IsEmpty ? [] : ["load"] };
            Cluster.Plane.Apply(Change.Update(policy with { Settings = settings }));
            _rig.BackUp(policy.Volume);
        }
        _rig.Write("newer");
        _shop = await CommandCluster.StartAsync(Cluster);
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with { Streams = new ScriptedNodes(ListAsync) };
        _shop.AfterWrite = Advance;
    }

    private async Task LoseExclusiveTaskAsync(bool hasClosed)
    {
        await StartAsync("Stop");
        Cluster.Plane.AddService("writer", 1, spec => VolumeCluster.Only(spec, "a") with { Labels = spec.Labels.Add(ServiceOptions.Exclusive.Label, "true") });
        Cluster.Run();
        Cluster.Plane.ChangeNode("a", node => NodeChanges.Lost(node, hasClosed, Cluster.Plane.Now)!);
    }

    private Task ListAsync(NodeId node, StreamRequest request, NodeStream stream)
    {
        var saved = _rig.Snapshots.Where(one => one.Host == ((ResticStreamRequest)request).Host);
        var result = _withoutRepository.Contains(node.Value)
            ? new ResticResult { Error = "no repository" }
            : new ResticResult { Snapshots = [.. saved.Select(one => one.Snapshot)] };
        return ScriptedNodes.SendAsync(stream, new ResticReport { Result = result });
    }

    private void Advance()
    {
        for (var round = 0; round < 3; round++)
        {
            _rig.Finish(_rig.Runs[0].Id);
            Cluster.Run(rounds: 12);
        }
    }

    private async Task FailAsync(string command, string error)
    {
        var outcome = await _shop.RunAsync(command);
        Assert.That(outcome.Error, Does.Match(error));
        Assert.That(outcome.ExitCode, Is.Not.Zero);
    }
}
