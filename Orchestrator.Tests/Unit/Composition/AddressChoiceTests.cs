using System.Net;
using Orchestrator.Executable.Composition;

namespace Orchestrator.Tests.Unit.Composition;

public sealed class AddressChoiceTests
{
    private static readonly IPEndPoint Default = new(IPAddress.Any, 2377);
    private static readonly HostAddress[] OneNic = [Nic("eth0", "192.0.2.1"), Nic("docker0", "172.17.0.1")];
    private static readonly HostAddress[] TwoNics = [Nic("eth0", "192.0.2.1"), Nic("eth1", "198.51.100.1")];

    [TestCase("", "", "0.0.0.0:2377", "192.0.2.1:2377")]
    [TestCase("0.0.0.0:2377", "", "0.0.0.0:2377", "192.0.2.1:2377")]
    [TestCase("", "192.0.2.9", "0.0.0.0:2377", "192.0.2.9:2377")]
    [TestCase("", "192.0.2.9:4000", "0.0.0.0:2377", "192.0.2.9:4000")]
    [TestCase("192.0.2.1:5000", "", "192.0.2.1:5000", "192.0.2.1:5000")]
    [TestCase("eth0:1", "192.0.2.9", null, null)]
    [TestCase("", "eth0", "0.0.0.0:2377", "192.0.2.1:2377")]
    public void Flags_resolve_to_addresses(string listen, string advertise, string? expectedListen, string? expectedAdvertise)
    {
        if (expectedListen is null)
        {
            Assert.That(() => AddressChoice.From(listen, advertise, Default, OneNic), Throws.TypeOf<FormatException>());
            return;
        }
        var choice = AddressChoice.From(listen, advertise, Default, OneNic);
        Assert.That(choice.Listen.ToString(), Is.EqualTo(expectedListen));
        Assert.That(choice.Advertise.ToString(), Is.EqualTo(expectedAdvertise));
    }

    [Test]
    public void With_several_addresses_the_user_must_choose_one()
    {
        Assert.That(() => AddressChoice.From("", "", Default, TwoNics),
            Throws.TypeOf<FormatException>().With.Message.Contains("192.0.2.1 on eth0, 198.51.100.1 on eth1"));
    }

    [Test]
    public void Without_an_address_the_user_must_give_one()
    {
        Assert.That(() => AddressChoice.From("", "", Default, []),
            Throws.TypeOf<FormatException>().With.Message.Contains("--advertise-addr"));
    }

    [TestCase("", "")]
    [TestCase("eth1", "198.51.100.1")]
    [TestCase("192.0.2.1", "192.0.2.1")]
    [TestCase("127.0.0.1", "127.0.0.1")]
    public void The_data_path_address_resolves_to_a_local_address(string text, string expected) =>
        Assert.That(AddressChoice.DataAddress(text, TwoNics), Is.EqualTo(expected));

    [TestCase("eth7")]
    [TestCase("192.0.2.9")]
    public void A_non_local_data_path_address_is_rejected(string text) =>
        Assert.That(() => AddressChoice.DataAddress(text, TwoNics),
            Throws.TypeOf<FormatException>().With.Message.Contains("192.0.2.1 on eth0, 198.51.100.1 on eth1"));

    private static HostAddress Nic(string name, string address) => new(name, IPAddress.Parse(address));
}
