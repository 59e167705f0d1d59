using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Volumes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Each service's image has <c>VOLUME /data</c>. The first task runs on node a, the busiest node.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ImageVolumeTests
{
    private const string Name = "app.data-1";

    private readonly MovingCluster _moving = new();
    private readonly Dictionary<TaskId, string> _mounted = [];
    private readonly HashSet<string> _written = [];
    private bool _isDatabase;
    private bool _hasImageFiles;
    private bool _writesWhenStopped;
    private ServiceId _app;

    public ImageVolumeTests() => Cluster.Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });

    private VolumeCluster Cluster => _moving.Cluster;

    private StateSnapshot State => Cluster.State;

    private ServiceTask Running => Cluster.Plane.Running(_app).Single(task => !State.Node(task.NodeId)!.IsDown);

    /// <summary>Identifies the data that the running task sees.</summary>
    private string Data => State.Volumes.Values.FirstOrDefault(
        copy => copy.NodeId == Running.NodeId && copy.EngineName == _mounted[Running.Id])?.LineageId ?? $"new in {Running.Id}";

    private string[] Problems => [.. VolumeProblems.Of(State).Select(problem => $"{problem.Finding}")];

    [Test]
    public void Written_data_stays_with_its_replica_through_crashes_updates_scaling_and_removal()
    {
        var data = CreateAndWrite();
        Action[] replacements =
        [
            () => Cluster.Report(Running, TaskState.Failed),
            () => Cluster.Update(_app),
            () => Array.ForEach([0, 1], replicas => Cluster.Scale(_app, replicas)),
            () =>
            {
                Cluster.Remove(_app);
                _app = Cluster.Plane.AddService("app", 1);
            },
        ];
        foreach (var replace in replacements)
        {
            var before = Running.Id;
            replace();
            Cluster.Run();
            Assert.That((Running.Id == before, Data, Cluster.NodesOf(_app)), Is.EqualTo((false, data, "a")));
        }
        Assert.That(Cluster.Copies, Is.EqualTo(new[] { $"{Name} a" }));
    }

    [Test]
    public void Each_replica_has_its_own_volume_and_scaling_down_keeps_the_lowest_slots()
    {
        Create();
        Cluster.Scale(_app, 3);
        Array.ForEach([.. Cluster.Plane.Running(_app)], Write);
        var before = Cluster.Plane.Running(_app).Select(task => _mounted[task.Id]).ToArray();

        Cluster.Update(_app);
        Assert.That(Cluster.Plane.Running(_app).Select(task => _mounted[task.Id]), Is.EqualTo(before).And.Unique);
        Cluster.Scale(_app, 1);
        Assert.That(_mounted[Running.Id], Is.EqualTo(before[0]));
    }

    [Test]
    public void A_global_service_keeps_a_volume_on_each_node()
    {
        Cluster.ImageVolumesOf = Observe;
        _app = Cluster.Plane.AddService("app", 1, spec => spec with { Mode = new() { Kind = ModeKind.Global } });
        Cluster.Run();
        Array.ForEach([.. Cluster.Plane.Running(_app)], Write);
        var before = Cluster.Plane.Running(_app).ToDictionary(task => task.NodeId!.Value, task => _mounted[task.Id]);

        Cluster.Update(_app);

        Assert.That(Cluster.Plane.Running(_app).ToDictionary(task => task.NodeId!.Value, task => _mounted[task.Id]), Is.EquivalentTo(before));
        Assert.That(before, Has.Count.EqualTo(3));
    }

    [TestCase(UpdateOrder.StopFirst), TestCase(UpdateOrder.StartFirst)]
    public void A_first_write_during_the_stop_reaches_the_next_task(UpdateOrder order)
    {
        Create(spec => spec with { Update = new() { Order = order } });
        var (volume, started) = (_mounted[Running.Id], _mounted.Count);
        _writesWhenStopped = true;
        Cluster.ImageVolumesOf = (task, state) =>
        {
            _writesWhenStopped &= !_written.Contains(volume);
            return Observe(task, state);
        };

        Cluster.Update(_app);

        Assert.That((_mounted[Running.Id], Problems.Length), Is.EqualTo((volume, 0)));
        Assert.That(State.Service(_app)!.UpdateStatus!.State, Is.EqualTo(UpdateState.Completed));
        var withoutData = State.TasksOf(_app).Values.Count(task => task.RunningSince is not null && _mounted[task.Id] != volume);
        Assert.That(withoutData, Is.EqualTo(order == UpdateOrder.StartFirst ? 1 : 0), $"of {started}");
    }

    [Test]
    public void If_two_tasks_have_written_the_older_data_is_mounted_and_a_problem_names_the_other()
    {
        Create(spec => spec with { Update = new() { Order = UpdateOrder.StartFirst } });
        var volume = _mounted[Running.Id];
        _writesWhenStopped = true;

        Cluster.Update(_app);

        Assert.That(_mounted[Running.Id], Is.EqualTo(volume));
        var other = State.Volumes.Values.Single(copy => copy.IsStale);
        Assert.That(Problems, Has.One.Contain($"--copy {other.EngineName} {Name}"));
    }

    [Test]
    public void A_written_volume_stops_first_and_the_update_says_so()
    {
        CreateAndWrite(spec => spec with { Update = new() { Order = UpdateOrder.StartFirst } });

        Assert.That(MostTasksDuringUpdate(), Is.EqualTo(1));
        Assert.That(WarningsOf(container => container with { Env = ["A=1"] }), Has.One.Contain("stop first").And.One.Contain("tmpfs"));
        Assert.That(WarningsOf(container => container), Is.Empty);
    }

    [TestCase(false), TestCase(true)]
    public void An_update_says_that_a_new_image_does_not_replace_the_kept_files_of_an_application(bool isDatabase)
    {
        _isDatabase = isDatabase;
        CreateAndWrite();

        Assert.That(WarningsOf(container => container with { Image = "app:2" }).Any(text => text.Contains("mount an unnamed volume")), Is.EqualTo(!isDatabase));
    }

    [TestCase(MountType.Volume, "new", true, 1, true), TestCase(MountType.Bind, "/srv/db", true, 1, true)]
    [TestCase(MountType.Volume, "app.data-1", true, 1, false), TestCase(MountType.Volume, "app.data-{{.Task.Slot}}", true, 1, false)]
    [TestCase(MountType.Volume, "", true, 1, false), TestCase(MountType.Tmpfs, "", true, 1, false)]
    [TestCase(MountType.Volume, "new", false, 1, false), TestCase(MountType.Volume, "new", true, 0, false)]
    public void A_running_database_does_not_switch_to_a_new_mount(MountType type, string source, bool isDatabase, int replicas, bool isRefused)
    {
        _isDatabase = isDatabase;
        CreateAndWrite();
        Cluster.Update(_app, spec => spec with { Mode = spec.Mode with { Replicas = (uint)replicas } });
        Cluster.Run();
        var old = State.Service(_app)!;
        var next = old with { Spec = VolumeCluster.Mounting(old.Spec, new Mount { Type = type, Source = source, Target = "/data" }) };

        Assert.That(() => WriteAdmission.AdmitServices(State, [Change.Update(next)]),
            isRefused ? Throws.Exception.Message.Contains("has its database in volume app.data-1") : Throws.Nothing);
    }

    [TestCase("app:2", null, true, false, true), TestCase("app:1", null, true, false, false)]
    [TestCase("app:2", null, false, false, false), TestCase("app:2", null, true, true, false)]
    [TestCase("app:2", "", true, false, false), TestCase("app:2", "app.data-{{.Task.Slot}}", true, false, false)]
    [TestCase("app:undeclared", null, true, false, false), TestCase("app:unknown", null, true, false, true)]
    [TestCase("app:built", null, true, false, false), TestCase("app:1", null, true, false, true, true)]
    public async Task A_new_image_is_not_hidden_by_the_files_of_the_old_one(
        string image, string? source, bool hasImageFiles, bool isDatabase, bool isRefused, bool hasTagMoved = false)
    {
        (_isDatabase, _hasImageFiles) = (isDatabase, hasImageFiles);
        CreateAndWrite();
        var old = State.Service(_app)!;
        var spec = old.Spec with { Template = old.Spec.Template.MapContainers(container => container with { Image = image, Env = ["A=1"] }) };
        var next = source is null ? spec : VolumeCluster.Mounting(spec, new Mount { Type = MountType.Volume, Source = source, Target = "/data" });
        var store = new StateStore();
        store.Reset(State);
        var manager = new ManagerContext(store, null!, null!, null!, TimeProvider.System, null!)
        {
            Stats = null!, Streams = null!, Images = new KnownImages(hasTagMoved), BuiltVolumes = new() { ["app:built"] = [] },
        };

        await Assert.ThatAsync(() => KeptImageFiles.RequireNoneAsync(manager, old, next, "", CancellationToken.None),
            isRefused ? Throws.Exception.Message.Contains("would hide those of the new one").And.Message.Contains("app.data-{{.Task.Slot}}") : Throws.Nothing);
    }

    [TestCase(true, false, true), TestCase(true, true, false), TestCase(false, false, false)]
    public void A_database_gets_no_second_replica_unless_it_opts_out(bool isDatabase, bool optsOut, bool isRefused)
    {
        _isDatabase = isDatabase;
        CreateAndWrite();
        var old = State.Service(_app)!;
        var labels = optsOut ? old.Spec.Labels.Add("swarmnet.single-writer", "none") : old.Spec.Labels;
        var next = old with { Spec = old.Spec with { Labels = labels, Mode = old.Spec.Mode with { Replicas = 2 } } };

        Assert.That(() => WriteAdmission.AdmitServices(State, [Change.Update(next)]),
            isRefused ? Throws.Exception.Message.Contains("a second replica would serve an empty one") : Throws.Nothing);
    }

    [Test]
    public void The_data_leaves_a_paused_node_only_when_the_replica_needs_a_new_task()
    {
        var data = CreateAndWrite();
        Cluster.Set(Availability.Pause, "a");
        _moving.Run();
        Assert.That(Cluster.NodesOf(_app), Is.EqualTo("a"));

        Cluster.Report(Running, TaskState.Failed);
        _moving.Run();
        Assert.That((Cluster.NodesOf(_app) == "a", Data), Is.EqualTo((false, data)));
    }

    [TestCase(false, false, 0), TestCase(false, true, 1), TestCase(true, true, 0)]
    public void Only_a_lasting_outage_of_the_engine_counts_as_a_dead_host(bool isDatabase, bool lasts, int running)
    {
        _isDatabase = isDatabase;
        CreateAndWrite();
        var labels = lasts ? StringMap.Empty.Add(LabelNames.EngineDown, "true") : StringMap.Empty;
        Cluster.Plane.ChangeNode("a", node => node with { Description = node.Description with { RuntimeError = "down", EngineLabels = labels } });
        Cluster.Report(Running, TaskState.Failed);
        Cluster.Run();

        Assert.That((Cluster.NodesOf(_app).Length, Problems.Length), Is.EqualTo((running, running)));
    }

    [Test]
    public void Replacing_a_node_restores_a_named_volume_whose_replicas_also_have_kept_ones()
    {
        CreateAndWrite(spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("files")));
        Cluster.Scale(_app, 2);
        Array.ForEach([.. Cluster.Plane.Running(_app)], Write);
        Cluster.Plane.Apply(Change.Create(Policy(isDump: false)));
        Cluster.Set(NodeState.Down, "a");

        var lost = new LostVolumes(State, "", new("a"));
        var restored = lost.RestoreGroups(Cluster.Plane.Now).Single().Select(copy => (copy.Name, lost.SkipReason(copy)));
        Assert.That(restored, Is.EqualTo(new[] { ("files", (string?)null) }));
    }

    [Test]
    public void The_restore_of_a_dump_also_copies_the_kept_volume()
    {
        CreateAndWrite(spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("files")));

        Assert.That(new LoadedMounts(State, State.CopiesOf("files").Single(), Running).VolumesToCopy(), Is.EqualTo(new[] { Name }));
    }

    [Test]
    public void An_unwritten_volume_is_renewed_pins_nothing_and_keeps_start_first()
    {
        Create(spec => spec with { Update = new() { Order = UpdateOrder.StartFirst } });
        var volume = _mounted[Running.Id];

        Assert.That(MostTasksDuringUpdate(), Is.EqualTo(2));
        Assert.That((_mounted[Running.Id] == volume, Cluster.NodesOf(_app) == "a"), Is.EqualTo((false, false)));
        Assert.That(State.Volumes, Is.Empty);
    }

    [TestCase(false, null), TestCase(true, null), TestCase(false, "0s")]
    public void A_drain_moves_the_data(bool isDatabase, string? deadline)
    {
        _isDatabase = isDatabase;
        var data = CreateAndWrite();
        Assert.That(new VolumeView(State).Describe(State.Volumes.Values.Single()).MovesInDrain, Is.True);

        Cluster.Plane.ChangeNode("a", node => node with
        {
            Spec = node.Spec with
            {
                Availability = Availability.Drain, Labels = deadline is null ? StringMap.Empty : StringMap.Empty.Add(LabelNames.DrainDeadline, deadline),
            },
        });
        Cluster.Run();
        Assert.That(Cluster.NodesOf(_app), Is.EqualTo(deadline is null ? "a" : ""), "it runs until its data is copied");
        _moving.Run();

        Assert.That((Cluster.NodesOf(_app) == "a", Data, Problems.Length), Is.EqualTo((false, data, 0)));
    }

    [Test]
    public void A_drain_without_another_node_ends_and_the_data_moves_once_there_is_one()
    {
        var data = CreateAndWrite();
        Cluster.Set(Availability.Pause, "b", "c");
        Cluster.Set(Availability.Drain, "a");
        _moving.Run();
        Assert.That(Cluster.NodesOf(_app), Is.Empty);

        Cluster.Set(Availability.Active, "c");
        _moving.Run();
        Assert.That((Cluster.NodesOf(_app), Data), Is.EqualTo(("c", data)));
    }

    [Test]
    public void A_drain_leaves_it_beside_a_named_volume()
    {
        CreateAndWrite(spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("files")));
        Cluster.Set(Availability.Drain, "a");
        _moving.Run();

        Assert.That((Cluster.NodesOf(_app), string.Join(", ", Cluster.Copies)), Is.EqualTo(("", $"{Name} a, files a")));
    }

    [Test]
    public void It_leaves_a_drained_node_after_a_reset_of_the_named_volume()
    {
        var data = CreateAndWrite(spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("files")));
        Cluster.Set(Availability.Drain, "a");
        _moving.Run();

        Cluster.Write("files", writes => writes.Reset());
        Assert.That(Cluster.Copies, Is.EqualTo([$"{Name} a", "files a stale"]));
        _moving.Run();

        Assert.That((Cluster.NodesOf(_app) is "b" or "c", Data), Is.EqualTo((true, data)));
    }

    [Test]
    public void The_data_follows_a_new_constraint()
    {
        var data = CreateAndWrite();
        Cluster.Update(_app, spec => VolumeCluster.Only(spec, "c"));
        _moving.Run();

        Assert.That((Cluster.NodesOf(_app), Data), Is.EqualTo(("c", data)));
    }

    [Test]
    public void A_database_waits_for_its_dead_host()
    {
        _isDatabase = true;
        var data = CreateAndWrite();

        Cluster.Set(NodeState.Down, "a");
        Assert.That((Cluster.NodesOf(_app), Cluster.ReasonOf(_app).Contains(Name)), Is.EqualTo(("", true)));
        Cluster.Set(NodeState.Ready, "a");
        Assert.That(Data, Is.EqualTo(data));
    }

    [Test]
    public void A_cache_survives_a_dead_host_and_a_problem_names_the_way_back_to_its_data()
    {
        var data = CreateAndWrite();
        var kept = State.Volumes.Values.Single();

        Cluster.Set(NodeState.Down, "a");
        Write(Running);
        Assert.That((Cluster.NodesOf(_app) == "a", Data == data), Is.EqualTo((false, false)));
        Assert.That(Problems, Has.One.Contain($"swarmnet volume reset --node {kept.Hostname} --copy {kept.EngineName} {Name}"));
        var newer = Data;
        Cluster.Set(NodeState.Ready, "a");
        Cluster.Update(_app);
        Assert.That(Data, Is.EqualTo(newer), "it does not return to the outdated data by itself");

        Cluster.Scale(_app, 0);
        Cluster.AddToEngine("a", kept.EngineName, kept.Id);
        Cluster.Write(Name, writes => writes.ResetTo(State.Nodes["a"], kept.EngineName));
        Cluster.Scale(_app, 1);
        Assert.That((Data, Problems.Length), Is.EqualTo((data, 0)));
    }

    [TestCase(false), TestCase(true)]
    public void Only_a_database_waits_for_a_deleted_volume(bool isDatabase)
    {
        _isDatabase = isDatabase;
        CreateAndWrite();
        Cluster.Run();
        var copy = State.Volumes.Values.Single();
        Assert.That(copy.IsActive, "a node lists an anonymous volume only once it has an identity");

        Cluster.AddToEngine("a", copy.EngineName, copy.Id);
        Cluster.Run();
        Cluster.Report("a", _ => new());
        Cluster.Run();

        Assert.That(State.Volumes.Values.Any(other => other.IsActive), Is.EqualTo(isDatabase));
    }

    [TestCase(LabelNames.Semantics, DataDefaults.Swarm), TestCase(WorkloadLabels.Origin, "Deployment/app"), TestCase("swarmnet.run", "on-change")]
    public void Swarm_modes_semantics_workloads_and_one_shots_keep_nothing(string label, string value)
    {
        Create(spec => spec with { Labels = spec.Labels.Add(label, value) });
        Write(Running);

        Assert.That(State.Volumes, Is.Empty);
    }

    [Test]
    public void A_job_starts_fresh()
    {
        (Cluster.ImageVolumesOf, _writesWhenStopped) = (Observe, true);
        _app = Cluster.Plane.AddService("app", 1, spec => spec with { Mode = new() { Kind = ModeKind.ReplicatedJob, TotalCompletions = 1, MaxConcurrent = 1 } });
        Cluster.Run();

        Assert.That((_written.Count, State.Volumes.Count), Is.EqualTo((1, 0)));
    }

    [Test]
    public void A_service_that_has_opted_out_does_not_return_to_its_old_data()
    {
        var data = CreateAndWrite();
        Cluster.Update(_app, spec => spec with { Labels = spec.Labels.Add(LabelNames.Semantics, DataDefaults.Swarm) });
        Cluster.Update(_app, spec => spec with { Labels = StringMap.Empty });

        Assert.That((Data == data, Problems.Length), Is.EqualTo((false, 0)));
    }

    [Test]
    public void A_mount_at_the_path_takes_its_place_until_a_rollback()
    {
        var data = CreateAndWrite();
        Func<ServiceSpec, ServiceSpec> mount = spec => VolumeCluster.Mounting(spec, new Mount { Type = MountType.Tmpfs, Target = "/data/" });
        Assert.That(VolumeWarnings.Of(mount(State.Service(_app)!.Spec), State), Has.One.Contain($"kept in volume {Name}"));

        Cluster.Update(_app, mount);
        Assert.That(Cluster.AssignmentOf(Running).Template.Container.Mounts.Single().Type, Is.EqualTo(MountType.Tmpfs));
        Cluster.Update(_app, spec => VolumeCluster.Mounting(spec));
        Assert.That(Data, Is.EqualTo(data));
    }

    [Test]
    public void A_mount_by_name_as_with_Composes_semantics_gets_the_kept_data()
    {
        var data = CreateAndWrite();
        Cluster.Update(_app, spec => VolumeCluster.Mounting(spec, new Mount { Type = MountType.Volume, Source = "app.data-{{.Task.Slot}}", Target = "/data" }));

        Assert.That(Data, Is.EqualTo(data));
    }

    [Test]
    public void It_is_not_deleted_while_its_service_is_scaled_to_zero()
    {
        CreateAndWrite();
        Cluster.Scale(_app, 0);
        var request = EngineUses.ForRemoval([State.Volumes.Values.Single().EngineName]);

        Assert.That(EngineUses.Of(State, State.Nodes["a"], request).KeptVolumes.Values, Has.One.Contain("in use by service app"));
        Cluster.Remove(_app);
        Assert.That(EngineUses.Of(State, State.Nodes["a"], request).KeptVolumes, Is.Empty);
    }

    [TestCase(false, false), TestCase(false, true), TestCase(true, false)]
    public void It_is_saved_with_the_files_of_the_replicas_named_volume(bool isDump, bool isRemoved)
    {
        CreateAndWrite(spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("files")));
        var policy = Policy(isDump);
        Cluster.Plane.Apply(Change.Create(policy));
        if (isRemoved)
            Cluster.Remove(_app);

        string[] expected = isDump ? ["files"] : ["files", Name];
        Assert.That(new BackupCatalog(State).VolumesOf(policy), Is.EqualTo(expected));
        var group = RunGroups.Create(State, BackupScheduler.NewRun(policy, "files", "run", Cluster.Plane.Now), Cluster.Plane.Now);
        Assert.That(group.Select(run => run.Volume), Is.EqualTo(expected));
    }

    [Test]
    public void It_stays_linked_with_the_named_volume_of_its_backups_after_a_reset()
    {
        CreateAndWrite(spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("files")));
        Cluster.Scale(_app, 0);
        Cluster.Write(Name, writes => writes.Reset());

        var siblings = new VolumeSiblings(State, "");
        Assert.That(siblings.AreLinkedByImage("files", Name) && siblings.AreLinkedByImage(Name, "files"));
        Assert.That(siblings.AreLinkedByImage("files", "other.data-1"), Is.False);

        Cluster.Plane.Apply(Change.Create(Policy(isDump: false)));
        Cluster.Remove(_app);
        Assert.That(new BackupCatalog(State).PolicyOf("", Name), Is.Not.Null);
    }

    [Test]
    public void A_task_that_runs_without_a_copy_is_replaced_when_a_user_activates_that_copy()
    {
        var data = CreateAndWrite();
        var kept = State.Volumes.Values.Single();
        Cluster.Set(NodeState.Down, "a");
        Cluster.Set(NodeState.Ready, "a");
        Cluster.AddToEngine("a", kept.EngineName, kept.Id);

        Cluster.Write(Name, writes => writes.ResetTo(State.Nodes["a"], kept.EngineName));
        Assert.That(Data, Is.EqualTo(data));
    }

    [Test]
    public void A_restored_state_from_before_the_first_write_returns_to_the_data()
    {
        Create();
        var backup = new ArrayBufferWriter<byte>();
        Cluster.Plane.Store.CaptureSnapshot()(backup);
        Cluster.Update(_app);
        Write(Running);
        var (data, node) = (Data, State.Node(Running.NodeId)!);
        var update = VolumeIdentities.UpdatesFor(State, node.Id, node.Description).Single();

        Cluster.Plane.Store.ReadSnapshot(State.Index, backup.WrittenMemory)();
        Cluster.Plane.ChangeLeader();
        ReportIdentity(node.Key, update.Volume.EngineName, update.Identity);
        Assert.That((Data, Problems.Length), Is.EqualTo((data, 0)));
    }

    [TestCase(true), TestCase(false, Description = "a node cannot make its own data current")]
    public void A_written_volume_of_a_task_that_the_managers_have_lost_is_kept_and_named(bool isStale)
    {
        Create();
        var volume = new ImageVolume { Path = "/data", EngineName = new('f', 64), IsWritten = true };
        var task = TaskRecord.New(Cluster.AssignmentOf(Running));
        var stopped = new ContainerObservation("container", task.TaskId, ContainerState.Exited) { Volumes = [volume] };
        Assert.That(UnrecordedVolumes.MayExist(task));

        ReportIdentity("b", volume.EngineName, UnrecordedVolumes.Of(task, stopped).Single().Identity with { IsStale = isStale });
        Assert.That(Cluster.Copies, Is.EqualTo(new[] { $"{Name} b stale" }));
        Assert.That(Problems, Has.One.Contain($"--copy {volume.EngineName} {Name}"));
    }

    [Test]
    public void A_node_starts_no_task_on_the_volume_of_a_predecessor_that_still_runs()
    {
        CreateAndWrite();
        var old = TaskRecord.New(Cluster.AssignmentOf(Running)) with { Status = Running.Status };
        Cluster.Update(_app);
        var next = Cluster.AssignmentOf(Running);

        Assert.That(StrayTasks.BlockStart([new(old, InspectResult.Unknown)], next));
        var ended = old with { Status = old.Status with { State = TaskState.Shutdown } };
        Assert.That(StrayTasks.BlockStart([new(ended, InspectResult.Absent)], next), Is.False);
    }

    [Test]
    public void A_node_does_not_hand_over_to_a_task_that_lacks_its_predecessors_data([Values] bool isWritten)
    {
        Create();
        var assignment = Cluster.AssignmentOf(Running);
        var volumes = Running.Status.Volumes.Select(volume => volume with { IsWritten = isWritten });
        var old = TaskRecord.New(assignment) with { Status = new() { State = TaskState.Shutdown, Volumes = [.. volumes] } };
        var next = TaskRecord.New(assignment with { TaskId = new("next"), Desired = TaskState.Ready, StartsAfter = old.TaskId });

        Assert.That(next.AfterPredecessor(old).Assignment.Desired, Is.EqualTo(isWritten ? TaskState.Ready : TaskState.Running));
    }

    [Test]
    public void An_old_task_does_not_continue_without_the_data_of_a_replacement_that_has_failed()
    {
        Create(spec => spec with { Update = new() { Order = UpdateOrder.StartFirst } });
        var old = Running;
        Cluster.Plane.UpdateService(_app, same => same, template: true);
        Cluster.Plane.Settle();
        var next = Cluster.Plane.Wanted(_app).Single(task => task.Id != old.Id);
        Observe(next, TaskState.Ready);
        _written.Add(_mounted[next.Id]);

        Cluster.Report(next, TaskState.Complete);
        Assert.That(State.Task(old.Id)!.Eviction?.Cause, Is.EqualTo(StopCause.OutdatedCopy));
    }

    [Test]
    public void A_task_that_was_placed_without_knowing_the_copy_is_evicted_before_it_starts()
    {
        CreateAndWrite();
        var misplaced = Running with
        {
            Id = new("misplaced"), Meta = ObjectMeta.New(Cluster.Plane.Now), NodeId = new("b"), RunningSince = null,
            Status = new() { State = TaskState.Assigned },
        };
        Cluster.Plane.Apply(Change.Create(misplaced));

        Cluster.Report(State.Task(misplaced.Id)!, TaskState.Preparing);
        Assert.That(State.Task(misplaced.Id)!.Eviction?.Cause, Is.EqualTo(StopCause.OutdatedCopy));
    }

    [Test]
    public void A_snapshot_names_the_replica_of_its_volume()
    {
        CreateAndWrite();
        var (copy, run) = (State.Volumes.Values.Single(), BackupScheduler.NewRun(Policy(isDump: false), Name, "run", Cluster.Plane.Now));
        var snapshot = new ResticSnapshot { Id = "snapshot", Tags = SnapshotNames.TagsOf(run, State.Cluster!, copy, [run]) };

        Assert.That(SnapshotNames.ReplicaOf(snapshot, Name), Is.EqualTo(copy.Owner));
        Assert.That(SnapshotNames.ReplicaOf(snapshot, "other"), Is.Null);
    }

    [Test]
    public void The_volume_of_a_global_task_stays_on_its_node()
    {
        Create(spec => spec with { Mode = new() { Kind = ModeKind.Global } });
        Write(Cluster.Plane.Running(_app).Single(task => task.NodeId == new NodeId("a")));
        Cluster.Set(Availability.Drain, "a");

        var refusal = Assert.Throws<StorageException>(
            () => _ = MoveRequests.Start(State, "app.data", null, State.Nodes["b"], "move", Cluster.Plane.Now));
        Assert.That(refusal.Message, Does.Contain("cannot change nodes"));
    }

    [Test]
    public void A_volume_that_was_deleted_before_it_got_its_identity_counts_as_missing()
    {
        CreateAndWrite();
        var (copy, task) = (State.Volumes.Values.Single(), Running);
        Cluster.Plane.Apply(Change.Update(copy with { IsLabelled = false }));
        Cluster.Report("a", _ => new());
        var error = EngineVolumes.Missing(VolumeReference.To(copy), copy.NodeId, found: null);
        var status = task.Status.WithError(error.Message, error.Details) with { Timestamp = Cluster.Plane.Now };

        Cluster.Plane.Apply([.. StatusDecision.Decide(State, [new(copy.NodeId, new() { TaskId = task.Id, Status = status })], Cluster.Plane.Now)]);
        Assert.That(new VolumeUsers(State).IsMissing(State.Volumes.Values.Single()));
    }

    [Test]
    public void A_first_write_rejects_a_concurrent_placement_of_the_replica()
    {
        Create();
        var old = Running;
        var next = old with
        {
            Id = new("next"), Meta = ObjectMeta.New(Cluster.Plane.Now), NodeId = null, RunningSince = null,
            Status = new() { State = TaskState.Pending },
        };
        _written.Add(_mounted[old.Id]);
        var update = new TaskStatusUpdate { TaskId = old.Id, Status = old.Status with { Volumes = Observe(old, TaskState.Running) } };
        var report = StatusDecision.Decide(State, [new(old.NodeId!.Value, update)], Cluster.Plane.Now);
        Cluster.Plane.Apply(Change.Create(next));
        var placement = new SchedulingController().Decide(new(State, Cluster.Plane.Now, Cluster.Plane.Ids), "pending").Parts.Single();

        Cluster.Plane.Apply([.. report]);
        Assert.That(Cluster.Plane.Propose(placement).Accepted, Is.False);
    }

    private void ReportIdentity(string node, string engineName, VolumeIdentity identity)
    {
        var inventory = new VolumeInventory { Volumes = [new() { Name = engineName, Id = identity.Id, IsLocal = true, Identity = identity }] };
        Cluster.Report(node, _ => VolumeIdentities.ToStore(State, new(node), inventory));
        Cluster.Run();
    }

    private BackupPolicy Policy(bool isDump) => new()
    {
        Meta = ObjectMeta.New(Cluster.Plane.Now), Volume = "files",
        Settings = new() { Repository = new() { Location = "/backups", PasswordSecret = "key" }, Command = isDump ? ["dump"] : [] },
    };

    private IEnumerable<string> WarningsOf(Func<ContainerSpec, ContainerSpec> change) =>
        State.Service(_app)!.Spec is var spec ? VolumeWarnings.Of(spec with { Template = spec.Template.MapContainers(change) }, State) : [];

    private void Create(Func<ServiceSpec, ServiceSpec>? change = null)
    {
        Cluster.Set(Availability.Pause, "b", "c");
        Cluster.Plane.AddService("load", 3);
        Cluster.Run();
        Cluster.ImageVolumesOf = Observe;
        _app = Cluster.Plane.AddService("app", 1, change);
        Cluster.Run();
        Cluster.Set(Availability.Active, "b", "c");
    }

    private string CreateAndWrite(Func<ServiceSpec, ServiceSpec>? change = null)
    {
        Create(change);
        Write(Running);
        return Data;
    }

    private void Write(ServiceTask task)
    {
        _written.Add(_mounted[task.Id]);
        Cluster.Report(task, TaskState.Running);
    }

    private int MostTasksDuringUpdate()
    {
        var most = 0;
        Cluster.ImageVolumesOf = (task, state) =>
        {
            var others = State.TasksOf(_app).Values.Count(other => other.Id != task.Id && other.Status.State == TaskState.Running);
            most = Math.Max(most, state == TaskState.Running && task.ServiceId == _app ? others + 1 : 0);
            return Observe(task, state);
        };
        Cluster.Update(_app);
        return most;
    }

    /// <summary>A container keeps the mounts of its creation.</summary>
    private ImmutableArray<ImageVolume> Observe(ServiceTask task, TaskState state)
    {
        if (State.SpecOf(task).Name != "app")
            return [];
        var anonymous = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(task.Key)));
        if (!_mounted.ContainsKey(task.Id))
            _mounted[task.Id] = Cluster.AssignmentOf(task).Template.Container.Mounts
                .FirstOrDefault(mount => MountSources.Normalize(mount.Target) == "/data")?.Source ?? anonymous;
        var hasStarted = state is TaskState.Running or TaskState.Complete || task.RunningSince is not null;
        if (_mounted[task.Id] != anonymous || !hasStarted)
            return [];
        if (_writesWhenStopped && state.IsTerminal())
            _written.Add(anonymous);
        return [new() { Path = "/data", EngineName = anonymous, IsWritten = _written.Contains(anonymous), IsOfDatabase = _isDatabase, HasImageFiles = _hasImageFiles }];
    }

    private sealed class KnownImages(bool hasTagMoved) : IImageFacts
    {
        public Task<IReadOnlyList<string>?> VolumesAsync(ManagerContext manager, string image, string? auth, CancellationToken ct) =>
            Task.FromResult<IReadOnlyList<string>?>(image switch { "app:unknown" => null, "app:undeclared" => ["/other"], _ => ["/data/"] });

        public Task<bool> HasTagMovedAsync(ManagerContext manager, ServiceTask task, string image, CancellationToken ct) => Task.FromResult(hasTagMoved);
    }
}
