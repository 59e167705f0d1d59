using System.Buffers;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Executable.Recovery;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Volumes;
using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>The state returns to a backup in which db runs on node a, while the nodes keep their disks.</summary>
public sealed class VolumeRecoveryTests
{
    private readonly Dictionary<string, NodeDescription> _disks = [];
    private VolumeCluster _cluster = null!;
    private ArrayBufferWriter<byte> _backup = null!;
    private ArrayBufferWriter<byte> _emptyBackup = null!;
    private ServiceId _db;

    private StateSnapshot State => _cluster.State;

    private Volume Current => State.Volumes.Values.Single(copy => copy is { Name: "data", IsActive: true });

    [SetUp]
    public void Begin()
    {
        _disks.Clear();
        _cluster = new();
        _cluster.Plane.Store.CaptureSnapshot()(_emptyBackup = new());
        _db = _cluster.CreateOnA("db", Named("data"));
        StoreIdentities("abc");
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
    }

    [Test]
    [Category("Slow")]
    public void The_newest_copy_wins_in_any_order(
        [Values("a", "b", "bc", "ba")] string moves, [Values("abc", "cba", "bac")] string order, [Values] bool areSourcesLost)
    {
        foreach (var node in moves)
        {
            SwitchTo($"{node}");
            StoreIdentities(areSourcesLost ? $"{node}" : "abc");
        }
        var newest = Current;
        Restore(_backup);
        Connect(order);
        AssertRunsOn(newest);
    }

    [Test]
    public void A_node_that_missed_the_switch_does_not_run_its_old_copy()
    {
        _cluster.Scale(_db, 0);
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
        SwitchTo("b");
        StoreIdentities("b");
        var newest = Current;
        Restore(_backup);
        _cluster.Plane.Apply([.. BackupScheduler.AfterClusterRestore(State, _cluster.Plane.Now, "restored")]);
        _cluster.Plane.ChangeNode("b", PendingReports.MarkUnreported);
        _cluster.Set(NodeState.Down, "b");

        _cluster.Scale(_db, 1);
        Assert.That(_cluster.Plane.Wanted(_db).Single().Status.Error, Does.Contain("a newer copy of volume data may be on node b"));
        Assert.That(CurrentCopies.On(State, new("a"), "data").Rejection, Does.Contain("may be on node b"));
        Assert.That(new MoveGroup(State, [Current], default).SourceProblem(), Does.Contain("may be on node b"));

        Connect("b");
        AssertRunsOn(newest);
    }

    [Test]
    public void A_copy_from_another_restore_becomes_current_only_on_an_earlier_node([Values] bool wasNode)
    {
        var original = Current;
        _cluster.Plane.Apply([.. BackupScheduler.AfterClusterRestore(State, _cluster.Plane.Now, "rehearsal")]);
        SwitchTo("b");
        StoreIdentities("b");
        var newest = Current;
        Restore(_backup);
        var node = State.Nodes["b"];
        node = node with
        {
            Meta = node.Meta with { CreatedAt = wasNode ? node.Meta.CreatedAt : _cluster.Plane.Now.AddDays(1) },
            Description = node.Description with { Volumes = VolumeIdentities.ToStore(State, node.Id, _disks["b"].Volumes!) },
        };
        _cluster.Plane.Apply([.. new VolumeRecovery(State, node, _cluster.Plane.Now).Decide()]);
        Assert.That(Current.Key, Is.EqualTo(wasNode ? newest.Key : original.Key));
        Assert.That(State.Volumes.Keys, Does.Contain(newest.Key));
    }

    [Test]
    public void A_volume_that_was_created_after_the_backup_is_kept_when_its_first_task_reports_shutdown()
    {
        var id = _cluster.Plane.AddService("late", 1, spec => Mounting(spec, Named("late")));
        _cluster.Plane.Settle();
        var task = _cluster.Plane.Wanted(id).Single();
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
        _cluster.Run();
        StoreIdentities("abc");
        var written = State.Volumes.Values.Single(copy => copy.Name == "late");

        Restore(_backup);
        _cluster.Plane.Apply([.. SoleManager.Of(State, new Node { Id = new("d") }).Changes]);
        _cluster.Plane.Apply(Change.Delete(State.Nodes["d"]));
        var node = task.NodeId!.Value;
        _cluster.Plane.ChangeNode(node.Value, row => NodeChanges.Connected(row, _disks[node.Value], "", _cluster.Plane.Now, State)!);
        var status = new TaskStatus { State = TaskState.Shutdown, Timestamp = _cluster.Plane.Now };
        _cluster.Plane.Apply([.. StatusDecision.Decide(State, [new(node, new() { TaskId = task.Id, Status = status })], _cluster.Plane.Now)]);
        _cluster.Run();

        Assert.That(State.Volumes.Values.Where(copy => copy.Name == "late").Select(copy => copy.Id), Is.EqualTo(new[] { written.Id }));
    }

