using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class VolumeMoveTests
{
    private MovingCluster _moves = null!;

    private VolumeCluster Cluster => _moves.Cluster;

    private static IEnumerable<int> Seeds => Enumerable.Range(1, TestScale.Choose(6, 60, 5000));

    [SetUp]
    public void Begin() => _moves = new();

    [Test]
    public void A_move_stops_the_task_only_after_the_copy_and_keeps_the_source()
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => spec with
        {
            Template = spec.Template with { Restart = new RestartPolicy { Condition = RestartCondition.None } },
        });
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Copying);
        Assert.That(Cluster.NodesOf(db), Is.EqualTo("a"));

        _moves.Run(until: VolumeMovePhase.Finishing);
        Assert.That(Cluster.NodesOf(db), Is.Empty);
        var reader = Cluster.Create("reader", Named("data"));
        Assert.That(Cluster.ReasonOf(reader), Does.StartWith("volume data is being moved to node b"));
        var revision = Cluster.State.RevisionsOf(reader).Last();
        Assert.That(new Explainer(Cluster.State, Cluster.Plane.Now).Explain(revision).Reason, Is.EqualTo(Cluster.ReasonOf(reader)));
        Cluster.Remove(reader);

        _moves.Run();
        Assert.That((Cluster.NodesOf(db), _moves.Move.Phase), Is.EqualTo(("b", VolumeMovePhase.Completed)));
        Assert.That(Cluster.Copies, Is.EqualTo(["data a stale", "data b"]));
        Assert.That(Cluster.Plane.Running(db).Single().Restart!.Failures, Is.Zero);

        _moves.Start("data", "a");
        _moves.Run();
        Assert.That(Cluster.AssignmentOf(Cluster.Plane.Running(db).Single()).Template.Container.Mounts[0].Source, Does.Match("^data-.{8}$"));
    }

    [Test]
    public void Volumes_that_share_tasks_move_together()
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => Mounting(spec, Named("data"), Named("logs")));
        var shipper = Cluster.Create("shipper", Named("logs"), change: spec => Mounting(spec, Named("logs"), Named("spool")));
        Cluster.Scale(shipper, 0);
        _moves.Start("data", "c");
        _moves.Run();
        Cluster.Scale(shipper, 1);
        Assert.That(_moves.Move.Volumes, Is.EqualTo(["data", "logs", "spool"]));
        Assert.That(Cluster.NodesOf(db) + Cluster.NodesOf(shipper), Is.EqualTo("cc"));
    }

    [Test]
    public void A_per_node_copy_needs_its_source_and_a_target_without_a_copy()
    {
        var etcd = Cluster.Create("etcd", Named("data"), replicas: 2);
        var (nodes, free) = (Cluster.NodesOf(etcd), $"{"abc".Except(Cluster.NodesOf(etcd)).Single()}");
        Assert.That(RefusalOf(() => _moves.Start("data", free)), Does.Contain("--from"));
        Assert.That(RefusalOf(() => _moves.Start("data", nodes[1..], nodes[..1])), Does.Contain("of its own"));
        _moves.Start("data", free, nodes[..1]);
        _moves.Run();
        Assert.That(Cluster.NodesOf(etcd), Is.EqualTo(free + nodes[1]));
    }

    [Test]
    public void Impossible_moves_are_refused_with_the_reason()
    {
        var db = Cluster.Create("db", Named("data"), change: spec => Only(spec, "a"));
        Assert.That(RefusalOf(() => _moves.Start("data", "a")), Does.Contain("already on node a"));
        Assert.That(RefusalOf(() => _moves.Start("data", "b")), Does.Contain("node b cannot take task db.1"));
        Cluster.Update(db, spec => Only(spec, null));
        Cluster.Set(NodeState.Down, "b");
        Assert.That(RefusalOf(() => _moves.Start("data", "b")), Does.Contain("node b is down"));
        Cluster.Plane.Apply(Change.Create(new StandaloneContainer { Id = "1", Name = "shell", NodeId = new("a"), Volumes = ["data"] }));
        Assert.That(RefusalOf(() => _moves.Start("data", "c")), Does.Contain("container shell uses volume data"));
        Cluster.Create("agent", Named("data"), change: spec => spec with { Mode = new() { Kind = ModeKind.Global } });
        Assert.That(RefusalOf(() => _moves.Start("data", "c")), Does.Contain("global service agent"));
    }

    [Test]
    public void A_moving_volume_is_not_reset_removed_or_moved_again()
    {
        Cluster.Remove(Cluster.CreateOnA("db", Named("data")));
        _moves.Start("data", "b");
        Assert.That(RefusalOf(() => Cluster.Write("data", writes => writes.Reset())), Does.Contain("being moved"));
        Assert.That(RefusalOf(() => Cluster.Write("data", writes => writes.Remove(null, onlyStale: true))), Does.Contain("being moved"));
        Assert.That(RefusalOf(() => _moves.Start("data", "c")), Does.Contain("being moved"));
    }

    [TestCase(Availability.Active)]
    [TestCase(Availability.Pause)]
    public void A_cancelled_move_restarts_the_task_on_the_source_and_deletes_the_new_copy(Availability source)
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        Cluster.Set(source, "a");
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Finishing);
        Cluster.Plane.Apply([.. MoveRequests.Cancel(Cluster.State, "data", null, Cluster.Plane.Now)]);
        _moves.Run();
        Assert.That((Cluster.NodesOf(db), _moves.Move.Phase), Is.EqualTo(("a", VolumeMovePhase.Cancelled)));
        Assert.That(Cluster.State.VolumesOn(new("b")).Single().RemovalId, Is.Not.Empty);
    }

    [Test]
    public void A_move_waits_for_a_job_instead_of_stopping_it()
    {
        Cluster.CreateOnA("db", Named("data"));
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Copying);
        Cluster.Plane.AddService("report", 1, spec => Mounting(spec, Named("data")) with
        {
            Mode = new() { Kind = ModeKind.ReplicatedJob, TotalCompletions = 1 },
        });
        Cluster.Plane.Settle();
        for (var round = 0; round < 5; round++)
        {
            _moves.CompleteSteps();
            _moves.Decide();
        }
        Assert.That(_moves.Move.Message, Does.Contain("report.1 of a job"));
        _moves.Run();
        Assert.That(_moves.Move.Phase, Is.EqualTo(VolumeMovePhase.Completed));
    }

    [Test]
    public void A_hold_stops_a_global_task_until_its_operation_is_gone()
    {
        var agent = Cluster.Create("agent", Named("data"), change: spec => spec with { Mode = new() { Kind = ModeKind.Global } });
        var (operation, draft) = (new VolumeMove { Id = "operation" }, new VolumeChangeSet(Cluster.State, Cluster.Plane.Now));
        var hold = new VolumeLock { Table = Table.VolumeMoves, Operation = operation.Id, Reason = "held", StopsTasks = true };
        var stop = VolumeLocks.Stop(Cluster.State, draft, [CopyOnA()], hold, StopCause.VolumeCopy, Cluster.Plane.Now);
        Cluster.Plane.Apply([Change.Create(operation), .. draft.Changes, .. stop.Changes]);
        Cluster.Set(NodeState.Unknown, "a");
        Assert.That(VolumeLocks.AreUsersStopped(Cluster.State, CopyOnA()), Is.False);
        Cluster.Set(NodeState.Ready, "a");
        Assert.That(VolumeLocks.AreUsersStopped(Cluster.State, CopyOnA()));
        Assert.That(Cluster.NodesOf(agent), Has.Length.EqualTo(2).And.Not.Contain("a"));
        Cluster.Plane.Apply(Change.Delete(_moves.Move));
        Cluster.Run();
        Assert.That(Cluster.NodesOf(agent), Has.Length.EqualTo(3));

        Volume CopyOnA() => Cluster.State.VolumesOn(new("a")).Single();
    }

    [Test]
    public void A_recovered_cluster_neither_overwrites_nor_deletes_a_copy_that_was_incomplete()
    {
        Cluster.CreateOnA("db", Named("data"));
        _moves.Start("data", "b");
        Cluster.Plane.Apply([.. VolumeLocks.AfterRecovery(Cluster.State)]);
        _moves.Run();
        Assert.That((_moves.Move.Phase, _moves.Move.Attempts), Is.EqualTo((VolumeMovePhase.Failed, 0)));
        Assert.That(Cluster.State.VolumesOn(new("b")).Single().RemovalId, Is.Empty);

        Assert.That(RefusalOf(() => Cluster.Write("data", writes => writes.Remove(null, onlyStale: true))), Does.Contain("no such copy"));
        Cluster.Write("data", writes => writes.Remove(Cluster.State.Nodes["b"], onlyStale: true, "data"));
        Assert.That(Cluster.State.VolumesOn(new("b")).Single().RemovalId, Is.Not.Empty);
    }

    [Test]
    public void The_new_copy_is_kept_if_the_source_may_be_lost(
        [Values("down", "removed", "unreadable", "deleted", "cancelled")] string fault)
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Finishing);
        _moves.CompleteSteps();
        if (fault == "removed")
            Cluster.Plane.Apply(Change.Delete(Cluster.State.Nodes["a"]));
        else if (fault == "unreadable")
            FailTransfer("a");
        else if (fault == "deleted")
            Cluster.Report("a", _ => new());
        else
            Cluster.Plane.SetNodeState("a", NodeState.Down);
        if (fault == "cancelled")
            Cluster.Plane.Apply([.. MoveRequests.Cancel(Cluster.State, "data", null, Cluster.Plane.Now)]);
        _moves.Decide();
        Cluster.Plane.Advance(TimeSpan.FromMinutes(11));
        _moves.Decide();
        Assert.That(_moves.Move.Message, Does.EndWith("copy on node b was kept"));
        Assert.That(Cluster.State.VolumesOn(new("b")).Single().Warning, Does.EndWith("reset --node b --copy data data"));

        if (fault is "unreadable" or "deleted") // the task resumes on its node, and a reset needs it stopped
            Cluster.Scale(db, 0);
        Cluster.Write("data", writes => writes.ResetTo(Cluster.State.Nodes["b"], "data"));
        Cluster.Scale(db, 1);
        Assert.That(Cluster.NodesOf(db), Is.EqualTo("b"));
    }

    [Test]
    public void A_volume_that_only_a_sidecar_mounts_moves_with_its_pod()
    {
        var sidecar = new PodContainer { Name = "log", Kind = PodContainerKind.Sidecar, Container = new() { Image = "app:1", Mounts = [Named("data")] } };
        var web = Cluster.CreateOnA("web", Named("data"), spec => spec with
        {
            Template = Mounting(spec).Template with { Pod = new() { Containers = [sidecar] } },
        });
        var copy = Cluster.State.Volumes.Values.Single();
        Cluster.AddToEngine("a", "data", copy.Id);
        Cluster.AddToEngine("b", "data");
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Finishing);
        Assert.That(Cluster.NodesOf(web), Is.Empty);
        _moves.Run();
        Assert.That((Cluster.NodesOf(web), _moves.Move.Phase), Is.EqualTo(("b", VolumeMovePhase.Completed)));
        var mount = Cluster.AssignmentOf(Cluster.Plane.Running(web).Single()).Template.Pod!.Containers[0].Container.Mounts[0];
        Assert.That(mount.Source, Does.Match("^data-.{8}$"));
    }

    [Test]
    public void After_a_failed_move_the_task_returns_to_a_full_disk_without_any_history(
        [Values(Availability.Active, Availability.Pause)] Availability source)
    {
        var cluster = Cluster.State.Cluster!;
        Cluster.Plane.Apply(Change.Update(cluster with { Spec = cluster.Spec with { TaskHistoryLimit = 0 } }));
        var db = Cluster.CreateOnA("db", Named("data"));
        Cluster.Set(source, "a");
        Cluster.Plane.ChangeNode("a", node => node with
        {
            Description = node.Description with { EngineLabels = StringMap.Empty.Add(LabelNames.DiskFull, "full") },
        });
        _moves.Start("data", "b");
        _moves.Run(until: VolumeMovePhase.Finishing);
        FailTransfer("b");
        _moves.Run();
        Assert.That(Cluster.NodesOf(db), Is.EqualTo("a"));
        Assert.That(Cluster.State.TasksOf(db).Values.Select(task => task.Desired), Is.EqualTo([TaskState.Running]));
        Assert.That(Cluster.State.VolumesOn(new("b")).Single().RemovalId, Is.Not.Empty);
    }

    [Test]
    public void Slots_that_were_scaled_away_need_no_room_on_the_target()
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        Cluster.Scale(db, 2);
        Cluster.Scale(db, 1);
        Cluster.Update(db, spec => spec with { Template = spec.Template with { Placement = new() { MaxReplicasPerNode = 1 } } });
        Assert.That(Cluster.State.Volumes.Values.Single().Slots, Has.Length.EqualTo(2));
        _moves.Start("data", "b");
        _moves.Run();
        Assert.That(Cluster.NodesOf(db), Is.EqualTo("b"));
    }

    [Test]
    public void A_drain_moves_replicas_with_the_copy_that_they_share()
    {
        var web = Cluster.Create("web", Named("data"), replicas: 3, spec => spec with { HasSafeDefaults = true });
        var home = Cluster.NodesOf(web)[..1];
        _moves.Drain(home);
        _moves.Run();
        Assert.That(Cluster.NodesOf(web), Does.Match(@"^(.)\1\1$").And.Not.Contain(home));
        Assert.That(Cluster.Copies, Is.EquivalentTo([$"data {home} stale", $"data {Cluster.NodesOf(web)[0]}"]));
    }

    [Test]
    public void A_new_drain_with_the_same_request_tries_again()
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        _moves.Drain("a");
        _moves.Run(until: VolumeMovePhase.Copying);
        Cluster.Set(Availability.Active, "a");
        _moves.Run();
        _moves.Drain("a");
        _moves.Run();
        Assert.That(Cluster.NodesOf(db), Does.Match("^[bc]$"));
    }

    [TestCase(1, true)]
    [TestCase(2, false)]
    public void A_drain_tries_each_target_once(int failures, bool hasMoved)
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        _moves.Drain("a");
        for (var failure = 0; failure < failures; failure++)
        {
            _moves.Run(until: VolumeMovePhase.Copying);
            FailTransfer(_moves.Move.TargetName);
        }
        _moves.Run();
        var drain = VolumeMoveMapper.DrainOf(Cluster.State, Cluster.State.Nodes["a"]);
        Assert.That(drain.Moves.Select(move => move.To), Is.Unique.And.Contain("b").And.Contain("c"));
        Assert.That(drain.Remaining, Is.Empty);
        Assert.That((Cluster.NodesOf(db) != "a", MoveWatcher.HaveAllMoved(drain.Moves)), Is.EqualTo((hasMoved, hasMoved)));
    }

    [TestCase("a", NodeState.Down)]
    [TestCase("bc", NodeState.Unknown)]
    public void A_drain_waits_a_limited_time_for_its_nodes(string nodes, NodeState state)
    {
        Cluster.CreateOnA("db", Named("data"));
        foreach (var node in nodes)
            Cluster.Plane.SetNodeState($"{node}", state);
        _moves.Drain("a");
        _moves.Decide();
        Assert.That(MoveRecords.AllIn(Cluster.State), Is.Empty);
        Cluster.Plane.Advance(TimeSpan.FromMinutes(11));
        _moves.Decide();
        Assert.That(_moves.Move.Phase, Is.EqualTo(VolumeMovePhase.Failed));
    }

    [Test]
    public void A_pruned_volume_fails_a_drain_only_if_a_service_needs_it([Values] bool isNeeded)
    {
        var db = Cluster.CreateOnA("db", Named("data"), spec => Mounting(spec, Named("data"), Named("wal")));
        if (isNeeded)
            Cluster.Scale(db, 0);
        else
            Cluster.Remove(db);
        Cluster.Report("a", inventory => inventory with { Volumes = inventory.Volumes.RemoveAll(found => found.Name == "wal") });
        _moves.Drain("a");
        _moves.Run();
        Assert.That(MoveRecords.AllIn(Cluster.State).Select(move => move.Phase),
            Is.EqualTo([isNeeded ? VolumeMovePhase.Failed : VolumeMovePhase.Completed]));
    }

    [Test]
    public void A_drain_moves_what_it_can_and_keeps_the_other_tasks_running()
    {
        var db = Cluster.CreateOnA("db", Named("data"));
        var pinned = Cluster.Create("pinned", Named("fixed"), change: spec => Only(spec, "a"));
        var first = Cluster.Plane.Running(db).Single().Id;
        _moves.Drain("a");
        Cluster.Run();
        Assert.That(Cluster.Plane.Running(db).Single().Id, Is.EqualTo(first), "beyond the drain's deadline");

        _moves.Run(until: VolumeMovePhase.Finishing);
        _moves.Transfers.Clear();
        _moves.Decide();
        Cluster.Run();
        Assert.That(Cluster.NodesOf(db), Is.EqualTo("a"), "after an interruption");

        _moves.Run();
        var drain = VolumeMoveMapper.DrainOf(Cluster.State, Cluster.State.Nodes["a"]);
        Assert.That(Cluster.NodesOf(db) + Cluster.NodesOf(pinned), Does.Match("^[bc]a$"));
        Assert.That(drain.Moves.Select(move => move.Phase), Is.EqualTo(["completed", "failed"]));
        Assert.That(drain.Moves[1].Message, Does.Contain("cannot take task pinned.1"));
        Assert.That(drain.Remaining, Is.Empty);

        _moves.Drain("a", "false");
        Cluster.Run();
        Assert.That(Cluster.NodesOf(pinned), Is.Empty);
    }

    [Test]
    public void The_volumes_of_a_removed_service_move_together()
    {
        Cluster.Remove(Cluster.CreateOnA("db", Named("data"), spec => Mounting(spec, Named("data"), Named("wal"))));
        _moves.Start("data", "b");
        _moves.Run();
        Assert.That(Cluster.Copies, Is.EqualTo(["data a stale", "data b", "wal a stale", "wal b"]));
    }

    [Test]
    public void A_drain_respects_max_unavailable()
    {
        var etcd = Cluster.Create("etcd", Named("data-{{.Task.Slot}}"), replicas: 3,
            change: spec => spec with { Labels = spec.Labels.Add("swarmnet.max-unavailable", "1") });
        Cluster.Set(NodeState.Down, "c");
        _moves.Drain("a");
        _moves.Run();
        Assert.That(_moves.Move.Message, Does.Contain("--max-unavailable"));
        Assert.That(Cluster.NodesOf(etcd), Does.Contain("a"));
        Cluster.Set(NodeState.Ready, "c");
        _moves.Run();
        Assert.That(Cluster.NodesOf(etcd), Has.Length.EqualTo(3).And.Not.Contain("a"));
    }

    /// <summary>A task keeps writing until its node has reported its end or suspension. A pass copies what is there at its start.</summary>
    [TestCaseSource(nameof(Seeds))]
    public void Under_random_faults_there_is_one_writer_and_it_has_every_acknowledged_record(int seed)
    {
        var (random, plane) = (new Random(seed), Cluster.Plane);
        var db = Cluster.CreateOnA("db", Named("data"));
        var (records, inFlight, acknowledged) = (new Dictionary<string, int>(), new Dictionary<string, int>(), 0);
        for (var step = 0; step < 500; step++)
        {
            var node = $"{"abc"[random.Next(3)]}";
            switch (random.Next(100))
            {
                case < 25:
                    Decide(random.Next(8) > 0, random.Next(2) == 0);
                    break;
                case < 50:
                    CompleteSteps();
                    break;
                case < 62:
                    plane.Settle();
                    break;
                case < 77:
                    Cluster.Run(rounds: 1);
                    break;
                case < 79:
                    _moves.Transfers.Clear();
                    plane.ChangeLeader();
                    break;
                case < 81:
                    foreach (var (id, transfer) in _moves.Transfers.ToArray())
                        _moves.Transfers[id] = transfer with { Error = "fault", IsFatal = random.Next(3) == 0 };
                    break;
                case < 83:
                    plane.SetNodeState(node, random.Next(2) == 0 ? NodeState.Down : NodeState.Unknown);
                    break;
                case < 94:
                    plane.SetNodeState(node, NodeState.Ready);
                    break;
                default:
                    TryStart(node);
                    break;
            }
            Write();
        }
        Cluster.Set(NodeState.Ready, "a", "b", "c");
        for (var round = 0; round < 40; round++)
        {
            Decide(true, true);
            CompleteSteps();
            Cluster.Run(rounds: 1);
            Write();
        }
        Assert.That(Cluster.NodesOf(db), Has.Length.EqualTo(1));
        Assert.That(Cluster.State.Volumes.Values.Where(copy => copy.Lock is not null || copy is { IsIncomplete: true, RemovalId: "", Warning: "" }), Is.Empty);

        void Decide(bool isConfirmed, bool isApplied)
        {
            var before = new Dictionary<string, TransferStatus>(_moves.Transfers);
            _moves.Decide(isConfirmed, isApplied);
            foreach (var (id, transfer) in _moves.Transfers)
                if (transfer.Passes > before.GetValueOrDefault(id)?.Passes)
                    inFlight[id] = records.GetValueOrDefault(CopiesOf(id, move => move.Source).Single().Id);
        }

        void CompleteSteps()
        {
            foreach (var (id, _) in _moves.Transfers.Where(pair => pair.Value is { IsBusy: true, Passes: > 0, Error: null }))
                foreach (var copy in CopiesOf(id, move => move.Target))
                    records[copy.Id] = inFlight[id];
            _moves.CompleteSteps();
        }

        Volume[] CopiesOf(string id, Func<VolumeMove, NodeId?> side)
        {
            var move = Cluster.State.All(StoredKinds.VolumeMoves)[id];
            return MoveRecords.CopiesOn(Cluster.State, move, side(move));
        }

        void TryStart(string target)
        {
            try
            {
                _moves.Start("data", target);
            }
            catch (StorageException)
            {
                // A move is under way, or a node is unavailable.
            }
        }

        void Write()
        {
            var writers = Cluster.State.TasksOf(db).Values
                .Where(task => task.Status is { State: TaskState.Running, Suspension: not { Phase: SuspensionPhase.Stopped } })
                .ToArray();
            Assert.That(writers, Has.Length.AtMost(1));
            foreach (var copy in writers.Select(task => Cluster.State.VolumesOn(task.NodeId!.Value).Single(one => one.IsActive)))
            {
                Assert.That(records.GetValueOrDefault(copy.Id), Is.EqualTo(acknowledged));
                records[copy.Id] = ++acknowledged;
            }
        }
    }

    private void FailTransfer(string node) => _moves.Transfers[_moves.Move.Id] =
        _moves.Transfers[_moves.Move.Id] with { Error = "fault", IsFatal = true, FailedNode = new(node) };

    private static string RefusalOf(Action request) => Assert.Throws<StorageException>(() => request())!.Message;
}
