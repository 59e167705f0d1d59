using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Tests.Unit.Volumes;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class AbsolutePathTests
{
    private const string Database = "db: volumes: [/srv/db:/data]";
    private const string Web = "web: volumes: [/srv/db:/data], deploy: {replicas: 2}";
    private const string Create = "service create -d --no-resolve-image --name shop_db";
    private const string Bind = "--mount type=bind,src=/srv/db,dst=/data";
    private const string WayOut = "swarmnet.volume-failover";

    private CommandCluster _shop = null!;
    private bool _isShared;
    private string _nodeWithContent = "c";
    private string _nodeWithoutPath = "";

    private Volume? Copy => PathCopies.Of(_shop.Cluster.State, _shop.Cluster.State.Service(_shop.IdOf("db"))!.Spec).FirstOrDefault();

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.ReportPaths(node => new PathReport
        {
            HasAll = node.Value == _nodeWithContent, HasMissing = node.Value == _nodeWithoutPath, OnLocalDisk = !_isShared,
        });
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task A_new_service_starts_where_its_path_has_content_and_waits_for_that_node()
    {
        Assert.That(await _shop.DeployAsync(Database), Does.Not.Contain("/srv/db"));
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("c"));
        await _shop.DeployAsync($"{Database}, user: ann");
        await _shop.RunAsync("node update --availability drain c");
        Assert.That(Copy, Has.Property("IsCreated").True);
        Assert.That(_shop.NodesOf("db"), Does.Not.Contain("a").And.Not.Contain("b"));
    }

    [TestCase("/etc/nginx/certs", true, false), TestCase("/usr/local/etc/haproxy", true, false), TestCase("/etc/letsencrypt", false, true)]
    public async Task Configuration_that_every_node_has_binds_nothing(string target, bool isOnEveryNode, bool isBound)
    {
        _shop.ReportPaths(node => new PathReport { HasAll = isOnEveryNode || node.Value == "c", OnLocalDisk = true });
        Assert.That(await _shop.DeployAsync($"db: volumes: [/srv/conf:{target}]"), Does.Not.Contain("/srv/conf"));
        Assert.That((Copy is not null, _shop.NodesOf("db").Length), Is.EqualTo((isBound, 1)));
    }

    [TestCase("/data"), TestCase("/etcd")]
    public async Task One_replica_waits_for_a_choice_between_the_nodes_with_content(string target)
    {
        _shop.ReportPaths(node => new PathReport { HasAll = node.Value != "a", OnLocalDisk = true });
        const string Advice = "swarmnet volume reset --node NODE /srv/db";
        Assert.That(await _shop.DeployAsync("a: volumes: ['/srv/db:/data:ro']", $"db: volumes: [/srv/db:{target}]"), Does.Contain(Advice));
        Assert.That(_shop.Cluster.ReasonOf(_shop.IdOf("db")), Does.StartWith("path /srv/db is on nodes b, c").And.Contain(Advice));
        await _shop.SucceedAsync("volume reset --node c /srv/db");
        Assert.That(_shop.NodesOf("a", "db"), Is.EqualTo("cc"));
    }

    [Test]
    public async Task A_running_service_that_adds_a_path_of_several_nodes_stays_where_it_is()
    {
        _shop.ReportPaths(_ => new PathReport { HasAll = true, OnLocalDisk = true });
        await _shop.DeployAsync("db: user: ann");
        var node = _shop.NodesOf("db");
        await _shop.DeployAsync(Database);
        Assert.That((_shop.NodesOf("db"), Copy?.Hostname), Is.EqualTo((node, node)));
    }

    [Test]
    public async Task Each_replica_waits_for_the_node_of_its_own_folder()
    {
        await _shop.DeployAsync("db: volumes: ['/srv/db-{{.Task.Slot}}:/data'], deploy: {replicas: 3}");
        Assert.That(_shop.NodesOf("db"), Is.EquivalentTo("abc"));
        Assert.That(await _shop.SucceedAsync("node drain -d c"), Does.Contain("is on node c").And.Contain("will wait"));
        Assert.That(_shop.NodesOf("db"), Is.EquivalentTo("ab"));
    }

    [TestCase("apply -f /srv/shop/compose.yaml"), TestCase("stack deploy -d -c /srv/shop/compose.yaml --resolve-image never shop")]
    public async Task A_workload_stays_with_its_hostPath_PersistentVolume(string command)
    {
        await _shop.SucceedAsync(command, """
            apiVersion: v1
            kind: PersistentVolume
            metadata: {name: disk}
            spec: {storageClassName: manual, hostPath: {path: /srv/db}}
            ---
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: {name: data}
            spec: {storageClassName: manual}
            ---
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: db}
            spec:
              selector: {matchLabels: {app: db}}
              template:
                metadata: {labels: {app: db}}
                spec:
                  hostNetwork: true
                  containers: [{name: db, image: app, volumeMounts: [{name: data, mountPath: /data}]}]
                  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
            """);
        var id = _shop.Cluster.State.Services.Values.Single().Id;
        Assert.That(_shop.Cluster.NodesOf(id), Is.EqualTo("c"));

        await _shop.RunAsync("node update --availability drain c");

        Assert.That(_shop.Cluster.NodesOf(id), Does.Not.Contain("a").And.Not.Contain("b"));
    }

    [Test]
    public async Task A_workload_with_several_replicas_spreads_despite_its_hostPath()
    {
        await _shop.SucceedAsync("apply -f /srv/shop/compose.yaml", """
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: cache}
            spec:
              replicas: 2
              selector: {matchLabels: {app: cache}}
              template:
                metadata: {labels: {app: cache}}
                spec:
                  hostNetwork: true
                  containers: [{name: cache, image: app, volumeMounts: [{name: data, mountPath: /data}]}]
                  volumes: [{name: data, hostPath: {path: /srv/cache, type: DirectoryOrCreate}}]
            """);

        var id = _shop.Cluster.State.Services.Values.Single().Id;
        Assert.That(_shop.Cluster.NodesOf(id).Distinct().Count(), Is.EqualTo(2));
    }

    [TestCase("db: volumes: ['/srv/db:/data:ro']")]
    [TestCase("db: volumes: [/srv/app.sock:/app.sock, /var/log:/logs]")]
    [TestCase(Database + ", deploy: {mode: global}")]
    [TestCase(Database + ", deploy: {labels: {swarmnet.volume-failover: 'true'}}")]
    public async Task A_path_without_local_data_gets_no_home(string service)
    {
        await _shop.DeployAsync(service);
        Assert.That(Copy, Is.Null);
    }

    [TestCase("/logs", ""), TestCase("/app/storage/log", ""), TestCase("/var/cache/nginx", ""), TestCase("/var/log/app", "")]
    [TestCase("/data", ", placement: {max_replicas_per_node: 1}"), TestCase("/data", ", placement: {preferences: [{spread: node.id}]}")]
    [TestCase("/data", ", labels: {swarmnet.storage: '/data:scope=node'}"), TestCase("/data", ", labels: {swarmnet.storage: '/data:backing=remote'}")]
    public async Task Replicas_spread_with_logs_and_caches_or_if_the_service_says_so(string target, string deploy)
    {
        _nodeWithContent = "";
        var service = $"web: volumes: [/srv/db:{target}], deploy: {{replicas: 2{deploy}}}";
        Assert.That(await _shop.DeployAsync(service), Does.Not.Contain("/srv/db"));
        Assert.That(_shop.NodesOf("web"), Has.Length.EqualTo(2).And.Unique);
        await _shop.DeployAsync(service);
        _shop.Cluster.Set(NodeState.Down, _shop.NodesOf("web")[..1]);
        Assert.That((_shop.NodesOf("web").Length, PathCopies.All(_shop.Cluster.State).Any()), Is.EqualTo((2, false)));
    }

    [Test]
    public async Task Replicas_keep_the_separate_copies_that_exist_until_a_user_chooses_one()
    {
        _shop.ReportPaths(_ => new PathReport { HasAll = true, OnLocalDisk = true });
        Assert.That(await _shop.DeployAsync(Web), Does.Contain("each task of shop_web uses its own node's files"));
        Assert.That(_shop.NodesOf("web"), Has.Length.EqualTo(2).And.Unique);
        await _shop.SucceedAsync("service scale -d shop_web=0");
        await _shop.SucceedAsync("volume reset --node c /srv/db");
        await _shop.DeployAsync(Web);
        Assert.That(_shop.NodesOf("web"), Is.EqualTo("cc"));
    }

    [TestCase("", Web), TestCase("c", Web), TestCase("", Web, Database), TestCase("", Web, "reader: volumes: ['/srv/db:/data:ro']")]
    [TestCase("", "web: volumes: [/srv/db:/data], deploy: {replicas: 2, placement: {constraints: [node.id!=b]}}, user: ann", Database)]
    [TestCase("", "web: volumes: [/srv/shop/logs:/data], deploy: {replicas: 2}")]
    [TestCase("", "web: volumes: [/srv/db:/data, ./logs:/logs], deploy: {replicas: 2}")]
    [TestCase("", "web: volumes: [/srv/db:/logs], deploy: {replicas: 2}", Database)]
    [TestCase("", "web: volumes: [/srv/db:/logs], deploy: {replicas: 2, labels: {swarmnet.storage: '/logs:scope=shared'}}")]
    public async Task Replicas_see_one_copy_although_every_node_has_the_folder(string content, params string[] services)
    {
        _nodeWithContent = content;
        await _shop.DeployAsync(services);
        var nodes = _shop.NodesOf([.. services.Select(service => service.Split(':')[0])]);
        Assert.That(nodes, Is.EqualTo(new string((content + nodes)[0], services.Length + 1)));
        _shop.Cluster.Set(NodeState.Down, nodes[..1]);
        Assert.That(_shop.NodesOf("web"), Is.Empty);
    }

    [Test]
    public async Task Replicas_stay_with_a_path_that_is_bound_already([Values("db", "web")] string first, [Values] bool isRemoved)
    {
        await _shop.DeployAsync($"{first}: volumes: [/srv/db:/data]");
        if (isRemoved)
            _shop.Cluster.Remove(_shop.IdOf(first));
        string[] services = first == "db" && !isRemoved ? [Database, Web] : [Web];
        await _shop.DeployAsync(services);
        Assert.That(_shop.NodesOf("web"), Is.EqualTo("cc"));
    }

    [TestCase("service scale -d shop_db=2", "db")]
    [TestCase("service create -d --no-resolve-image --name shop_web --replicas 2 --mount type=bind,src=/srv/db,dst=/data app", "web")]
    public async Task Volume_failover_lets_replicas_leave(string command, string name)
    {
        await _shop.DeployAsync(Database);
        await _shop.SucceedAsync(command);
        await _shop.SucceedAsync($"service update -d --no-resolve-image --label-add {WayOut}=true shop_{name}");
        _shop.Cluster.Set(Availability.Drain, "c");
        Assert.That(_shop.NodesOf(name), Has.Length.EqualTo(2).And.Not.Contain("c"));
    }

    [Test]
    public async Task A_reader_runs_beside_the_writer()
    {
        await _shop.DeployAsync("a: volumes: ['/srv/db/log:/log:ro']", "b: volumes: ['/srv/db:/data:ro']", Database);
        Assert.That(_shop.NodesOf("a", "b", "db"), Is.EqualTo("ccc"));
    }

    [TestCase("db: volumes: ['/srv/db:/data:ro']", "/srv/db has content on c, but shop_db can run on other nodes")]
    [TestCase(Database + ", deploy: {placement: {constraints: [node.hostname==b]}}", "/srv/db has content on c, but shop_db can run on other nodes")]
    public async Task A_service_that_may_miss_the_content_gets_a_warning(string service, string warning) =>
        Assert.That(await _shop.DeployAsync(service), Does.Contain(warning));

    [Test]
    public async Task A_path_that_no_node_has_is_created_and_a_later_deployment_changes_nothing()
    {
        _nodeWithContent = "";
        await _shop.DeployAsync(Database);
        _nodeWithContent = _shop.NodesOf("db");
        await _shop.DeployAsync(Database);
        var service = _shop.Cluster.State.Service(_shop.IdOf("db"))!;
        Assert.That((service.Revision, service.Spec.Template.Container.Mounts.Single().Bind?.CreateMountpoint), Is.EqualTo((1, true)));
    }

    [Test]
    public async Task A_path_on_shared_storage_gets_no_home()
    {
        _isShared = true;
        await _shop.DeployAsync(Database);
        Assert.That(Copy, Is.Null);
    }

    [Test]
    public async Task A_path_that_an_earlier_version_has_left_unbound_stays_so()
    {
        var mount = new Mount { Type = MountType.Bind, Source = "/srv/db", Target = "/data" };
        _shop.Cluster.Create("shop_db", mount);
        await _shop.SucceedAsync("service update -d --user ann shop_db");
        Assert.That(await _shop.SucceedAsync($"node drain -d {_shop.NodesOf("db")}"), Does.Contain("/srv/db is not bound to node"));
        Assert.That((Copy, _shop.NodesOf("db").Length), Is.EqualTo(((Volume?)null, 1)));
    }

    [Test]
    public async Task A_service_of_any_client_waits_for_the_node_of_its_path([Values("cli", "docker", "update")] string client, [Values("c", "")] string content)
    {
        _nodeWithContent = content;
        var output = client == "docker" ? await PostAsync("db") : await _shop.SucceedAsync($"{Create} {(client == "cli" ? Bind : "")} app");
        if (client == "update")
            output = await _shop.SucceedAsync("service update -d --mount-add type=bind,src=/srv/db,dst=/data shop_db");
        _shop.Cluster.Run();
        var home = _shop.NodesOf("db");
        Assert.That(output, Does.Not.Contain("/srv/db"));
        Assert.That(home, Has.Length.EqualTo(1).And.Contain(content));
        Assert.That(await _shop.SucceedAsync($"node drain -d {home}"), Does.Contain("will wait"));
        Assert.That(_shop.NodesOf("db"), Is.Empty);
    }

    [TestCase(Bind, true), TestCase($"{Bind} --label swarmnet.semantics=swarm", false), TestCase($"{Bind} --volume-failover", false)]
    [TestCase($"{Bind},ro", false), TestCase("--mount type=bind,src=/var/log,dst=/logs --mount type=bind,src=/dev/fuse,dst=/fuse", false)]
    public async Task A_service_without_local_data_fails_over_without_a_warning(string flags, bool isShared)
    {
        (_isShared, _nodeWithContent) = (isShared, "");
        Assert.That(await _shop.SucceedAsync($"{Create} {flags} app"), Is.Empty);
        Assert.That(await _shop.SucceedAsync($"node drain -d {_shop.NodesOf("db")}"), Does.Not.Contain("/srv/db"));
        Assert.That(_shop.NodesOf("db"), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task A_new_constraint_does_not_take_a_first_task_that_is_still_starting_from_its_path()
    {
        _shop.RunsTasks = false;
        await _shop.SucceedAsync($"{Create} {Bind} app");
        _shop.Cluster.Plane.Settle();
        var first = _shop.Cluster.Plane.Wanted(_shop.IdOf("db")).Single();
        _shop.Cluster.Report(first, TaskState.Starting);

        await _shop.SucceedAsync("service update -d --constraint-add node.id!=c shop_db");
        _shop.Cluster.Plane.Settle();
        Assert.That(_shop.Cluster.State.Tasks.Values.Select(task => task.NodeId?.Value), Has.None.EqualTo("a").And.None.EqualTo("b"));
    }

    [Test]
    public async Task A_path_is_bound_if_no_node_responds()
    {
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with { Streams = new UnreachableNodes() };
        await _shop.SucceedAsync($"{Create} {Bind} app");
        Assert.That(Copy, Has.Property("IsCreated").True);
    }

    [Test]
    public async Task The_label_for_Swarm_mode_releases_the_path_until_it_is_removed()
    {
        await _shop.SucceedAsync($"{Create} {Bind} app");
        await _shop.SucceedAsync("service update -d --label-add swarmnet.semantics=swarm shop_db");
        _shop.Cluster.Set(Availability.Drain, "c");
        var home = _shop.NodesOf("db");
        await _shop.SucceedAsync("service update -d --label-rm swarmnet.semantics shop_db");
        Assert.That(home, Is.AnyOf("a", "b").And.EqualTo(Copy?.Hostname));
    }

    [Test]
    public async Task The_services_of_a_stack_get_one_node_in_any_order([Values] bool isReaderFirst)
    {
        _nodeWithContent = "";
        string[] names = isReaderFirst ? ["reader", "db"] : ["db", "reader"];
        foreach (var name in names)
        {
            await PostAsync(name, isReadOnly: name == "reader", constraint: name == "reader" ? "node.id==b" : "node.id!=d");
            _shop.Cluster.Plane.Settle();
        }
        _shop.Cluster.Run();
        Assert.That(_shop.NodesOf("db", "reader"), Is.EqualTo("bb"));
    }

    [Test]
    public async Task A_path_without_content_goes_to_a_node_that_can_take_the_task([Values("a", "b", "c")] string free)
    {
        _nodeWithContent = "";
        const string Port = "--publish mode=host,target=80,published=80";
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name web --mode global --constraint node.id!={free} {Port} app");
        _shop.Cluster.Plane.AddService("load", 3, spec => VolumeCluster.Only(spec, free));
        _shop.Cluster.Run();
        _shop.RunsTasks = false;
        await _shop.SucceedAsync($"{Create} {Bind} {Port} app");
        _shop.Cluster.Plane.Settle();
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name shop_reader {Bind},ro app");
        _shop.Cluster.Run();
        Assert.That((_shop.NodesOf("db"), _shop.NodesOf("reader")), Is.EqualTo((free, free)));
    }

    [Test]
    public async Task A_new_service_waits_for_the_drained_node_that_has_its_data()
    {
        _shop.Cluster.Set(Availability.Drain, "c");
        await _shop.SucceedAsync($"{Create} {Bind} app");
        Assert.That(_shop.Cluster.ReasonOf(_shop.IdOf("db")), Does.StartWith("path /srv/db is on node c, which is drained"));
    }

    [Test]
    public async Task A_removed_service_returns_to_its_path_although_it_gains_a_project_path()
    {
        await _shop.DeployAsync(Database);
        _shop.Cluster.Remove(_shop.IdOf("db"));
        await _shop.DeployAsync("db: volumes: [/srv/db:/data, ./logs:/logs]");
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("c"));
    }

    /// <summary>As <c>docker stack deploy</c> creates each service.</summary>
    private async Task<string> PostAsync(string name, bool isReadOnly = false, string constraint = "node.id!=d")
    {
        _shop.Host.Client.DefaultRequestHeaders.UserAgent.ParseAdd("Docker-Client/28.0.0");
        return (await _shop.Host.PostAsync("/services/create", $$"""
            {"Name":"shop_{{name}}","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"Placement":{"Constraints":["{{constraint}}"]},
             "ContainerSpec":{"Image":"app","Mounts":[{"Type":"bind","Source":"/srv/db","Target":"/d","ReadOnly":{{(isReadOnly ? "true" : "false")}} }]} } }
            """)).Body;
    }
}
