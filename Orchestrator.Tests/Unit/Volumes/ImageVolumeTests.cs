using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Volumes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Volumes;
using Orchestrator.Tests.Unit.Builders;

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
    private string _path = "/data";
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

    [TestCase(false, true, 1), TestCase(false, false, 0), TestCase(true, true, 0)]
    public void A_new_image_warns_only_about_a_path_that_an_earlier_release_discarded(bool isDatabase, bool hasInnerMount, int warnings)
    {
        _isDatabase = isDatabase;
        CreateAndWrite(spec => VolumeCluster.Mounting(spec, VolumeCluster.Named("files") with { Target = hasInnerMount ? "/data/themes" : "/themes" }));

        var said = WarningsOf(container => container with { Image = "app:2" }).Where(text => text.Contains("/data")).ToList();
        Assert.That(said, Has.Count.EqualTo(warnings).And.All.Contain("--storage /data:backing=none"));
    }

    [Test]
    public void A_label_that_discards_kept_data_says_when_it_takes_effect()
    {
        CreateAndWrite();
        var spec = Stating(State.Service(_app)!.Spec, "/data:backing=none");
        Assert.That(VolumeWarnings.Of(spec, State), Has.One.Contain("until swarmnet service update --force app"));
    }

    [TestCase(true, null, null, true), TestCase(true, "/data", null, true), TestCase(true, "/other", null, false)]
    [TestCase(false, null, null, false), TestCase(false, null, "managed", true), TestCase(true, "/data", "none", false)]
    public void A_stated_unnamed_volume_is_kept_only_for_a_data_directory_or_on_request(bool isDatabase, string? directory, string? backing, bool isKept)
    {
        (_isDatabase, Cluster.ClaimOf) = (isDatabase, _ => directory is null ? null : new() { Target = directory, Server = DatabaseKind.MySql });
        Create(spec => Unnamed(backing is null ? spec : Stating(spec, $"/data:backing={backing}")));
        var volume = _mounted[Running.Id];

        Cluster.Update(_app);

        Assert.That((_mounted[Running.Id] == volume, State.Volumes.Count), Is.EqualTo((isKept, isKept ? 1 : 0)));
        Assert.That(Cluster.AssignmentOf(Running).Template.Container.Mounts, Has.Length.EqualTo(1));
    }

    [Test]
    public void The_stated_volume_of_a_running_database_is_adopted_without_a_restart()
    {
        Create(Unnamed);
        var task = Running;

        _isDatabase = true;
        Cluster.Report(task, TaskState.Running);
        Cluster.Run();

        Assert.That((Running.Id, State.Volumes.Values.Single().EngineName), Is.EqualTo((task.Id, _mounted[task.Id])));
    }

    [TestCase(true, false, 1), TestCase(false, true, 1), TestCase(false, false, 0)]
    public void A_database_or_a_volume_with_a_policy_has_its_record_before_it_starts(bool isDatabase, bool hasPolicy, int records)
    {
        (_isDatabase, Cluster.ImageVolumesOf) = (isDatabase, Observe);
        if (hasPolicy)
            Cluster.Plane.Apply(Change.Create(Policy(isDump: false) with { Volume = Name }));
        _app = Cluster.Plane.AddService("app", 1);
        Cluster.Plane.Settle();

        Cluster.Report(Cluster.Plane.Wanted(_app).Single(), TaskState.Ready);
        Assert.That(State.Volumes, Has.Count.EqualTo(records));
    }

    [Test]
    public void An_unwritten_volume_of_a_replacement_does_not_displace_a_write_from_the_stop()
    {
        Create();
        var volume = _mounted[Running.Id];
        Cluster.Plane.Apply(Change.Create(Policy(isDump: false) with { Volume = Name }));
        Cluster.Plane.UpdateService(_app, same => same, template: true);
        Cluster.Plane.Settle();
        Cluster.Report(Cluster.Plane.Wanted(_app).Single(task => task.RunningSince is null), TaskState.Ready);

        _written.Add(volume);
        Cluster.Run();
        Assert.That((_mounted[Running.Id], Problems.Length), Is.EqualTo((volume, 0)));
    }

    [TestCase("app:1", false, false, null, false), TestCase("app:1", false, false, "continue", true)]
    [TestCase("redis:8", false, false, null, true), TestCase("app:1", true, false, null, true)]
    [TestCase("redis:8", true, true, null, false), TestCase("redis:8", true, false, "wait", false)]
    public void Written_data_waits_for_its_node_unless_it_is_a_cache(string image, bool reportsRedis, bool hasPolicy, string? onLoss, bool continues)
    {
        Cluster.ClaimOf = _ => reportsRedis ? new() { Server = DatabaseKind.Redis } : null;
        CreateAndWrite(spec => WithImage(onLoss is null ? spec : Stating(spec, $"/data:on-loss={onLoss}"), image));
        if (hasPolicy)
            Cluster.Plane.Apply(Change.Create(Policy(isDump: false) with { Volume = Name }));

        Cluster.Set(NodeState.Down, "a");
        Assert.That((Cluster.NodesOf(_app).Length, Problems.Length), Is.EqualTo(continues ? (1, 1) : (0, 0)));
    }

    [Test]
    public void A_report_from_before_a_move_does_not_count_against_the_new_copy()
    {
        var data = CreateAndWrite(AsCache);
        var source = State.Volumes.Values.Single();
        var changes = new VolumeChangeSet(State, Cluster.Plane.Now);
        var copy = VolumeCutover.Begin(changes, Name, State.Nodes["b"], new() { Table = Table.VolumeMoves, Operation = "move", Reason = "move" });
        VolumeCutover.Complete(changes, copy, [source]);
        Cluster.Scale(_app, 0);
        Cluster.Plane.Apply([.. changes.Changes]);
        Cluster.Run();

        Cluster.Scale(_app, 1);
        Assert.That((Cluster.NodesOf(_app), Data, Problems.Length), Is.EqualTo(("b", data, 0)));
        Cluster.Report("b", _ => new());
        Assert.That(new VolumeUsers(State).IsMissing(State.Volumes[copy.Key]), "the node has listed it once");
    }

    [TestCase(null, null, false), TestCase("old", "old", false), TestCase("old", null, false)]
    [TestCase(null, "new", true), TestCase("old", "new", true)]
    public void Only_another_mount_above_it_makes_the_mount_depend_on_the_image(string? before, string? after, bool isConditional)
    {
        _path = "/app/data";
        CreateAndWrite(spec => Above(spec, before));
        Cluster.Update(_app, spec => Above(spec, after));

        var mount = Cluster.AssignmentOf(Running).Template.Container.Mounts.Single(one => one.Target == _path);
        Assert.That(mount.Volume!.Labels.ContainsKey(StackLabels.IfDeclared), Is.EqualTo(isConditional));

        static ServiceSpec Above(ServiceSpec spec, string? name) =>
            VolumeCluster.Mounting(spec, name is null ? [] : [VolumeCluster.Named(name) with { Target = "/app" }]);
    }

    [TestCase("/data", true), TestCase("/data/17", false)]
    public void A_new_mount_is_refused_only_at_the_data_directory_of_the_working_server(string directory, bool isRefused)
    {
        (_isDatabase, Cluster.ClaimOf) = (true, container => new() { Target = container.Image == "db:17" ? directory : "/data", Server = DatabaseKind.Postgres });
        CreateAndWrite();
        Cluster.Update(_app, spec => WithImage(spec, "db:17"));
        var old = State.Service(_app)!;
        var next = old with { Spec = VolumeCluster.Mounting(old.Spec, VolumeCluster.Named("new") with { Target = "/data" }) };

        Assert.That(KeptDatabases.Problem(State, next), isRefused ? Is.Not.Null : Is.Null);
    }

    [TestCase(true, UpdateState.Paused), TestCase(false, UpdateState.RollbackStarted)]
    public void An_automatic_rollback_does_not_run_the_old_image_on_the_files_of_the_failed_one(bool hasImageFiles, UpdateState result)
    {
        _hasImageFiles = hasImageFiles;
        Create(spec => spec with { Update = new() { Order = UpdateOrder.StartFirst, FailureAction = FailureAction.Rollback } });
        Cluster.Plane.UpdateService(_app, spec => WithImage(spec, "app:2"), template: true);
        Cluster.Plane.Settle();
        var next = Cluster.Plane.Wanted(_app).Single(task => task.RunningSince is null);
        _writesWhenStopped = true;

        Cluster.Report(next, TaskState.Failed);
        Cluster.Plane.Settle();
        Assert.That(State.Service(_app)!.UpdateStatus!.State, Is.EqualTo(result));
    }

    [Test]
    public void The_files_of_an_image_that_first_writes_while_it_is_rolled_back_are_kept_apart([Values] bool hasImageFiles)
    {
        _hasImageFiles = hasImageFiles;
        Create(spec => spec with { Update = new() { Order = UpdateOrder.StartFirst } });
        Cluster.Plane.UpdateService(_app, spec => WithImage(spec, "app:2"), template: true);
        Cluster.Plane.Settle();
        var failed = Cluster.Plane.Wanted(_app).Single(task => task.RunningSince is null);
        Cluster.Report(failed, TaskState.Starting);
        Cluster.Plane.Apply([.. Revisions.RollBack(State, State.Service(_app)!, "it is unhealthy", Cluster.Plane.Now)]);

        _written.Add(_mounted[failed.Id]);
        Cluster.Report(State.Task(failed.Id)!, TaskState.Shutdown);
        Cluster.Run();
        Assert.That(State.Volumes.Values.Select(copy => copy.EngineName), Does.Contain(_mounted[failed.Id]));
        Assert.That((_mounted[Running.Id] != _mounted[failed.Id], Problems.Length == 1), Is.EqualTo((hasImageFiles, hasImageFiles)));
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

    [TestCase("app:2", true, false, "would hide"), TestCase("app:2", false, true, null), TestCase(null, true, true, "would hide")]
    [TestCase("app:2", null, true, "could not compare"), TestCase("app:2", null, false, null), TestCase(null, null, true, null)]
    [TestCase("app:built", true, true, null, Description = "it is not pushed yet")]
    public async Task A_new_image_is_not_hidden_by_the_files_of_the_old_one(string? image, bool? hasOtherFiles, bool hasImageFiles, string? refusal)
    {
        _hasImageFiles = hasImageFiles;
        CreateAndWrite();
        var old = State.Service(_app)!;
        var spec = old.Spec with { Template = old.Spec.Template.MapContainers(container => container with { Image = image ?? container.Image, Env = ["A=1"] }) };

        await Assert.ThatAsync(() => CheckImageAsync(old with { Spec = spec }, hasOtherFiles),
            refusal is null ? Throws.Nothing : Throws.Exception.Message.Contains(refusal).And.Message.Contains("--storage /data:backing=managed"));
    }

    [Test]
    public async Task No_node_is_asked_about_an_image_that_the_cluster_does_not_allow()
    {
        CreateAndWrite();
        Cluster.Plane.Apply(Change.Create(Serialization.SampleValue.Of<AccessSettings>() with { AllowedRegistries = ["registry.test"] }));
        var old = State.Service(_app)!;

        await Assert.ThatAsync(() => CheckImageAsync(old with { Spec = WithImage(old.Spec, "app:2") }, hasOtherFiles: true),
            Throws.Exception.Message.Contains("not from an allowed registry"));
    }

    [TestCase("database"), TestCase("managed"), TestCase("none"), TestCase("unnamed")]
    public async Task A_database_or_a_stated_choice_accepts_any_image(string choice)
    {
        (_isDatabase, _hasImageFiles) = (choice == "database", true);
        CreateAndWrite();
        var old = State.Service(_app)!;
        var spec = choice switch { "database" => old.Spec, "unnamed" => Unnamed(old.Spec), _ => Stating(old.Spec, $"/data:backing={choice}") };

        await Assert.ThatAsync(() => CheckImageAsync(old with { Spec = WithImage(spec, "app:2") }, hasOtherFiles: true), Throws.Nothing);
    }

    [Test]
    public async Task A_service_that_is_created_again_does_not_serve_the_files_of_another_image()
    {
        CreateAndWrite();
        var old = State.Service(_app)!;
        Cluster.Remove(_app);

        await Assert.ThatAsync(() => CheckImageAsync(old with { Id = new("again"), Spec = WithImage(old.Spec, "app:2") }, hasOtherFiles: true),
            Throws.Exception.Message.Contains("would hide"));
    }

    [Test]
    public void An_owner_is_read_in_the_short_form_too()
    {
        var owner = new ImageVolumeOwner { Service = "app", Slot = 1, Path = "/data", IsDatabase = true };
        var full = owner with { MountAbove = "", LacksServerData = true, Image = "app:1", ImageId = "sha256:1" };

        Assert.That(ImageVolumeOwner.FromText("app\t1\t\t/data\tTrue\tFalse"), Is.EqualTo(owner));
        Assert.That((owner.ToText().Split('\t').Length, ImageVolumeOwner.FromText(full.ToText())), Is.EqualTo((6, full)));
    }

    [TestCase(false), TestCase(true)]
    public void The_migration_completes_an_owner_and_retires_a_copy_that_a_stated_volume_has_replaced(bool isReplaced)
    {
        _isDatabase = true;
        CreateAndWrite(spec => isReplaced ? Unnamed(spec) : spec);
        var copy = State.Volumes.Values.Single();
        Cluster.Plane.Apply(Change.Update(copy with { Owner = copy.Owner! with { MountAbove = null } }));

        var migrated = (Volume)EarlierImageVolumes.Migrate(State, Cluster.Plane.Now).Single().Value!;
        Assert.That((migrated.Owner!.MountAbove, migrated.IsStale), Is.EqualTo(("", isReplaced)));
    }

    [Test]
    public void A_replacement_that_waits_for_its_predecessors_port_is_not_told_to_change_it()
    {
        var port = new PortConfig { Target = 80, Published = 8080, Mode = PublishMode.Host };
        CreateAndWrite(spec => spec with { Endpoint = new() { Ports = [port] } });
        Cluster.Plane.UpdateService(_app, same => same, template: true);
        Cluster.Plane.Settle();

        Assert.That(Cluster.ReasonOf(_app), Does.Contain("which its predecessor holds").And.Not.Contain("publish another port"));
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

    [TestCase(true, false, 0), TestCase(true, true, 1), TestCase(false, true, 0)]
    public void Only_a_lasting_outage_of_the_engine_counts_as_a_dead_host(bool isCache, bool lasts, int running)
    {
        CreateAndWrite(isCache ? AsCache : null);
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
        var data = CreateAndWrite(AsCache);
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
    public void Only_a_cache_continues_without_a_deleted_volume(bool isCache)
    {
        CreateAndWrite(isCache ? AsCache : null);
        Cluster.Run();
        var copy = State.Volumes.Values.Single();
        Assert.That(copy.IsActive, "a node lists an anonymous volume only once it has an identity");

        Cluster.AddToEngine("a", copy.EngineName, copy.Id);
        Cluster.Run();
        Cluster.Report("a", _ => new());
        Cluster.Run();

        Assert.That(State.Volumes.Values.Any(other => other.IsActive), Is.EqualTo(!isCache));
    }

    [Test]
    public void After_a_cluster_restore_a_missing_cache_waits_for_the_reports_of_other_nodes()
    {
        CreateAndWrite(AsCache);
        var copy = State.Volumes.Values.Single();
        Cluster.AddToEngine("a", copy.EngineName, copy.Id);
        Cluster.Plane.ChangeNode("b", PendingReports.MarkUnreported);
        Cluster.Run();
        Cluster.Report("a", _ => new());
        Cluster.Run();
        Assert.That(State.Volumes.Values.Single().IsActive);

        Cluster.Report("b", _ => new());
        Cluster.Run();
        Assert.That(State.Volumes.Values.Any(other => other.IsActive), Is.False);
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
        var data = CreateAndWrite(AsCache);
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

    private static ServiceSpec WithImage(ServiceSpec spec, string image) =>
        spec with { Template = spec.Template.MapContainers(container => container with { Image = image }) };

    private static ServiceSpec AsCache(ServiceSpec spec) => WithImage(spec, "redis:8");

    private static ServiceSpec Stating(ServiceSpec spec, string item) => spec with { Labels = spec.Labels.SetItem(ServiceOptions.Storage.Label, item) };

    private static ServiceSpec Unnamed(ServiceSpec spec) => VolumeCluster.Mounting(spec, new Mount { Type = MountType.Volume, Target = "/data" });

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
                .FirstOrDefault(mount => MountSources.Normalize(mount.Target) == _path && mount is not { Type: MountType.Volume, Source: "" })?.Source ?? anonymous;
        var hasStarted = state is TaskState.Running or TaskState.Complete or TaskState.Failed || task.RunningSince is not null;
        if (_mounted[task.Id] != anonymous)
            return [];
        if (_writesWhenStopped && hasStarted && state.IsTerminal())
            _written.Add(anonymous);
        return [new() { Path = _path, EngineName = anonymous, IsWritten = _written.Contains(anonymous), IsOfDatabase = _isDatabase, HasImageFiles = _hasImageFiles }];
    }

    /// <param name="hasOtherFiles">null if the node does not report</param>
    private Task CheckImageAsync(Service next, bool? hasOtherFiles)
    {
        var store = new StateStore();
        store.Reset(State);
        ImageFilesReport[] reports = hasOtherFiles is { } differ ? [new() { HasOtherFiles = differ }] : [];
        var manager = new ManagerContext(store, null!, null!, null!, TimeProvider.System, null!)
        {
            Stats = null!, Streams = new ScriptedNodes((_, _, stream) => ScriptedNodes.SendAsync(stream, reports)), BuiltImages = ["app:built"],
        };
        return KeptImageFiles.RequireNoneAsync(manager, next, CancellationToken.None);
    }
}
