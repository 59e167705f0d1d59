namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Replicas that mount one named volume.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SharedCopyTests
{
    private const string Create = "service create -d --no-resolve-image --replicas 3 --name";
    private const string Data = "--mount src=data,dst=/data";
    private const string Cache = "--mount src=cache,dst=/var/cache/app";
    private const string Swarm = "--label swarmnet.semantics=swarm";

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    private string Nodes => _shop.NodesOf("web");

    [SetUp]
    public async Task StartAsync() => _shop = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task Writers_share_one_copy_through_updates_scaling_and_removal()
    {
        Assert.That(await _shop.SucceedAsync($"{Create} shop_web {Data} app"), Is.Empty);
        var home = Nodes[0];
        foreach (var command in (string[])["update -d --force shop_web", "rollback -d shop_web", "scale -d shop_web=5", "rm shop_web"])
        {
            await _shop.SucceedAsync($"service {command}");
            Assert.That(Cluster.Copies, Is.EqualTo([$"data {home}"]));
            Assert.That(Cluster.State.UnscheduledTasks, Is.Empty);
        }
        await _shop.SucceedAsync($"{Create} shop_web {Data} app");
        Assert.That(Nodes, Is.EqualTo(new string(home, 3)));
    }

    [TestCase("PGDATA=/var/lib/postgresql/data"), TestCase("MARIADB_VERSION=11.4")]
    public async Task A_variable_that_is_meant_for_a_database_does_not_split_the_volume(string variable)
    {
        await _shop.SucceedAsync($"{Create} shop_web {Data} --env {variable} app");
        Assert.That(Cluster.Copies, Has.Length.EqualTo(1));
    }

    [Test]
    public async Task A_cache_does_not_tie_replicas_to_a_node()
    {
        await _shop.SucceedAsync($"{Create} shop_web {Cache} app");
        Assert.That(Nodes, Is.EquivalentTo("abc"));

        Cluster.Set(NodeState.Down, "c");

        Assert.That(Cluster.State.UnscheduledTasks, Is.Empty);
        Assert.That(Nodes.Replace("c", "", StringComparison.Ordinal), Has.Length.EqualTo(3));
    }

    [TestCase($"{Cache} {Data}"), TestCase($"{Cache} --storage /var/cache/app:scope=shared"), TestCase("--mount src=cache,dst=/var/cached")]
    [TestCase("--mount src={{.Service.Name}},dst=/data")]
    public async Task A_cache_beside_data_or_with_a_stated_scope_is_shared(string flags)
    {
        await _shop.SucceedAsync($"{Create} shop_web {flags} app");
        Assert.That(Nodes.Distinct(), Has.Exactly(1).Items);
    }

    [TestCase($"{Data} --env PGDATA=/data/pg app")]
    [TestCase($"{Data} {Swarm} app")]
    [TestCase($"{Data} --volume-failover app")]
    [TestCase($"{Data},ro app")]
    [TestCase($"{Data} --publish mode=host,target=80,published=80 app")]
    [TestCase($"{Data} --replicas-max-per-node 2 app")]
    [TestCase($"{Data} --placement-pref spread=node.labels.zone app")]
    [TestCase($"{Data} --strategy spread app")]
    [TestCase($"{Data} --affinity service!=~self app")]
    [TestCase($"{Data} --single-writer /data --replicas-max-per-node 1 app")]
    [TestCase($"{Data} redis")]
    [TestCase("--mount src=data,dst=/var/lib/postgresql/data --single-writer none postgres")]
    [TestCase("--mount src=data-{{.Task.Slot}},dst=/data app")]
    public async Task Other_replicas_keep_a_copy_per_node(string arguments)
    {
        await _shop.SucceedAsync($"{Create} shop_web {arguments}");
        Assert.That(Nodes, Is.EquivalentTo("abc"));
        Assert.That(Cluster.Copies, Has.Length.EqualTo(3));
    }

    [TestCase($"--mode global {Data}"), TestCase($"--replicas 3 {Data},volume-driver=rclone")]
    public async Task Global_services_and_shared_drivers_use_every_node(string flags)
    {
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name shop_web {flags} app");
        Assert.That(Nodes, Is.EquivalentTo("abc"));
    }

    [Test]
    public async Task The_failover_of_the_cluster_keeps_a_copy_per_node()
    {
        await _shop.SucceedAsync("update --volume-failover");
        await _shop.SucceedAsync($"{Create} shop_web {Data} app");
        Assert.That(Nodes, Is.EquivalentTo("abc"));
    }

    [Test]
    public void A_stored_service_keeps_a_copy_per_node() =>
        Assert.That(Cluster.NodesOf(Cluster.Create("web", VolumeCluster.Named("data"), replicas: 3)), Is.EquivalentTo("abc"));

    [Test]
    public async Task Readers_in_the_stack_see_the_copy_of_the_writers()
    {
        await _shop.DeployAsync("a: volumes: ['data:/data:ro'], deploy: {replicas: 2}", "web: volumes: ['data:/data'], deploy: {replicas: 2}");
        Assert.That(_shop.NodesOf("a", "web"), Is.EqualTo(new string(Nodes[0], 4)));
    }

    [Test]
    public async Task Existing_copies_stay_and_no_further_one_is_created([Values] bool areRecorded)
    {
        Cluster.Set(Availability.Pause, "c");
        if (areRecorded)
            Cluster.Remove(Cluster.Create("old", VolumeCluster.Named("data"), replicas: 2));
        Cluster.AddToEngine("a", "data");
        Cluster.AddToEngine("b", "data");
        Cluster.Set(Availability.Active, "c");
        Assert.That(await _shop.SucceedAsync($"{Create} shop_web {Data} app"), Does.Contain("separate copies of volume data on a, b"));
        Assert.That(Nodes, Has.Length.EqualTo(3));
        Assert.That(Cluster.Copies, Is.EqualTo(["data a", "data b"]));
    }

    [Test]
    public async Task Logs_and_caches_spread_when_they_are_scaled_up_unless_one_replica_reads_them(
        [Values("/var/cache/app", "/app/logs")] string target, [Values] bool hasReader)
    {
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name shop_web --mount src=files,dst={target} app");
        if (hasReader)
            await _shop.SucceedAsync($"service create -d --no-resolve-image --name shop_shipper --mount src=files,dst=/in,ro app");
        await _shop.SucceedAsync("service scale -d shop_web=3");
        Assert.That(Nodes.Distinct().Count(), Is.EqualTo(hasReader ? 1 : 3));
    }

    [Test]
    public async Task The_advice_merges_separate_copies([Values("a", "c")] string node, [Values] bool isOneDrained)
    {
        await _shop.SucceedAsync($"{Create} shop_web {Data} {Swarm} app");
        var advice = await _shop.SucceedAsync("service update -d --label-rm swarmnet.semantics shop_web");
        var reset = advice.Split("run swarmnet ")[1].Trim().Replace("NODE", node, StringComparison.Ordinal);
        Assert.That((await _shop.RunAsync(reset)).Error, Does.Contain("scale it to 0"));
        Cluster.Set(isOneDrained ? Availability.Drain : Availability.Active, "b");

        await _shop.SucceedAsync("service scale -d shop_web=0");
        await _shop.SucceedAsync(reset);
        await _shop.SucceedAsync("service scale -d shop_web=4");

        Assert.That(Nodes, Is.EqualTo(new string(node[0], 4)));
        Assert.That(Cluster.Copies.Where(copy => copy.EndsWith("stale", StringComparison.Ordinal)), Has.Exactly(2).Items);
    }

    [Test]
    public async Task A_reset_beside_running_replicas_replaces_only_the_lost_copy()
    {
        await _shop.SucceedAsync($"{Create} shop_web {Data} {Swarm} app");
        Cluster.Set(NodeState.Down, "c");
        await _shop.SucceedAsync("volume reset --node a data");
        Assert.That(Nodes, Is.EquivalentTo("aab"));
    }

    [Test]
    public async Task A_later_spread_keeps_the_data_and_names_the_label()
    {
        await _shop.SucceedAsync($"{Create} shop_web {Data} app");
        Assert.That(await _shop.SucceedAsync($"{Create} shop_edge {Data},ro --replicas-max-per-node 1 app"),
            Does.Contain("give shop_edge the label swarmnet.volume-failover=true"));
        Assert.That(Cluster.Copies, Has.Length.EqualTo(1));
        await _shop.SucceedAsync("service update -d --label-add swarmnet.volume-failover=true shop_edge");
        Assert.That(_shop.NodesOf("edge"), Is.EquivalentTo("abc"));
    }

    [Test]
    public async Task Replicas_on_the_host_network_get_a_warning() =>
        Assert.That(await _shop.SucceedAsync($"{Create} shop_web {Data} --network host app"), Does.Contain("cannot listen on the same port"));
}
