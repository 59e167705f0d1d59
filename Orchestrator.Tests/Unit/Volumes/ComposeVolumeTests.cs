using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Volumes with and without Compose's semantics. The image db declares <c>VOLUME /store</c>.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ComposeVolumeTests
{
    private const string Deploy = "stack deploy -d --resolve-image never shop";
    private const string Key = "x-swarmnet-semantics: compose";
    private const string Swarm = "x-swarmnet-semantics: swarm";
    private const string External = "image: app, volumes: ['old:/old']";
    private const string Shared = "image: app, volumes: ['data:/data'], deploy: {replicas: 3}";

    private CommandCluster _commands = null!;
    private RegistryServer _registry = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _commands = await CommandCluster.StartAsync();
        _registry = await RegistryServer.StartAsync();
        _registry.Push("app", "latest", "linux/amd64");
        _registry.MoreConfig = ""","Volumes":{"/store/":{}}""";
        _registry.Push("db", "latest", "linux/amd64");
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _commands.DisposeAsync();
        await _registry.DisposeAsync();
    }

    [Test]
    public async Task Each_replica_keeps_its_anonymous_volumes_and_those_of_its_image()
    {
        const string Service = "image: db, volumes: [/cache], deploy: {replicas: 2}";
        Assert.That(await DeployAsync(Service), Does.Contain("shop_app /store -> shop_app.store-N").And.Not.Contain("Warning"));
        var copies = _commands.Cluster.Copies;
        Assert.That(copies.Select(copy => copy.Split(' ')[0]), Is.EquivalentTo(["shop_app.cache-1", "shop_app.cache-2", "shop_app.store-1", "shop_app.store-2"]));
        _registry.Instead = http => Task.FromResult(http.Response.StatusCode = 404);
        Assert.That(await DeployAsync($"{Service}, environment: [A=1]"), Is.Empty);
        Assert.That(_commands.Cluster.Copies, Is.EqualTo(copies));
        Assert.That(_commands.Cluster.State.Service(_commands.IdOf("app"))!.Spec.Template.Container.Mounts, Has.Length.EqualTo(2));
    }

    [Test]
    public async Task A_diff_shows_the_values_of_the_volumes_that_a_new_image_declares()
    {
        _registry.MoreConfig = ""","Volumes":{"/store/":{},"/var/cache/db":{},"/mounted":{}}""";
        _registry.Push("db", "2", "linux/amd64");
        var diff = await _commands.RunAsync(
            "stack diff shop", $"services: {{app: {{image: '{_registry.Host}/db:2', tmpfs: [/mounted]}}}}");
        Assert.That(diff.Out, Does.Contain("mount /store: backing=managed scope=replica writers=one on-loss=wait (a VOLUME of the image)")
            .And.Contain("mount /var/cache/db: backing=none (a temporary path)").And.Not.Contain("/mounted: backing=managed"), diff.Error);
    }

    [Test]
    public async Task The_volumes_of_an_image_that_cannot_be_read_are_left_to_the_managers()
    {
        _registry.Instead = http => Task.FromResult(http.Response.StatusCode = 404);
        Assert.That(await DeployAsync("image: db"), Does.Not.Contain("Warning"));
        Assert.That(DataDefaults.ApplyTo(_commands.Cluster.State.Services.Values.Single().Spec));
    }

    [Test]
    public async Task The_key_can_be_added_while_the_managers_keep_an_images_volume()
    {
        await DeployAsync("image: db", "");
        await DeployAsync("image: db");
        var owner = new ImageVolumeOwner { Service = "shop_app", Slot = 1, Path = "/store" };
        Assert.That(_commands.Cluster.State.Volumes.Values.Single().Name, Is.EqualTo(owner.VolumeName()));
    }

    [TestCase("image: db", Swarm, Key), TestCase("image: app, volumes: [/store]", "", Key), TestCase("image: db", Key, "")]
    public async Task Changing_the_key_is_refused_while_it_would_abandon_data(string service, string first, string second)
    {
        await DeployAsync(service, first);
        var refused = await RunAsync(service, second);
        Assert.That(refused.ExitCode, Is.EqualTo(ExitCode.Conflict));
        Assert.That(refused.Error, Does.Contain("/store").And.Contain("swarmnet service rm shop_app"));
        await _commands.SucceedAsync("service scale -d shop_app=0");
        await DeployAsync(service, second);
    }

    [Test]
    public async Task A_new_volume_of_the_next_image_is_no_conflict_and_a_dropped_one_gets_a_warning()
    {
        await DeployAsync("image: app", "");
        await DeployAsync("image: db");
        Assert.That(await DeployAsync("image: app"), Does.Contain("the data in volume shop_app.store-N is kept"));
    }

    [TestCase(Key, 1), TestCase("", 1), TestCase(Swarm, 3)]
    public async Task Replicas_that_share_a_volume_see_one_copy(string key, int copies)
    {
        await DeployAsync(Shared, key);
        Assert.That((_commands.Cluster.Copies.Length, _commands.NodesOf("app").Length), Is.EqualTo((copies, 3)));
    }

    [Test]
    public async Task Replicas_keep_their_separate_copies_when_the_key_is_added()
    {
        await DeployAsync(Shared, Swarm);
        Assert.That(await DeployAsync(Shared), Does.Contain("keep their separate copies of volume shop_data on a, b, c"));
        Assert.That(_commands.NodesOf("app").Order(), Is.EqualTo("abc"));
    }

    [Test]
    public async Task Stating_swarm_labels_the_services_and_replaces_no_task()
    {
        await DeployAsync("image: app", "");
        var tasks = _commands.Cluster.State.Tasks.Keys.ToList();
        foreach (var key in (string[])[Swarm, ""])
        {
            await DeployAsync("image: app", key);
            Assert.That(DataDefaults.ApplyTo(_commands.Cluster.State.Service(_commands.IdOf("app"))!.Spec), Is.EqualTo(key != Swarm));
            Assert.That(_commands.Cluster.State.Tasks.Keys, Is.EqualTo(tasks));
        }
    }

    [Test]
    public async Task A_missing_external_volume_is_an_error([Values(Key, "")] string key, [Values(Deploy, "stack diff shop")] string command)
    {
        var refused = await RunAsync(External, key, command);
        Assert.That((refused.ExitCode, _commands.Cluster.State.Services.Count), Is.EqualTo((ExitCode.NotFound, 0)));
        Assert.That(refused.Error, Does.Contain("external volume old does not exist"));
        _commands.Cluster.AddToEngine("c", "old");
        await DeployAsync(External, key);
        Assert.That(_commands.NodesOf("app"), Is.EqualTo("c"));
    }

    [Test]
    public async Task An_external_volume_of_another_namespace_does_not_count()
    {
        _commands.Cluster.AddToEngine("c", "old");
        await _commands.SucceedAsync("namespace create blue");
        Assert.That((await RunAsync(External, "", $"-n blue {Deploy}")).Error, Does.Contain("docker volume create swarmnet-ns_blue_old"));
    }

    [Test]
    public async Task An_external_volume_of_a_shared_driver_is_accepted()
    {
        _commands.Cluster.AddToEngine("c", "old", isLocal: false);
        Assert.That(await DeployAsync(External, ""), Is.Empty);
    }

    [Test]
    public async Task A_service_waits_for_an_external_volume_whose_node_is_down()
    {
        _commands.Cluster.AddToEngine("c", "old");
        _commands.Cluster.Set(NodeState.Down, "c");
        await DeployAsync(External, "");
        Assert.That(_commands.NodesOf("app"), Is.Empty);
        _commands.Cluster.Set(NodeState.Ready, "c");
        Assert.That(_commands.NodesOf("app"), Is.EqualTo("c"));
    }

    [Test]
    public async Task Swarm_semantics_accept_a_missing_external_volume_and_its_service_stays_deployable()
    {
        Assert.That(await DeployAsync($"{External}, scale: 0", Swarm), Does.Contain("no node has the external volume old"));
        await DeployAsync($"{External}, scale: 0, user: ann", "");
    }

    [TestCase("", 1), TestCase(Swarm, 3)]
    public async Task A_file_without_the_key_gets_one_line_in_place_of_the_warnings(string key, int lines)
    {
        var output = await DeployAsync(
            "image: app, restart: 'no', healthcheck: {test: 'true'}, volumes: [/cache, 'data:/data'], deploy: {replicas: 2, placement: {max_replicas_per_node: 1} }", key);
        Assert.That(output.Split('\n', StringSplitOptions.RemoveEmptyEntries), Has.Length.EqualTo(lines));
        Assert.That(output, Does.Contain("/cache").And.Contain("shop_data").And.Contain("unhealthy"));
        Assert.That(output.Contains(Key, StringComparison.Ordinal), Is.EqualTo(key.Length == 0));
    }

    [TestCase("", true), TestCase("deploy: {placement: {constraints: [node.id==a]} }", false)]
    public async Task A_loopback_port_gets_one_warning_if_its_node_is_not_chosen(string keys, bool warns)
    {
        var service = $"image: app, ports: ['127.0.0.1:80:80'], {keys}";
        Assert.That((await DeployAsync(service)).Contains("add the constraint", StringComparison.Ordinal), Is.EqualTo(warns));
        Assert.That(await DeployAsync(service), Does.Not.Contain("Warning"));
    }

    private async Task<string> DeployAsync(string service, string key = Key)
    {
        var outcome = await RunAsync(service, key);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Error;
    }

    private Task<CliOutcome> RunAsync(string service, string key, string command = Deploy) => _commands.RunAsync(
        command, $"{key}\nservices: {{app: {{{service.Replace("image: ", $"image: {_registry.Host}/")} }} }}\nvolumes: {{data: {{}}, old: {{external: true}} }}");
}
