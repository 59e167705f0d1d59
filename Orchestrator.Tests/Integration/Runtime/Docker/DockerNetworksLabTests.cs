using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Integration.Runtime.Docker;

/// <summary>Networks of tasks on a real engine.</summary>
[Category("Lab")]
[NonParallelizable]
public sealed class DockerNetworksLabTests : DockerLab
{
    private static readonly RuntimeNetwork Front = new(new NetworkId("net1"), "my_net", "gate@1 addr@10.0.1.5 gw@10.0.1.1");
    private static readonly RuntimeNetwork Back = new(new NetworkId("net2"), "back", "gate@0 addr@10.0.2.5 gw@10.0.2.1");

    [Test]
    public async Task A_task_joins_its_networks_with_the_addresses_and_name_servers_that_it_was_given()
    {
        await using var driver = await StandInDriver.StartAsync(Lab.EnginePid(1));
        var resolver = Path.Combine(Lab.Directory, "1", "resolver");
        await File.WriteAllTextAsync(resolver, "nameserver 10.0.1.1\n");
        var id = await StartAsync(Next("sleep 1000") with { Networks = [Front, Back], ResolverFile = resolver });
        var seen = await Lab.DockerAsync(1, "exec", id, "sh", "-c", "ip -o -4 addr; ip route; cat /etc/resolv.conf");
        Assert.That(seen, Does.Contain("10.0.1.5/32").And.Contain("10.0.2.5/32").And.Contain("default via 10.0.1.1"));
        Assert.That(seen, Does.EndWith("\nnameserver 10.0.1.1\n"));

        var sidecar = await StartAsync(Next("sleep 1000") with
        {
            Shared = [new SharedSource((await Engine.InspectAsync(id, default))!.TaskId, new Dependency("web") { Network = true })],
        });
        Assert.That(await Lab.DockerAsync(1, "exec", sidecar, "cat", "/etc/resolv.conf"), Is.EqualTo("nameserver 10.0.1.1\n"));

        await Engine.ReconcileNetworksAsync([], default);
        Assert.That(await NetworksAsync(), Does.Contain("my_net").And.Contain("back"), "the task is on them");
        await Engine.RemoveAsync(sidecar, default);
        await Engine.RemoveAsync(id, default);
        Assert.That(await NetworksAsync(), Does.Not.Contain("my_net").And.Not.Contain("back"));
    }

    [Test]
    public async Task A_start_without_the_driver_is_retryable_and_a_removed_network_is_recreated()
    {
        string id;
        await using (await StandInDriver.StartAsync(Lab.EnginePid(1)))
            id = await Engine.PrepareAsync(Next("sleep 1000") with { Networks = [Front] }, default);
        var e = await Failing.Of(() => Engine.StartAsync(id, default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Unavailable).Or.EqualTo(RuntimeFailure.Pending), e.Message);
        await using var driver = await StandInDriver.StartAsync(Lab.EnginePid(1));
        await Lab.DockerAsync(1, "network", "rm", "my_net");
        await Engine.StartAsync(id, default);
        Assert.That((await Engine.InspectAsync(id, default))!.State, Is.EqualTo(ContainerState.Running));
    }

    [Test]
    public async Task A_network_of_another_driver_gives_its_own_addresses()
    {
        await Lab.DockerAsync(1, "network", "create", "--config-only", "--subnet", "192.168.55.0/24", "lan-settings");
        var lan = new RuntimeNetwork(new NetworkId("net3"), "lan", "") { EngineDriver = "bridge", ConfigFrom = "lan-settings" };
        var id = await StartAsync(Next("sleep 1000") with { Networks = [lan] });
        Assert.That(await Lab.DockerAsync(1, "exec", id, "ip", "-o", "-4", "addr"), Does.Contain("192.168.55."));
    }

    [TestCase(NodeNetworks.Host, "eth0")]
    [TestCase(NodeNetworks.None, "")]
    [TestCase(NodeNetworks.Bridge, "172.17.")]
    public async Task A_task_has_the_network_of_the_node_that_it_names(string network, string expected)
    {
        var id = await StartAsync(Next("sleep 1000") with { NodeNetwork = network });
        var addresses = await Lab.DockerAsync(1, "exec", id, "ip", "-o", "-4", "addr");
        Assert.That(addresses, Does.Contain("127.0.0.1").And.Contain(expected));
        Assert.That(addresses.Contains(Lab.Address(1)), Is.EqualTo(network == NodeNetworks.Host));
        Assert.That(addresses.Trim().Contains('\n'), Is.EqualTo(network != NodeNetworks.None));
    }

    private Task<string> NetworksAsync() => Lab.DockerAsync(1, "network", "ls", "--format", "{{.Name}}");
}
