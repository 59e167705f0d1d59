using System.Net;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;

namespace Orchestrator.Tests.Unit.Composition;

public sealed class NodeSetupTests
{
    private static readonly StoredNode Manager = new()
    {
        Manager = true, ListenAddress = "0.0.0.0:2400", AdvertiseAddress = "192.0.2.1:2400",
    };

    [TestCase("", "0.0.0.0:2400", "192.0.2.1:2400")]
    [TestCase("192.0.2.7", "0.0.0.0:2400", "192.0.2.7:2400")]
    [TestCase("192.0.2.7:9000", "0.0.0.0:2400", "192.0.2.7:9000")]
    public void A_restarted_manager_keeps_its_listen_address_when_advertising_another(
        string advertise, string listens, string advertised)
    {
        var options = new DaemonOptions { Advertise = advertise, Listen = new IPEndPoint(IPAddress.Loopback, 2377) };
        var choice = NodeSetup.AddressesOf(Manager, options);
        Assert.That((choice.Listen.ToString(), choice.Advertise.ToString()), Is.EqualTo((listens, advertised)));
    }

    [Test]
    public void An_address_that_cannot_be_used_is_refused()
    {
        Assert.That(() => NodeSetup.AddressesOf(Manager, new DaemonOptions { Advertise = "nonsense" }),
            Throws.TypeOf<OptionException>().With.Message.Contains("nonsense"));
        Assert.That(() => NodeSetup.AddressesOf(new StoredNode { ListenAddress = "?" }, new DaemonOptions()),
            Throws.TypeOf<OptionException>().With.Message.Contains("invalid listen address"));
    }

    [TestCase("127.0.0.2:7", "127.0.0.3", "127.0.0.3:7")]
    [TestCase("127.0.0.2:7", "192.0.2.77", "127.0.0.2:7")]
    [TestCase("0.0.0.0:7", "127.0.0.3", "0.0.0.0:7")]
    public void A_listen_address_follows_the_advertised_one_only_to_an_address_of_this_host(string listen, string advertise, string expected)
    {
        var stored = new StoredNode { ListenAddress = listen, AdvertiseAddress = "127.0.0.2:7" };
        Assert.That(NodeSetup.AddressesOf(stored, new DaemonOptions { Advertise = advertise }).Listen.ToString(), Is.EqualTo(expected));
    }
}
