using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Firewall;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class LocalPortPlanTests
{
    private static readonly PortConfig Port = new() { Target = 80, Published = 9000, Mode = PublishMode.Host };

    [Test]
    public void A_port_beyond_the_address_limit_affects_no_other_port()
    {
        var tasks = Enumerable.Range(1, 64).Select(number => Task(number, $"10.9.0.{number}")).ToImmutableArray();
        var full = LocalPortPlan.Empty.Next(tasks);
        Assert.That((full.Ports.Length, full.Unmapped.Length), Is.EqualTo((64, 0)));

        // The new address sorts first, by number and by text, and still does not displace an existing one.
        var more = full.Next([Task(0, "10.1.1.1"), .. tasks, Task(99, "")]);

        Assert.That(more.Unmapped.Select(port => $"{port}"), Is.EqualTo(new[] { "tcp/10.1.1.1:9000" }));
        Assert.That(more.Ports.Select(port => $"{port.Key} {port.RouterIps[0]}"),
            Is.EqualTo(full.Ports.Select(port => $"{port.Key} {port.RouterIps[0]}").Append("tcp/9000 169.254.77.2")));
        Assert.That(more.Next([Task(0, "10.1.1.1"), .. tasks.Skip(1)]).Unmapped, Is.Empty);
    }

    [Test]
    public void Adding_or_removing_an_address_keeps_the_other_entries()
    {
        var tasks = Enumerable.Range(1, 40).Select(number => Task(number, $"10.9.0.{number}")).ToImmutableArray();
        var before = LocalPortPlan.Empty.Next(tasks[20..]);
        var after = before.Next(tasks[..30]);
        Assert.That(
            tasks[20..30].Select(task => after.RouterIpByHostIp[System.Net.IPAddress.Parse(task.Ports[0].HostIp)]),
            Is.EqualTo(tasks[20..30].Select(task => before.RouterIpByHostIp[System.Net.IPAddress.Parse(task.Ports[0].HostIp)])));
        Assert.That(after.RouterIpByHostIp.Values.Distinct().Count(), Is.EqualTo(30));
    }

    private static PublishedTask Task(int number, string at) => new(
        new TaskId($"t{number}"), [new NetworkAddress { Network = new NetworkId("n"), Address = $"10.0.1.{number}" }],
        [Port with { HostIp = at }]);
}
