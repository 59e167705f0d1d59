using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class TaskAttachmentsTests
{
    [Test]
    public void The_network_with_IPv6_has_the_default_route_on_every_host([Values] bool hasIpv6)
    {
        var task = new TaskNetworks(new TaskId("t"), [On(1), On(2) with { Address6 = "fd00::5" }], null);
        var gate = TaskAttachments.Of(task, 1450, hasIpv6).Select(text => Attachment.Parse(text)!).Single(join => join.HasDefaultRoute);
        Assert.That((gate.Network, gate.Address6 is not null), Is.EqualTo((2, hasIpv6)));
    }

    private static AssignedNetwork On(int number) => new()
    {
        Address = $"10.0.{number}.5",
        Network = new RoutedNetwork
        {
            Id = new NetworkId($"n{number}"), Number = number, Subnet = $"10.0.{number}.0/24", Gateway = $"10.0.{number}.1",
            Subnet6 = "fd00::/64", Gateway6 = "fd00::1",
        },
    };
}
