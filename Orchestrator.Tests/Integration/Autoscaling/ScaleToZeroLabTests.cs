using System.Net.WebSockets;
using Orchestrator.Tests.Integration.Networks;
using static Orchestrator.Tests.Integration.Gateway.GatewayLab;

namespace Orchestrator.Tests.Integration.Autoscaling;

/// <summary>Scaling to zero and back on real hosts. Most of the time is spent waiting for the idle time.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class ScaleToZeroLabTests
{
    [Test]
    public async Task Requests_wake_an_idle_service_and_an_open_WebSocket_keeps_it_running()
    {
        await using var gateway = await StartAsync();
        var (lab, cluster) = (gateway.Lab, gateway.Cluster);
        await gateway.RunAsync("network", "create", "--driver", "overlay", "app");
        await gateway.CreateScalingToZeroAsync("shop", DockerHost);
        await gateway.CreateScalingToZeroAsync("store", ProcessHost, "--network", "app", "--http-port", "8080");
        var caller = (await gateway.CreateAsync("caller", DockerHost, 1, "--network", "app")).Single();
        await Task.WhenAll(gateway.WaitAtZeroAsync("shop"), gateway.WaitAtZeroAsync("store"));
        Assert.That(await gateway.RunAsync("route", "ls"), Does.Match(@"shop\.test.*idle"));
        Assert.That((await cluster.RunAsync("doctor")).Output, Does.Not.Contain("no ready task"));

        // The port of shop was detected before it was scaled to zero.
        await TestContext.Out.WriteLineAsync($"{await gateway.WakeAsync("shop", ProcessHost)}");

        await gateway.UpdateAsync("store", "--env-add", "WHO=updated");
        var address = (await cluster.LookUpAsync(caller, "store", "ahostsv4")).Single();
        Assert.That((await caller.Network().EchoAsync(address, "http://store:8080/")).Task, Is.EqualTo("updated"));

        using (var client = lab.Client.ClientOf(lab.Address(DockerHost)))
        using (var socket = new ClientWebSocket())
        {
            await socket.ConnectAsync(new Uri("ws://store.test/ws"), client, CancellationToken.None);
            var kept = (await cluster.Api.RunningAsync("store")).Single().Id;

            // The other service has a later request, so the idle time has passed when that one is at zero again.
            await lab.Client.FetchAsync(lab.Address(DockerHost), "http://shop.test/sleep?3");
            await gateway.WaitAtZeroAsync("shop");
            Assert.That((await cluster.Api.RunningAsync("store")).Single().Id, Is.EqualTo(kept));
            Assert.That(await socket.RoundTripAsync("open"), Is.EqualTo("open"));
        }

        // Neither the leader nor the daemon of the proxy runs when this request arrives.
        await Task.WhenAll(Hosts.Select(host => cluster.Daemon(host).Kill9Async()));
        var held = lab.Client.FetchAsync(lab.Address(ProcessHost), "http://shop.test/ok");
        await Task.WhenAll(Hosts.Select(host => cluster.Daemon(host).StartAgainAsync()));
        Assert.That(await held.WaitAsync(Eventually.Patience), Is.EqualTo("ok"));
    }
}
