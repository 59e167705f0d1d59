using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

internal sealed class HealthEndpointTests
{
    [TestCase(NodeContact.Connected, false, false, 200)]
    [TestCase(NodeContact.NoManager, false, true, 200)]
    [TestCase(NodeContact.NoManager, false, false, 503)]
    [TestCase(NodeContact.Connected, true, true, 503)]
    public async Task A_node_out_of_contact_fails_once_its_backends_are_gone(
        NodeContact contact, bool daemonStops, bool otherSiteWorks, int status)
    {
        await using var rig = await StartAsync();
        using var closed = new ClosedPort();
        var gone = Service("shop", TaskAt("shop.1", closed.Port) with { IsRemote = true });
        var other = Service("blog", (await rig.TaskAsync("blog.1")).Spec).At("blog.test");
        rig.Apply(otherSiteWorks ? [gone, other] : [gone]);
        rig.Server.Respond(new ProxyRequest { Contact = contact });
        rig.Time.Advance(TimeSpan.FromSeconds(daemonStops ? 11 : 1));
        Assert.That(await rig.SendAsync(HealthEndpoint.HealthPath), Does.StartWith($"{status}"));
    }

    [Test]
    public async Task An_old_task_is_probed_on_the_port_of_its_own_revision()
    {
        await using var rig = await StartAsync();
        using var closed = new ClosedPort();
        var task = (await rig.TaskAsync("shop.1")).Spec;
        HttpRoute route = new() { Host = "shop.test", Port = closed.Port };
        rig.Apply([Service("shop", task with { HttpPort = 0, IsRemote = true }).With(http => http with
        {
            Routes = [route],
            Revisions = [new() { Routes = [route] }, new() { Revision = task.Revision, Routes = [route with { Port = task.HttpPort }] }],
        })]);
        rig.Server.Respond(new ProxyRequest { Contact = NodeContact.NoManager });
        rig.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.That(await rig.SendAsync(HealthEndpoint.HealthPath), Is.EqualTo("200 ok"));
    }

    [Test]
    public async Task Working_sites_stay_healthy_without_a_daemon()
    {
        await using var rig = await StartAsync();
        await rig.ServeAsync();
        rig.Time.Advance(TimeSpan.FromHours(1));
        Assert.That(await rig.SendAsync(HealthEndpoint.HealthPath), Is.EqualTo("200 ok"));
    }

    [Test]
    public async Task A_shutdown_waits_until_the_load_balancer_has_noticed([Values] bool hasLoadBalancer)
    {
        await using var rig = await StartAsync();
        await rig.ServeAsync();
        if (hasLoadBalancer)
            await rig.SendAsync(HealthEndpoint.HealthPath);
        Assert.That(
            rig.Server.Respond(new ProxyRequest { Contact = NodeContact.ShuttingDown }).AwaitsLoadBalancer,
            Is.EqualTo(hasLoadBalancer));
        for (var check = 0; check < 3; check++)
            Assert.That(await rig.SendAsync(HealthEndpoint.HealthPath), Does.StartWith("503"));
        Assert.That(await rig.SendAsync(), Does.StartWith("200"));
        Assert.That(rig.Report.AwaitsLoadBalancer, Is.True);
        rig.Time.Advance(TimeSpan.FromSeconds(3));
        Assert.That(rig.Report.AwaitsLoadBalancer, Is.False);
    }

    [Test]
    public async Task A_route_is_failing_from_its_fifth_error_until_a_request_succeeds()
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync(TestTask.Fail);
        for (var request = 0; request < 4; request++)
            await rig.SendAsync();
        Assert.That(rig.Report.FailingRoutes, Is.Empty);
        await rig.SendAsync();
        await Eventually.True("a failing route", () => rig.Report.FailingRoutes is [Host]);
        task.Respond = null;
        await rig.SendAsync();
        await Eventually.True("no failing route", () => rig.Report.FailingRoutes.IsEmpty);
    }

    [Test]
    public void Only_replaced_shared_libraries_call_for_a_new_proxy() => Assert.That(
        ReplacedLibraries.In(
        [
            "7f00-7f01 r--p 00000000 fe:00 12 /usr/lib/x86_64-linux-gnu/libssl.so.3 (deleted)",
            "7f01-7f02 r-xp 00001000 fe:00 12 /usr/lib/x86_64-linux-gnu/libssl.so.3 (deleted)",
            "7f02-7f03 r--p 00000000 fe:00 13 /usr/lib/x86_64-linux-gnu/libc.so.6",
            "7f03-7f04 rw-s 00000000 00:01 14 /memfd:doublemapper (deleted)",
        ]),
        Is.EqualTo(["/usr/lib/x86_64-linux-gnu/libssl.so.3"]));
}