    [Test]
    public void A_volume_that_was_created_after_the_backup_is_checked_before_it_is_mounted()
    {
        var id = _cluster.Plane.AddService("late", 1, spec => Mounting(spec, Named("late")));
        _cluster.Plane.Settle();
        _cluster.Plane.Apply([.. SoleManager.Of(State, new Node { Id = new("d") }).Changes]);
        Assert.That(_cluster.AssignmentOf(_cluster.Plane.Wanted(id).Single()).RequiredVolumes, Has.Length.EqualTo(1));
    }

    [Test]
    public void An_evicted_task_labels_the_copy_that_it_may_still_create()
    {
        var (task, copy) = (_cluster.Plane.Running(_db).Single(), Current);
        _cluster.Plane.SetNodeState("a", NodeState.Down);
        _cluster.Plane.Apply([.. new VolumeWrites(State, "data", "request", _cluster.Plane.Now).Reset()]);
        var mount = _cluster.AssignmentOf(State.Task(task.Id)!).Template.Container.Mounts.Single();
        Assert.That(mount.Volume?.Labels.GetValueOrDefault(LabelNames.VolumeId), Is.EqualTo(copy.Id));
    }

    [Test]
    public void The_removal_of_a_node_warns_of_a_copy_that_it_has_not_reported_yet()
    {
        _cluster.Report("a", _ => new());
        _cluster.Plane.SetNodeState("a", NodeState.Down);
        Assert.That(NodeRemoval.Check(State, State.Nodes["a"], Caller.Local).Volumes, Is.EqualTo(["data"]));
    }

    [Test]
    public void No_task_or_container_starts_on_a_superseded_copy_while_the_newer_one_is_unreachable()
    {
        SwitchTo("b");
        StoreIdentities("abc");
        Restore(_backup);
        Connect("a");
        Assert.That(CanStartOnA(), Is.False);
        Assert.That(CurrentCopies.On(State, new("a"), "data").Rejection, Does.Contain("has a newer copy"));
        Assert.That(VolumeDiagnosis.Of(State).Single().Summary, Does.Contain("has a newer copy"));

        _cluster.Scale(_db, 0);
        _cluster.Write("data", writes => writes.ResetTo(State.Nodes["a"], "data"));
        _cluster.Scale(_db, 1);
        Assert.That(CanStartOnA(), Is.True);
        Connect("b");
        Assert.That(_cluster.NodesOf(_db), Is.EqualTo("a"), "the user's choice is the latest");

        bool CanStartOnA() => _cluster.AssignmentOf(_cluster.Plane.Wanted(_db).Single()).RequiredVolumes.Single()
            .Matches(_disks["a"].Volumes!.Find("data"));
    }

    [Test]
    public void A_switch_that_only_the_old_copy_has_learned_of_is_completed(
        [Values("ab", "ba")] string order, [Values] bool isInBackup, [Values] bool hasIncompleteIdentity)
    {
        WhileStopped(() =>
        {
            var draft = new VolumeChangeSet(State, _cluster.Plane.Now);
            var target = BeginCopy(draft, "b");
            _cluster.Plane.Apply([.. draft.Changes]);
            _disks["b"] = State.Nodes["b"].Description;
            if (hasIncompleteIdentity)
                StoreIdentities("b");
            draft = new VolumeChangeSet(State, _cluster.Plane.Now);
            VolumeCutover.Complete(draft, State.Volumes[target.Key], [Current]);
            _cluster.Plane.Apply([.. draft.Changes]);
        });
        StoreIdentities("a");
        var newest = Current;
        Restore(isInBackup ? _backup : _emptyBackup);
        Connect(order);
        if (!isInBackup)
            _db = _cluster.Create("db", Named("data"));
        AssertRunsOn(newest);
    }

