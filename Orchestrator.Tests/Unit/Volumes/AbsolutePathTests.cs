using Orchestrator.Control.Volumes;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Volumes;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class AbsolutePathTests
{
    private const string Database = "db: volumes: [/srv/db:/data]";
    private const string Web = "web: volumes: [/srv/db:/data], deploy: {replicas: 2}";
    private const string WayOut = "swarmnet.volume-failover";

    private CommandCluster _shop = null!;
    private bool _isShared;
    private string _nodeWithContent = "c";
    private string _nodeWithoutPath = "";

    private HostPathPin? Pin => HostPathPins.Of(_shop.Cluster.State, _shop.Cluster.State.Service(_shop.IdOf("db"))!.Spec);

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with
        {
            Streams = new ScriptedNodes((node, _, stream) => ScriptedNodes.SendAsync(stream, new PathReport
            {
                HasAll = node.Value == _nodeWithContent, HasMissing = node.Value == _nodeWithoutPath, OnLocalDisk = !_isShared,
            })),
        };
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task A_new_service_starts_where_its_path_has_content_and_waits_for_that_node()
    {
        Assert.That(await _shop.DeployAsync(Database), Does.Contain("shop_db writes to /srv/db"));
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("c"));
        await _shop.DeployAsync($"{Database}, user: ann");
        await _shop.RunAsync("node update --availability drain c");
        Assert.That(Pin, Has.Property("IsConfirmed").True);
        Assert.That(_shop.NodesOf("db"), Does.Not.Contain("a").And.Not.Contain("b"));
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
        Assert.That(Pin, Is.Null);
    }

    [TestCase("", Web)]
    [TestCase("", Web, "reader: volumes: ['/srv/db:/data:ro']")]
    [TestCase("a", "web: volumes: [/srv/db:/data], deploy: {replicas: 2, placement: {constraints: [node.id!=a]}}")]
    public async Task Replicas_spread_if_every_eligible_node_has_the_path(string without, params string[] services)
    {
        _nodeWithoutPath = without;
        Assert.That(await _shop.DeployAsync(services),
            Does.Contain("shop_web is not bound to a node by /srv/db").And.Contain("content only on c").And.Not.Contain("stays on"));
        Assert.That(_shop.NodesOf("web"), Has.Length.EqualTo(2).And.Unique);
        await _shop.DeployAsync(services);
        Assert.That(HostPathPins.RecordsIn(_shop.Cluster.State, ""), Is.Empty);
    }

    [TestCase("a", Web)]
    [TestCase("", Web, Database)]
    [TestCase("", "web: volumes: [/srv/db:/data]")]
    [TestCase("", "web: volumes: [/srv/db:/data], deploy: {replicas: 2, placement: {constraints: [node.id==c]}}")]
    [TestCase("", "web: volumes: [/srv/shop/logs:/data], deploy: {replicas: 2}")]
    [TestCase("", "web: volumes: [/srv/db:/data, ./logs:/logs], deploy: {replicas: 2}")]
    public async Task Other_writers_are_bound_and_the_command_names_the_label(string without, params string[] services)
    {
        _nodeWithoutPath = without;
        Assert.That(await _shop.DeployAsync(services), Does.Contain(WayOut));
        Assert.That(HostPathPins.RecordsIn(_shop.Cluster.State, "").Select(record => record.Key), Does.Contain("shop_web"));
    }

    [Test]
    public async Task Replicas_stay_with_a_path_that_is_bound_already([Values("db", "web")] string first, [Values] bool isRemoved)
    {
        await _shop.DeployAsync($"{first}: volumes: [/srv/db:/data]");
        if (isRemoved)
            _shop.Cluster.Remove(_shop.IdOf(first));
        string[] services = first == "db" && !isRemoved ? [Database, Web] : [Web];
        Assert.That(await _shop.DeployAsync(services), Does.Contain(WayOut));
        Assert.That(_shop.NodesOf("web"), Is.EqualTo("cc"));
    }

    [TestCase("service scale -d shop_db=2", "db")]
    [TestCase("service create -d --no-resolve-image --name shop_web --replicas 2 --mount type=bind,src=/srv/db,dst=/data app", "web")]
    public async Task A_service_command_names_the_label_that_lets_replicas_leave(string command, string name)
    {
        await _shop.DeployAsync(Database);
        Assert.That(await _shop.SucceedAsync(command), Does.Contain(WayOut));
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

    [TestCase("db: volumes: ['/srv/db:/data:ro']", "which has content only on c")]
    [TestCase(Database + ", deploy: {placement: {constraints: [node.hostname==b]}}", "starts on node b, but /srv/db has content only on c")]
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
        Assert.That(Pin, Is.Null);
    }

    [Test]
    public async Task An_existing_service_keeps_its_placement()
    {
        await _shop.DeployAsync("db: user: ann");
        Assert.That(await _shop.DeployAsync(Database, "cache: volumes: [/srv/db:/data]"), Does.Contain("shop_db is not bound to a node by /srv/db"));
        Assert.That(Pin, Is.Null);
    }
}
