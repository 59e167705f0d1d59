using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;
using Orchestrator.Executable.Configuration;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>The project folder is on node b, which is the busiest, so an unbound task would avoid it.</summary>
internal sealed class BoundPathTests
{
    private const string Database = "db: volumes: ['./pg:/data']";
    private const string Archiver = "wal: volumes: [{type: bind, source: ./pg/wal/, target: /wal, read_only: true}]";

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        Cluster.Plane.AddService("load", 3, spec => VolumeCluster.Only(spec, "b"));
        Cluster.Run(rounds: 2);
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("./pg:/data")]
    [TestCase("./app.conf:/app.conf:ro")]
    [TestCase("../pg:/data")]
    [TestCase("/srv/shop/pg:/data")]
    [TestCase("./pg-{{.Task.Slot}}:/data")]
    public async Task All_replicas_run_where_the_project_folder_is(string mount)
    {
        var warnings = await _shop.DeployAsync($"db: volumes: ['{mount}'], deploy: {{replicas: 3}}");
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("bbb"));
        Assert.That(warnings.Contains("all replicas of shop_db", StringComparison.Ordinal), Is.EqualTo(mount.EndsWith(":ro", StringComparison.Ordinal)));
    }

    [TestCase("/mnt/pg", "replicas: 3", true)]
    [TestCase("./pg", "replicas: 3", true)]
    [TestCase("./pg", "replicas: 3, labels: {swarmnet.volume-failover: 'true'}", false)]
    [TestCase("./pg", "replicas: 3, placement: {max_replicas_per_node: 1}", false)]
    [TestCase("./pg", "mode: global", false)]
    public async Task Paths_that_every_node_has_are_not_bound(string source, string deploy, bool isShared)
    {
        _shop.IsFolderShared = isShared;
        _shop.ReportPaths(_ => new PathReport { OnLocalDisk = !isShared });
        await _shop.DeployAsync($"db: volumes: ['{source}:/data'], deploy: {{{deploy}}}");
        Assert.That(_shop.NodesOf("db"), Is.EquivalentTo("abc"));
    }

    [Test]
    public async Task A_drain_warns_and_the_task_waits_for_its_node()
    {
        await _shop.DeployAsync(Database);
        Assert.That(VolumeFailover.IsPinnedByData(Cluster.State, Cluster.Plane.Running(_shop.IdOf("db")).Single()));
        Assert.That(await _shop.SucceedAsync("node drain -d b"), Does.Contain("path /srv/shop/pg is on node b").And.Contain("will wait"));
        Assert.That(Cluster.ReasonOf(_shop.IdOf("db")), Does.StartWith("path /srv/shop/pg is on node b, which is drained"));
        Cluster.Set(Availability.Active, "b");
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("b"));
    }

    [Test]
    public async Task The_node_and_the_source_survive_a_removal_and_a_deployment_from_another_checkout([Values] bool removes)
    {
        await _shop.DeployAsync(Database);
        await _shop.SucceedAsync(removes ? "service rm shop_db" : "service scale -d shop_db=0");
        (_shop.Hostname, _shop.Folder) = ("c", "/home/bob/shop");
        Assert.That(await _shop.DeployAsync(Database), Does.Contain("./pg stays at /srv/shop/pg on node b"));
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("b"));
        Assert.That(Cluster.State.Service(_shop.IdOf("db"))!.Spec.Template.Container.Mounts[0].Source, Is.EqualTo("/srv/shop/pg"));
    }

    [TestCase("/srv/shop/live/pg", "/srv/shop/live/pg"), TestCase("./pg", "/home/bob/shop/pg")]
    public async Task A_path_that_loses_a_folder_in_another_checkout_is_refused_and_each_way_forward_works(string path, string expected)
    {
        await _shop.DeployAsync("db: volumes: ['./live/pg:/data']");
        _shop.Folder = "/home/bob/shop";
        var refused = await _shop.RunAsync(
            "stack deploy -d --resolve-image never shop", "services: {db: {image: app, network_mode: host, volumes: ['./pg:/data']}}");
        Assert.That(refused.Error, Does.Contain("writes to /srv/shop/live/pg, and would start without that data on ./pg"));
        if (path == "./pg")
            await _shop.SucceedAsync(refused.Error.Split("first run swarmnet ")[1].Split('\n')[0] + " -d");
        await _shop.DeployAsync($"db: volumes: ['{path}:/data']");
        Assert.That((Cluster.State.Service(_shop.IdOf("db"))!.Spec.Template.Container.Mounts[0].Source, _shop.NodesOf("db")), Is.EqualTo((expected, "b")));
    }

    [TestCase("", true), TestCase("copied", true), TestCase("moved", false), TestCase("empty", false), TestCase("unchanged", false)]
    public async Task Another_path_in_the_same_checkout_does_not_leave_data_behind(string old, bool isRefused)
    {
        await _shop.DeployAsync(Database);
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with
        {
            Streams = new ScriptedNodes((_, request, stream) => ScriptedNodes.SendAsync(stream, new PathReport
            {
                OnLocalDisk = true, IsUnchanged = old == "unchanged",
                HasAll = ((PathStreamRequest)request).Paths.All(
                    path => path == "/srv/shop/pg" ? old is not ("empty" or "moved") : old is "moved" or "copied"),
            })),
        };
        var outcome = await _shop.RunAsync(
            "stack deploy -d --resolve-image never shop", "services: {db: {image: app, network_mode: host, volumes: ['./db:/data']}}");
        Assert.That(outcome.ExitCode, Is.EqualTo(isRefused ? 4 : 0), outcome.Error);
    }

    [Test]
    public async Task An_unbound_folder_of_an_earlier_version_is_not_replaced_by_an_empty_project_path()
    {
        Cluster.Create(
            "shop_db", new() { Type = MountType.Bind, Source = "/srv/old/pg/17", Target = "/data/17" },
            change: spec => spec with { Labels = spec.Labels.Add(StackLabels.Namespace, "shop") });
        var outcome = await _shop.RunAsync(
            "stack deploy -d --resolve-image never shop", "services: {db: {image: app, network_mode: host, volumes: ['./pg:/data']}}");
        Assert.That(outcome.Error, Does.Contain("writes to /srv/old/pg/17, and would start without that data on ./pg"));
    }

    [Test]
    public async Task A_system_directory_around_a_bound_path_binds_nothing()
    {
        await _shop.DeployAsync("db: volumes: ['./pg:/data', '/:/host']", "agent: volumes: ['/srv:/host'], deploy: {replicas: 2}");
        Assert.That(_shop.NodesOf("agent"), Is.EquivalentTo("ac"));
        Assert.That(PathCopies.All(Cluster.State).Select(copy => copy.HostPath!.Source), Is.EqualTo(["/srv/shop/pg"]));
    }

    [Test]
    public async Task A_path_keeps_its_folder_if_the_Compose_file_has_moved_in_another_checkout()
    {
        await _shop.DeployAsync("db: volumes: ['./live/pg:/data']");
        _shop.Folder = "/home/bob/shop/live";
        Assert.That(await _shop.DeployAsync(Database), Does.Contain("./pg stays at /srv/shop/live/pg"));
    }

    [Test]
    public async Task Later_services_join_the_path_that_they_share()
    {
        await _shop.DeployAsync(Database);
        _shop.Hostname = "c";
        await _shop.DeployAsync(Database, Archiver);
        await _shop.SucceedAsync("service create -d --no-resolve-image --name shop_dump --mount type=bind,src=/srv/shop/pg,dst=/pg app");
        Assert.That(_shop.NodesOf("db", "wal", "dump"), Is.EqualTo("bbb"));
    }

    [Test]
    public async Task A_nested_path_added_in_another_checkout_stays_inside_the_bound_one()
    {
        await _shop.DeployAsync(Database);
        (_shop.Hostname, _shop.Folder) = ("c", "/home/bob/shop");
        await _shop.DeployAsync(Database, Archiver);
        Assert.That(_shop.NodesOf("wal"), Is.EqualTo("b"));
        Assert.That(Cluster.State.Service(_shop.IdOf("wal"))!.Spec.Template.Container.Mounts[0].Source, Is.EqualTo("/srv/shop/pg/wal"));
    }

    [TestCase("app: volumes: ['data:/data']", "db: volumes: ['data:/data', './conf:/conf:ro']")]
    [TestCase("app: user: app", "db: network_mode: 'service:app', volumes: ['./pg:/data']")]
    public async Task A_service_without_paths_stays_beside_the_bound_one_that_needs_it(string app, string database)
    {
        await _shop.DeployAsync(app, database);
        await _shop.SucceedAsync("service update -d --force shop_app");
        Assert.That(_shop.NodesOf("app", "db"), Is.EqualTo("bb"));
    }

    [Test]
    public async Task The_constraint_of_one_service_places_all_that_share_its_path()
    {
        Assert.That(await _shop.DeployAsync(Database, Archiver + On("c")), Does.Contain("use the files on node c"));
        Assert.That(_shop.NodesOf("db", "wal"), Is.EqualTo("cc"));
    }

    [Test]
    public async Task Constraints_that_separate_the_users_of_a_path_get_a_warning()
    {
        Assert.That(await _shop.DeployAsync(Database + On("a"), Archiver + On("c")), Does.Contain("will not see each other's files"));
        Assert.That(_shop.NodesOf("db", "wal"), Is.EqualTo("ac"));
    }

    [Test]
    public async Task A_new_constraint_does_not_take_a_task_away_from_its_data()
    {
        await _shop.DeployAsync(Database);
        Assert.That(await _shop.DeployAsync(Database + On("c")), Does.Contain("volume reset --node c /srv/shop/pg"));
        Assert.That(_shop.NodesOf("db"), Does.Not.Contain("c"));
    }

    [Test]
    public async Task The_advice_for_a_dead_node_rebinds_all_users_of_the_path()
    {
        _shop.Folder = "/srv/ann's shop";
        await _shop.DeployAsync(Database, Archiver);
        Assert.That((await _shop.RunAsync("volume reset --node a ./pg")).Error, Does.Contain("still runs on node b"));
        Cluster.Set(NodeState.Down, "b");
        await _shop.SucceedAsync(Cluster.ReasonOf(_shop.IdOf("wal")).Split("run swarmnet ")[1]);
        Cluster.Set(NodeState.Ready, "b");
        await _shop.DeployAsync(Database + ", user: other", Archiver);
        Assert.That(_shop.NodesOf("db", "wal"), Is.EqualTo("aa"));
    }

    [Test]
    public async Task Only_the_path_of_a_removed_service_can_be_unbound()
    {
        await _shop.DeployAsync(Database);
        Assert.That((await _shop.RunAsync("volume reset ./pg")).Error, Does.Contain("belongs to service shop_db"));
        await _shop.SucceedAsync("service rm shop_db");
        await _shop.SucceedAsync("volume reset ./pg");
        _shop.Hostname = "c";
        await _shop.DeployAsync(Database);
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("c"));
    }

    [Test]
    public async Task A_binding_belongs_to_its_namespace_and_a_drain_sees_it()
    {
        await _shop.SucceedAsync("namespace create blue");
        await _shop.SucceedAsync(
            "stack deploy -d --resolve-image never --namespace blue shop", "services: {db: {image: app, network_mode: host, volumes: ['./pg:/data']}}");
        var warning = await _shop.SucceedAsync("node drain -d b");
        Assert.That((await _shop.RunAsync("volume reset --node a ./pg")).Error, Does.Contain("is not bound"));
        await _shop.SucceedAsync("volume reset " + warning.Split(" volume reset ")[1].Trim());
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("a"));
    }

    [Test]
    public async Task A_client_that_is_on_no_node_gets_the_node_that_has_the_folder([Values] bool isCopiedLater)
    {
        (_shop.Hostname, _shop.RunsTasks) = ("laptop", false);
        if (isCopiedLater)
            await _shop.DeployAsync(Database, Archiver);
        _shop.ReportPaths(node => new PathReport { OnLocalDisk = true, HasMissing = node.Value != "b" });
        await _shop.DeployAsync(Database, Archiver);
        Cluster.Run();
        Assert.That(_shop.NodesOf("db", "wal"), Is.EqualTo("bb"));
    }

    [Test]
    public async Task A_service_from_before_the_upgrade_keeps_its_placement()
    {
        _shop.RunsTasks = false;
        await _shop.DeployAsync(Database);
        Cluster.ForgetVolumes(); // and the values, neither of which version 0.3 has stored
        Cluster.Plane.Apply([.. Cluster.State.Revisions.Values.Select(one => Change.Update(one with { StoredDefaults = null }))]);
        Cluster.Run();
        _shop.RunsTasks = true;
        var task = Cluster.Plane.Running(_shop.IdOf("db")).Single();

        await _shop.DeployAsync(Database, Archiver);
        Assert.That(Cluster.Plane.Running(_shop.IdOf("db")).Single().Id, Is.EqualTo(task.Id));
        Assert.That(_shop.NodesOf("wal"), Is.EqualTo(_shop.NodesOf("db")).And.Not.EqualTo("b"));
        Assert.That(VolumeFailover.IsPinnedByData(Cluster.State, task), Is.False);

        await _shop.SucceedAsync($"volume reset --node {task.NodeId} ./pg");
        Assert.That(VolumeFailover.IsPinnedByData(Cluster.State, task));
    }

    [Test]
    public async Task After_a_failover_the_binding_follows_the_newer_data()
    {
        await _shop.DeployAsync(Database);
        await _shop.SucceedAsync("service update -d --volume-failover shop_db");
        Cluster.Set(Availability.Drain, "a", "b");
        Cluster.Set(Availability.Active, "a", "b");
        await _shop.DeployAsync(Database + ", user: other");
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("c"));
    }

    [TestCase("b", "b", NodeState.Down, "dd")]
    [TestCase("b", "b", null, "dd")]
    [TestCase("b", "b", NodeState.Ready, "bb")]
    [TestCase("b", "reinstalled", NodeState.Down, "")]
    [TestCase("clone", "b", NodeState.Down, "")]
    public async Task Only_the_same_host_gets_its_paths_back_under_a_new_node_id(
        string hostname, string formerId, NodeState? oldState, string expected)
    {
        await _shop.DeployAsync(Database, Archiver);
        var description = Cluster.State.Node(new("b"))!.Description with
        {
            Hostname = hostname, Volumes = new() { FormerNodeIds = [formerId] },
        };
        Cluster.Set(oldState ?? NodeState.Down, "b");
        if (oldState is null)
            await _shop.SucceedAsync("node rm b");
        Cluster.Plane.AddNode("d", node => node with { Number = 4, Description = description });
        Cluster.Run();
        Assert.That(_shop.NodesOf("db", "wal"), Is.EqualTo(expected));
    }

    [Test]
    public void A_host_remembers_its_former_node_ids_across_memberships_and_restarts()
    {
        var directory = Directory.CreateTempSubdirectory("swarmnet-ids-").FullName;
        List<string> reported = [];
        foreach (var id in (string[])["a", "a", "b", "b", "c"])
        {
            reported.Add(string.Concat(NodeIdHistory.Record(directory, id)));
            new DataPaths(directory).DeleteMembership();
        }
        Directory.Delete(directory, recursive: true);
        Assert.That(reported, Is.EqualTo(["", "", "a", "a", "ba"]));
    }

    [TestCase(false, false, true), TestCase(true, false, false), TestCase(false, true, false)]
    public async Task An_unchanged_deployment_warns_if_a_task_still_mounts_a_replaced_path(bool isSame, bool isMissing, bool warns)
    {
        await _shop.DeployAsync(Database);
        var task = Cluster.Plane.Running(_shop.IdOf("db")).Single();
        Cluster.Plane.Apply(Change.Update(task with { Status = task.Status with { Container = new() { Pid = 7 } } }));
        _shop.ReportPaths(_ => new PathReport { AreSame = isSame, HasMissing = isMissing });
        Assert.That(await _shop.DeployAsync(Database),
            warns ? Does.Contain("service update --force shop_db") : Does.Not.Contain("--force"));
    }

    private static string On(string node) => $", deploy: {{placement: {{constraints: [node.id=={node}]}}}}";
}