    [Test]
    public void A_forged_successor_is_ignored()
    {
        SwitchTo("b");
        StoreIdentities("a");
        var old = _disks["a"].Volumes!.Volumes.Single();
        var forged = old.Identity! with { Successor = old.Identity!.Successor! with { Id = "other" } };
        Restore(_backup);
        var stored = VolumeIdentities.ToStore(State, new("a"), new() { Volumes = [old with { Identity = forged }] });
        Assert.That(stored.Volumes.Single().Identity!.Successor, Is.Null);
    }

    [Test]
    public void A_removal_covers_the_copy_of_a_node_that_connects_later([Values] bool isResetFirst)
    {
        SwitchTo("b");
        StoreIdentities("abc");
        Restore(_backup);
        _cluster.Plane.ChangeNode("b", PendingReports.MarkUnreported);
        _cluster.Set(NodeState.Down, "b");
        Connect("a");
        _cluster.Remove(_db);
        if (isResetFirst)
            _cluster.Write("data", writes => writes.Reset());
        _cluster.Write("data", writes => writes.Remove(node: null, onlyStale: false));
        CompleteRemovals("a");
        Connect("b");
        CompleteRemovals("b");
        Assert.That(_cluster.Copies, Is.Empty);
        Assert.That(_disks["b"].Volumes!.Volumes, Is.Empty);
    }

    [Test]
    public void A_removal_covers_a_stale_copy_that_became_current_after_the_backup()
    {
        SwitchTo("b");
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
        WhileStopped(() => _cluster.Write("data", writes => writes.ResetTo(State.Nodes["a"])));
        StoreIdentities("a");
        RestoreWithoutNodeA(_backup);
        _cluster.Remove(_db);
        _cluster.Write("data", writes => writes.Remove(node: null, onlyStale: false));
        Connect("a");
        CompleteRemovals("a");
        Assert.That(_disks["a"].Volumes!.Volumes, Is.Empty);
    }

    [Test]
    public void A_removal_covers_a_copy_that_was_already_replaced_when_its_node_reported_it()
    {
        SwitchTo("b");
        StoreIdentities("ab");
        SwitchTo("c");
        StoreIdentities("c");
        Restore(_backup);
        Connect("cba");
        Assert.That(State.Volumes.Values.Select(copy => $"{copy.NodeId} {copy.IsStale}"), Is.EquivalentTo(["a True", "b True", "c False"]));
        _cluster.Remove(_db);
        _cluster.Write("data", writes => writes.Remove(node: null, onlyStale: false));
        CompleteRemovals("b");
        Assert.That(_disks["b"].Volumes!.Volumes, Is.Empty);
    }

    [Test]
    public void A_removal_in_the_backup_spares_a_volume_that_was_created_later()
    {
        _cluster.Remove(_db);
        _cluster.Plane.ChangeNode("b", PendingReports.MarkUnreported);
        _cluster.Write("data", writes => writes.Remove(node: null, onlyStale: false));
        CompleteRemovals("a");
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
        Connect("b");
        _db = _cluster.Create("db", Named("data"), change: spec => Only(spec, "b"));
        StoreIdentities("b");
        var newest = Current;
        Restore(_backup);
        Connect("b");
        Assert.That(Current.Key, Is.EqualTo(newest.Key));
    }

    [Test]
    public void A_pending_removal_in_the_backup_does_not_hide_a_newer_volume_of_that_node()
    {
        _cluster.Remove(_db);
        _cluster.Write("data", writes => writes.Remove(node: null, onlyStale: false));
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
        CompleteRemovals("a");
        _db = _cluster.Create("db", Named("data"), change: spec => Only(spec, "a"));
        StoreIdentities("a");
        var newest = Current;
        Restore(_backup);
        Connect("a");
        Assert.That(Current.Id, Is.EqualTo(newest.Id));
    }

    [Test]
    public void A_container_gets_no_empty_volume_while_an_unreported_node_may_have_the_data()
    {
        RestoreWithoutNodeA(_emptyBackup);
        Assert.That(CurrentCopies.On(State, new("b"), "data").Rejection, Does.Contain("may be on node a"));
    }

    [Test]
    public void A_task_that_is_placed_again_after_a_reset_gets_a_copy_with_another_id()
    {
        var plane = _cluster.Plane;
        _cluster.Scale(_db, 0);
        _cluster.Write("data", writes => writes.Reset());
        plane.Scale(_db, 1);
        plane.Apply([.. ServiceReconciler.Decide(new(State, plane.Now, plane.Ids), _db).Changes]);
        plane.Store.CaptureSnapshot()(_backup = new());
        _cluster.Run();
        var first = Current;
        Restore(_backup);
        plane.Apply(Change.Create(first with { Meta = ObjectMeta.New(plane.Now), IsStale = true, Slots = [] }));
        _cluster.Run();
        Assert.That(Current.Id, Is.Not.EqualTo(first.Id));
    }

