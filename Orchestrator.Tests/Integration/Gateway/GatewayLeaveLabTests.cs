using System.Net.Sockets;
using Orchestrator.Tests.Integration.Networks;
using static Orchestrator.Tests.Integration.Gateway.GatewayLab;

namespace Orchestrator.Tests.Integration.Gateway;

[Category("Lab")]
[Category("Long")]
[NonParallelizable]
internal sealed class GatewayLeaveLabTests
{
    [Test]
    public async Task A_node_that_leaves_completes_the_requests_that_its_gateway_has_accepted()
    {
        await using var gateway = await StartAsync();
        var task = (await gateway.CreateAsync(
            "shop", DockerHost, 1, "--domain", "shop.test", "--domain-tls", "off", "--domain-port", "8080")).Single();
        await gateway.WaitServedAsync("http://shop.test/");
        var (client, address) = (gateway.Lab.Client, gateway.Lab.Address(ProcessHost));
        var slow = client.PostAsync(address, "http://shop.test/sleep?15");
        await Eventually.Get(
            "the slow request at the task",
            () => task.Network().FetchAsync("127.0.0.1", "http://task:8080/sleeping"), count => count == "1");

        (await gateway.Cluster.Daemon(ProcessHost).RunAsync(ClientKind.Swarmnet, "leave")).Succeeded();

        Assert.That(await slow, Is.EqualTo("slept"));
        Assert.That(await client.ConnectErrorAsync(address, 80), Is.EqualTo(SocketError.ConnectionRefused));
        await Eventually.True("no proxy", () => gateway.Proxies(ProcessHost).IsEmpty);
    }
}
