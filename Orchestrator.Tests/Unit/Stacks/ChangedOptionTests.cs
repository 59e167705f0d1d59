using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>A changed option of a network or volume is applied or refused.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ChangedOptionTests
{
    private const string Deploy = "stack deploy -d --resolve-image never shop";
    private const string Subnet = "ipam: {config: [{subnet: 10.77.0.0/24}]}";
    private const string Tmpfs = "driver_opts: {type: tmpfs, device: tmpfs}";

    private CommandCluster _commands = null!;

    private SwarmNetwork Network => _commands.Cluster.State.In("").NetworkNamed("shop_default")!;

    [SetUp]
    public async Task StartAsync() => _commands = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _commands.DisposeAsync();

    [TestCase("", "internal: true", "internal")]
    [TestCase("", "driver: macvlan", "driver")]
    [TestCase("", "driver_opts: {encrypted: ''}", "driver_opts")]
    [TestCase("driver_opts: {com.docker.network.driver.mtu: 1300}", "", "driver_opts")]
    [TestCase("enable_ipv6: true", "", "enable_ipv6")]
    [TestCase("", Subnet, "ipam")]
    [TestCase(Subnet, "ipam: {config: [{subnet: 10.77.0.0/24, gateway: 10.77.0.9}]}", "ipam")]
    [TestCase(Subnet, "ipam: {config: [{subnet: 10.77.0.0/24, ip_range: 10.77.0.128/25}]}", "ipam")]
    public async Task A_network_option_that_cannot_change_is_refused(string before, string after, string option)
    {
        await _commands.SucceedAsync(Deploy, File(network: before));
        Assert.That(await _commands.SucceedAsync(Deploy, File(network: before)), Does.Contain("up to date"));
        Assert.That(await RefusedAsync(File(network: after)), Does.Contain($"network shop_default: {option} cannot be changed"));
    }

    [Test]
    public async Task A_network_with_a_new_name_gets_the_options()
    {
        await _commands.SucceedAsync(Deploy, File());
        await _commands.SucceedAsync(Deploy, File(network: "internal: true, name: closed"));
        var state = _commands.Cluster.State;
        Assert.That(state.NetworksOf(state.Service(_commands.IdOf("app"))!.Spec).Single().Spec.Internal, Is.True);
    }

    [Test]
    public async Task The_other_options_of_a_network_are_applied()
    {
        await _commands.SucceedAsync(Deploy, File(network: $"labels: [a=1, b=1], {Subnet}"));
        var (id, file) = (Network.Id, File(network: "labels: [a=2], attachable: true"));
        Assert.That((await _commands.RunAsync(Deploy, file)).Out, Is.EqualTo("Updating network shop_default\n"));
        Assert.That((Network.Id, Network.Subnet, Network.Spec.Attachable), Is.EqualTo((id, "10.77.0.0/24", true)));
        Assert.That((Network.Spec.Labels["a"], Network.Spec.Labels.ContainsKey("b"), Network.Spec.Pools.Length), Is.EqualTo(("2", false, 0)));
        Assert.That(await _commands.SucceedAsync(Deploy, file), Does.Contain("up to date"));
        await _commands.SucceedAsync(Deploy, File(network: Subnet)); // the subnet that it has
        Assert.That((Network.Id, Network.Spec.Attachable), Is.EqualTo((id, false)));
    }

    [TestCase("", Tmpfs, "driver or driver_opts")]
    [TestCase("", "driver: other", "driver or driver_opts")]
    [TestCase("labels: [a=1]", "labels: [a=2]", "labels")]
    [TestCase("labels: [a=1]", "", "labels")]
    public async Task A_changed_option_of_an_existing_volume_is_refused(string before, string after, string option)
    {
        await _commands.SucceedAsync(Deploy, File(volume: before));
        Assert.That(await RefusedAsync(File(volume: after)), Does.Contain($"volume shop_data cannot change its {option}:"));
        await _commands.SucceedAsync(Deploy, File(volume: "name: other, labels: [a=2]"));
    }

    [Test]
    public async Task A_volume_keeps_its_options_after_its_service_is_removed()
    {
        await _commands.SucceedAsync(Deploy, File());
        await _commands.SucceedAsync("service rm shop_app");
        await RefusedAsync(File(volume: Tmpfs));
        await _commands.SucceedAsync(Deploy, File(volume: "driver: local"));
    }

    [Test]
    public async Task The_options_of_a_volume_that_no_node_has_may_change()
    {
        await _commands.SucceedAsync(Deploy, File(volume: "labels: [a=1]", service: "scale: 0"));
        await _commands.SucceedAsync(Deploy, File(volume: $"labels: [a=2], {Tmpfs}", service: "scale: 0"));
    }

    [Test]
    public async Task A_service_whose_options_already_differ_from_its_volume_stays_deployable()
    {
        await _commands.SucceedAsync(Deploy, File(volume: Tmpfs, service: "scale: 0"));
        _commands.Cluster.AddToEngine("a", "shop_data");
        await _commands.SucceedAsync(Deploy, File(volume: Tmpfs));
        await _commands.SucceedAsync(Deploy, File());
    }

    private static string File(string network = "", string volume = "", string service = "") => $$"""
        services: {app: {image: app, volumes: ['data:/data'], {{service}} } }
        networks: {default: { {{network}} } }
        volumes: {data: { {{volume}} } }
        """;

    private async Task<string> RefusedAsync(string file)
    {
        var before = _commands.Cluster.State;
        var outcome = await _commands.RunAsync(Deploy, file);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Conflict), outcome.Error);
        Assert.That(_commands.Cluster.State.Services, Is.SameAs(before.Services));
        return outcome.Error;
    }
}