    [Test]
    public void A_reset_after_a_restore_also_covers_the_target_of_a_move_that_the_backup_lacks_the_end_of()
    {
        var target = Current;
        WhileStopped(() =>
        {
            var draft = new VolumeChangeSet(State, _cluster.Plane.Now);
            target = BeginCopy(draft, "b");
            _cluster.Plane.Apply([.. draft.Changes]);
        });
        _cluster.Scale(_db, 0);
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
        var later = new VolumeChangeSet(State, _cluster.Plane.Now);
        VolumeCutover.Complete(later, State.Volumes[target.Key], [Current]);
        _cluster.Plane.Apply([.. later.Changes]);
        StoreIdentities("b");
        Restore(_backup);
        _cluster.Plane.Apply(Change.Update(State.Volumes[target.Key] with { Lock = null }));
        _cluster.Plane.Advance(TimeSpan.FromMinutes(1));
        _cluster.Write("data", writes => writes.Reset());
        Connect("b");
        Assert.That(State.Volumes.Values.Where(copy => copy.IsActive), Is.Empty);
    }

    [Test]
    public void A_removal_of_stale_copies_spares_the_unreported_copy_that_a_service_needs()
    {
        _cluster.Scale(_db, 0);
        _cluster.Write("data", writes => writes.Reset());
        _cluster.Plane.Store.CaptureSnapshot()(_backup = new());
        _cluster.Update(_db, spec => Only(spec, "b"));
        _cluster.Scale(_db, 1);
        StoreIdentities("b");
        var newest = Current;
        Restore(_backup);
        _cluster.Plane.ChangeNode("b", PendingReports.MarkUnreported);
        _cluster.Plane.Advance(TimeSpan.FromMinutes(1));
        _cluster.Write("data", writes => writes.Remove(node: null, onlyStale: false));
        Connect("b");
        Assert.That(Current.Id, Is.EqualTo(newest.Id));
    }

    [Test]
    public void A_reset_and_its_reversal_survive_a_restore([Values] bool isReversed)
    {
        WhileStopped(() => _cluster.Write("data", writes => writes.Reset()));
        StoreIdentities("abc");
        if (isReversed)
            WhileStopped(() => _cluster.Write("data", writes => writes.ResetTo(State.Nodes["a"])));
        StoreIdentities("a");
        var newest = Current;
        Restore(_backup);
        Connect("cba");
        AssertRunsOn(newest);
    }

    [Test]
    public void A_reset_does_not_bring_back_a_copy_that_was_current_before_it()
    {
        SwitchTo("b");
        StoreIdentities("abc");
        Restore(_backup);
        Connect("a");
        WhileStopped(() => _cluster.Write("data", writes => writes.ResetTo(State.Nodes["a"], "data")));
        Connect("b");
        _cluster.Scale(_db, 0);
        _cluster.Write("data", writes => writes.Reset());
        _cluster.Plane.ChangeLeader();
        Connect("ab");
        Assert.That(State.Volumes.Values.Where(copy => copy.IsActive), Is.Empty);
    }

    [Test]
    public void A_volume_that_the_backup_lacks_is_found_by_a_new_service([Values("a", "b")] string target)
    {
        SwitchTo(target);
        StoreIdentities("abc");
        var newest = Current;
        Restore(_emptyBackup);
        Connect("a");
        _db = _cluster.Create("db", Named("data"));
        Connect("b");
        AssertRunsOn(newest);
    }

    [Test]
    public void A_first_placement_waits_until_all_nodes_have_reported_or_are_removed([Values("bca", "abc")] string order)
    {
        var original = Current;
        Restore(_emptyBackup);
        _cluster.Plane.Apply([.. SoleManager.Of(State, new Node { Id = new("d") }).Changes]);
        _db = _cluster.Create("db", Named("data"));
        var other = _cluster.Create("other", Named("new"));
        Assert.That(_cluster.Copies, Is.Empty);
        _cluster.Plane.Apply(Change.Delete(State.Nodes["d"]));
        Connect(order);
        Assert.That(_cluster.NodesOf(other), Is.Not.Empty);
        AssertRunsOn(original);
    }

