using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class PublishedAddressTests
{
    [Test]
    public void Published_ports_lead_to_the_network_with_the_default_route()
    {
        var plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("a", 1);
        plane.AddNetwork("back", spec => spec with { Internal = true });
        var front = plane.AddNetwork("front");
        var service = plane.AddNetworkedService("web", publishes: true, "back", "front");
        plane.AddNetworkedTask(service, "t", "a");
        var row = RouteTable.Of(plane.State).Routes.Services[service.Value].Tasks["t"];
        Assert.That(row.Addresses[0].Network, Is.EqualTo(front.Id));
    }
}
