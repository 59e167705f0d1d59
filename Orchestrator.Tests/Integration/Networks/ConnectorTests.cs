using System.Net;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.Tests.Integration.Networks;

[Category("Lab"), Category("Component")]
public sealed class ConnectorTests
{
    private const string Endpoint = "bb35e707bed7aa11bb35e707bed7aa11bb35e707bed7aa11bb35e707bed7aa11";
    private static readonly TaskId Task = new("a1b2c3d4e5f6g7h8i9j0k1l2m");

    [Test]
    public async Task A_container_gets_an_interface_and_its_addresses_may_be_used_from_there()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);

        var mac = await connector.JoinAsync(Endpoint, First, null, default);

        Assert.That(mac, Is.EqualTo("02:42:0a:00:01:05"));
        var inner = await lab.RunAsync(lab.Host, "ip", "-o", "link", "show", "cbb35e707bed7");
        Assert.That(inner, Does.Contain(mac).And.Contain("mtu 1450"));
        Assert.That(await lab.RunAsync(lab.Router, "ip", "route"), Does.Contain("10.0.1.5 dev tbb35e707bed7"));
        Assert.That(await lab.SetsAsync(), Does.Contain("\"tbb35e707bed7\" : jump net_1")
            .And.Contain("\"tbb35e707bed7\" . 10.0.1.5").And.Contain("\"tbb35e707bed7\" . 10.0.2.5")
            .And.Contain("\"tbb35e707bed7\" . fd00:1::5").And.Contain("10.0.1.5 . 10.0.1.5"));
        Assert.That((await connector.FindAsync(Endpoint, default))!.ToString(), Is.EqualTo(First.ToString()));
        Assert.That(await connector.EndpointsAsync(default), Is.EqualTo(new[] { "bb35e707bed7" }));
    }

    [Test]
    public async Task Nothing_is_left_of_a_container_that_left()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);
        var before = await lab.SetsAsync();

        await connector.JoinAsync(Endpoint, First, null, default);
        await connector.LeaveAsync(Endpoint, default);
        await connector.LeaveAsync(Endpoint, default);

        Assert.That(await lab.SetsAsync(), Is.EqualTo(before));
        Assert.That(await lab.RunAsync(lab.Host, "ip", "-o", "link"), Does.Not.Contain("cbb35e707bed7"));
        Assert.That(await connector.FindAsync(Endpoint, default), Is.Null);
    }

    [Test]
    public async Task Joining_is_idempotent_and_completes_a_partial_join()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);
        await connector.JoinAsync(Endpoint, First, null, default);
        var whole = await lab.SetsAsync();

        await connector.JoinAsync(Endpoint, First, null, default);
        Assert.That(await lab.SetsAsync(), Is.EqualTo(whole));

        await lab.RunAsync(lab.Router, "nft", "flush", "set", "inet", "sn", "own4");
        await lab.RunAsync(lab.Router, "ip", "route", "del", "10.0.1.5");
        await connector.JoinAsync(Endpoint, First, null, default);
        Assert.That(await lab.SetsAsync(), Is.EqualTo(whole));
        Assert.That(await lab.RunAsync(lab.Router, "ip", "route"), Does.Contain("10.0.1.5 dev tbb35e707bed7"));
    }

    [Test]
    public async Task A_failed_join_reports_the_reason_and_leaves_nothing_behind()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);
        var before = await lab.SetsAsync();

        var error = await Assert.ThrowsAsync<NetworkException>(
            () => connector.JoinAsync(Endpoint, First with { Network = 77 }, null, default));

        Assert.That(error!.Message, Does.Contain("net_77").And.Contain("No such file"));
        Assert.That(await lab.SetsAsync(), Is.EqualTo(before));
        Assert.That(await lab.RunAsync(lab.Host, "ip", "-o", "link"), Does.Not.Contain("cbb35e707bed7"));
    }

    [Test]
    public async Task A_process_is_on_all_its_networks_and_reaches_their_gateways()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);
        var pid = await lab.StartTaskAsync();

        await connector.JoinAsync(Task, pid, [First, Second], default);
        await connector.JoinAsync(Task, pid, [First, Second], default);

        var inside = $"/proc/{pid}/ns/net";
        Assert.That(await lab.RunAsync(inside, "ip", "-4", "route"), Is.EqualTo("""
            default via 10.0.1.1 dev eth0 
            10.0.1.0/24 via 10.0.1.1 dev eth0 
            10.0.1.1 dev eth0 scope link 
            10.0.2.0/24 via 10.0.2.1 dev eth1 
            10.0.2.1 dev eth1 scope link 

            """));
        Assert.That(await lab.RunAsync(inside, "ip", "-6", "route"), Does.Contain("default via fd00:1::1 dev eth0"));
        await lab.RunAsync(inside, "busybox", "ping", "-c1", "-W2", "10.0.1.1");
        await lab.RunAsync(inside, "busybox", "ping", "-c1", "-W2", "10.0.2.1");
        await lab.RunAsync(inside, "busybox", "ping", "-c1", "-W2", "fd00:1::1");
        await lab.RunAsync(inside, "busybox", "ping", "-c1", "-W2", "127.0.0.1");
    }

    [Test]
    public async Task A_process_that_ended_is_taken_out_of_the_sets()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);
        var before = await lab.SetsAsync();
        var pid = await lab.StartTaskAsync();
        await connector.JoinAsync(Task, pid, [First, Second], default);
        await connector.JoinAsync(Endpoint, Third, null, default);

        // The kernel removes the interfaces with the namespace, without notifying the connector.
        await lab.EndAsync(pid);
        await connector.LeaveAsync(Task, default);

        Assert.That(await lab.SetsAsync(), Does.Not.Contain("ta1b2").And.Not.Contain("10.0.1.5").And.Contain("10.0.1.9"));
        await connector.LeaveAsync(Endpoint, default);
        Assert.That(await lab.SetsAsync(), Is.EqualTo(before));
    }

    [Test]
    public async Task Sets_that_were_flushed_are_filled_again_from_the_interfaces()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);
        await connector.JoinAsync(Endpoint, First, null, default);
        var whole = await lab.SetsAsync();
        foreach (var set in new[] { "own4", "own6", "hairpin4", "hairpin6" })
            await lab.RunAsync(lab.Router, "nft", "flush", "set", "inet", "sn", set);
        await lab.RunAsync(lab.Router, "nft", "flush", "map", "inet", "sn", "from");

        await connector.RepairAsync(default);

        Assert.That(await lab.SetsAsync(), Is.EqualTo(whole));
    }

    [Test]
    public async Task Many_join_and_leave_at_once()
    {
        await using var lab = await ConnectorLab.CreateAsync();
        using var connector = new Connector(lab.Programs, lab.Router, lab.HostPid);
        var before = await lab.SetsAsync();
        var ends = Enumerable.Range(10, 20).Select(i => (Id: $"{i:x12}{Endpoint}", Address: IPAddress.Parse($"10.0.1.{i}")));

        await System.Threading.Tasks.Task.WhenAll(ends.Select(async end =>
        {
            await connector.JoinAsync(end.Id, Third with { Address = end.Address }, null, default);
            await connector.LeaveAsync(end.Id, default);
        }));

        Assert.That(await lab.SetsAsync(), Is.EqualTo(before));
    }

    [Test]
    public void An_alias_fits_the_kernel_whatever_else_the_task_is_on()
    {
        var crowded = First with { OtherAddresses = [.. Enumerable.Range(1, 100).Select(i => IPAddress.Parse($"10.7.7.{i}"))] };
        var alias = VethPair.OfContainer(Endpoint, 1, crowded).RouterCommands(exists: true).Split('"')[1];

        Assert.That(alias, Has.Length.LessThan(256));
        Assert.That(Attachment.Parse(alias)!.Address, Is.EqualTo(crowded.Address));
    }

    private static Attachment First => Attachment.Parse("gate@1 addr@10.0.1.5 gw@10.0.1.1 net@1 subnet@10.0.1.0/24 "
        + "mtu@1450 addr6@fd00:1::5 gw6@fd00:1::1 subnet6@fd00:1::/64 also@10.0.2.5")!;

    private static Attachment Second =>
        Attachment.Parse("gate@0 addr@10.0.2.5 gw@10.0.2.1 net@2 subnet@10.0.2.0/24 mtu@1450 also@10.0.1.5")!;

    private static Attachment Third =>
        Attachment.Parse("gate@1 addr@10.0.1.9 gw@10.0.1.1 net@1 subnet@10.0.1.0/24 mtu@1450")!;
}