    [Test]
    public void A_volume_that_the_backup_lacks_does_not_start_empty_while_its_node_is_down()
    {
        var original = Current;
        RestoreWithoutNodeA(_emptyBackup);
        _db = _cluster.Create("db", Named("data"));
        Assert.That(_cluster.Copies, Is.Empty);
        Assert.That(_cluster.ReasonOf(_db), Does.Contain("swarmnet node rm a"));
        Assert.That(_cluster.NodesOf(_cluster.Create("cache", Named("cache"), change: OptedOut)), Is.Not.Empty);
        Connect("a");
        AssertRunsOn(original);
    }

    [Test]
    public void A_reset_after_the_restore_does_not_wait_for_a_node_that_is_down()
    {
        RestoreWithoutNodeA(_backup);
        _cluster.Write("data", writes => writes.Reset());
        Assert.That(_cluster.NodesOf(_db), Is.Not.Empty);
    }

    [Test]
    public void A_recorded_copy_keeps_its_slots_without_its_service()
    {
        Restore(_emptyBackup);
        Connect("a");
        Assert.That(Current.Slots, Is.EqualTo(["db.1"]));
    }

    [Test]
    public void The_restored_manager_finds_its_own_copies_under_its_new_node_id()
    {
        SwitchTo("a");
        StoreIdentities("a");
        var newest = Current;
        Restore(_backup);
        _cluster.Plane.AddNode("d");
        _disks["d"] = _disks["a"];
        Connect("d");
        _cluster.Set(NodeState.Down, "a");
        AssertRunsOn(newest with { NodeId = new("d") });
        Assert.That(_cluster.Copies, Is.EqualTo(["data d stale", "data d"]));
    }

    [Test]
    public void An_incomplete_copy_never_wins()
    {
        var original = Current;
        var draft = new VolumeChangeSet(State, _cluster.Plane.Now);
        BeginCopy(draft, "b");
        _cluster.Plane.Apply([.. draft.Changes]);
        StoreIdentities("abc");
        Restore(_backup);
        Connect("ba");
        AssertRunsOn(original);
        Assert.That(State.VolumesOn(new("b")).Single().IsIncomplete, "without a row, a later first placement would adopt it");
    }

    [Test]
    public void The_identities_of_another_cluster_are_ignored()
    {
        var original = Current;
        SwitchTo("b");
        _cluster.Plane.ChangeCluster(cluster => cluster with { TagKey = "00ff" });
        StoreIdentities("b");
        Restore(_backup);
        Connect("ba");
        AssertRunsOn(original);
    }

    [Test]
    public void A_copy_without_an_identity_is_reported_kept_and_selectable()
    {
        SwitchTo("a");
        var name = Current.EngineName;
        _disks["a"] = State.Nodes["a"].Description;
        Restore(_backup);
        Connect("a");
        Assert.That($"{VolumeDiagnosis.Of(State).Single()}", Does.Contain($"reset --node a --copy {name} data").And.Not.Contain(" rm"));
        Assert.That(new InUse(State).Volumes.RejectionFor(State.Nodes["a"], name), Does.Contain("newest"));
        WhileStopped(() => _cluster.Write("data", writes => writes.ResetTo(State.Nodes["a"], name)));
        Assert.That(Current.EngineName, Is.EqualTo(name));
    }

    [Test]
    public void A_container_gets_the_current_copy_with_and_without_managers()
    {
        SwitchTo("b");
        SwitchTo("b");
        StoreIdentities("abc");
        Assert.That(CurrentCopies.On(State, new("b"), "data").EngineName, Is.EqualTo(Current.EngineName).And.Not.EqualTo("data"));
        Assert.That(CurrentCopies.On(State, new("a"), "data").Rejection, Does.EndWith("is on node b"));
        Assert.That(ResolvedVolume.From(_disks["b"].Volumes, "data").EngineName, Is.EqualTo(Current.EngineName));
        Assert.That(ResolvedVolume.From(_disks["a"].Volumes, "data").Rejection, Does.Contain("stale"));
    }

    [Test]
    public void A_failed_load_returns_to_a_newer_copy_that_was_reported_meanwhile()
    {
        SwitchTo("b");
        var newest = Current;
        StoreIdentities("b");
        Restore(_backup);
        _cluster.Plane.Advance(TimeSpan.FromHours(1));
        var draft = new VolumeChangeSet(State, _cluster.Plane.Now);
        var hold = new VolumeLock { Table = Table.BackupRuns, Operation = "load", Reason = "being restored" };
        DumpCutover.Begin(draft, VolumeCutover.Begin(draft, "data", State.Nodes["a"], hold), Current, isCreated: false);
        _cluster.Plane.Apply([.. draft.Changes]);

        _cluster.Plane.ChangeNode("b", node => NodeChanges.Connected(node, _disks["b"], "", _cluster.Plane.Now, State) ?? node);
        _cluster.Plane.Apply([.. new VolumeRecovery(State, State.Nodes["b"], _cluster.Plane.Now).Decide()]);
        Assert.That(new InUse(State).Volumes.RejectionFor(State.Nodes["b"], newest.EngineName), Does.Contain("being restored"));

        draft = new VolumeChangeSet(State, _cluster.Plane.Now);
        _ = DumpCutover.Undo(State, draft, [Current], _cluster.Plane.Now);
        _cluster.Plane.Apply([.. draft.Changes]);
        Assert.That(Current.Key, Is.EqualTo(newest.Key));
    }

    private void AssertRunsOn(Volume copy)
    {
        Assert.That((Current.Key, Current.LineageId), Is.EqualTo((copy.Key, copy.LineageId)));
        Assert.That(_cluster.NodesOf(_db), Is.EqualTo(copy.NodeId.Value));
        var required = _cluster.AssignmentOf(_cluster.Plane.Wanted(_db).Single()).RequiredVolumes.Single();
        Assert.That(required.Matches(_disks[copy.NodeId.Value].Volumes!.Find(copy.EngineName)));
    }

    private void WhileStopped(Action change)
    {
        _cluster.Scale(_db, 0);
        change();
        _cluster.Scale(_db, 1);
    }

    private Volume BeginCopy(VolumeChangeSet draft, string node)
    {
        var hold = new VolumeLock { Table = Table.VolumeMoves, Operation = _cluster.Plane.Ids.Next(), Reason = "being moved" };
        var copy = VolumeCutover.Begin(draft, "data", State.Nodes[node], hold);
        _cluster.AddToEngine(node, copy.EngineName, copy.Id);
        return copy;
    }

    /// <summary>As a move or a restore does.</summary>
    private void SwitchTo(string node) => WhileStopped(() =>
    {
        var draft = new VolumeChangeSet(State, _cluster.Plane.Now);
        VolumeCutover.Complete(draft, BeginCopy(draft, node), [Current]);
        _cluster.Plane.Apply([.. draft.Changes]);
    });

    private void StoreIdentities(string nodes)
    {
        foreach (var node in nodes.Select(name => State.Nodes[$"{name}"]))
        {
            var description = node.Description;
            var updates = VolumeIdentities.UpdatesFor(State, node.Id, description).ToDictionary(one => one.Volume.EngineName, one => one.Identity);
            var volumes = (description.Volumes?.Volumes ?? []).Select(found => found with { Identity = updates.GetValueOrDefault(found.Name) });
            _disks[node.Key] = description with { Volumes = new() { Volumes = [.. volumes] } };
        }
    }

    /// <summary>As the node's agent does.</summary>
    private void CompleteRemovals(string node)
    {
        var inventory = _disks[node].Volumes!;
        var accepted = AssignedVolumes.RemovalsOn(State, new(node))
            .RemoveAll(removal => removal.Volume.HasBecomeCurrent(inventory.Find(removal.Volume.EngineName)));
        _disks[node] = _disks[node] with
        {
            Volumes = new()
            {
                Volumes = inventory.Volumes.RemoveAll(found => accepted.Any(removal => removal.Volume.EngineName == found.Name)),
                Removals = [.. accepted.Select(removal => new VolumeRemovalResult { RemovalId = removal.Id })],
            },
        };
        Connect(node);
    }

    private void Restore(ArrayBufferWriter<byte> backup)
    {
        _cluster.Plane.Store.ReadSnapshot(State.Index, backup.WrittenMemory)();
        _cluster.Plane.ChangeLeader();
    }

    private void RestoreWithoutNodeA(ArrayBufferWriter<byte> backup)
    {
        Restore(backup);
        _cluster.Plane.ChangeNode("a", PendingReports.MarkUnreported);
        _cluster.Set(NodeState.Down, "a");
    }

    private void Connect(string nodes)
    {
        foreach (var name in nodes.Select(node => $"{node}"))
        {
            _cluster.Plane.ChangeNode(name, node => NodeChanges.Connected(node, _disks[name], "", _cluster.Plane.Now, State) ?? node);
            _cluster.Run();
        }
    }
}
