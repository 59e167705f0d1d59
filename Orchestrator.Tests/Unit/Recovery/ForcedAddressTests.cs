using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Recovery;
using Orchestrator.Manager.Api;
using StoredNode = Orchestrator.Executable.Configuration.StoredNode;

namespace Orchestrator.Tests.Unit.Recovery;

/// <summary>A manager's listen and advertise addresses after --force-new-cluster.</summary>
public sealed class ForcedAddressTests
{
    private static readonly StoredNode Stored = new()
    {
        NodeId = "node", Manager = true, ListenAddress = "0.0.0.0:2377", AdvertiseAddress = "10.0.0.1:2377",
    };

    [TestCase("")]
    [TestCase("0.0.0.0:2377", Description = "what the docker client sends when nobody says anything")]
    public void Addresses_are_kept_by_default(string listen) => Assert.That(Of(listen, ""), Is.Null);

    [Test]
    public void A_new_advertise_address_keeps_the_listen_address() =>
        Assert.That(Of("", "10.0.0.9"), Is.EqualTo(Choice("0.0.0.0:2377", "10.0.0.9:2377")));

    [Test]
    public void A_specific_listen_address_is_advertised_with_a_free_port()
    {
        var chosen = Of("127.0.0.1:0", "")!;
        Assert.That((chosen.Listen.Address, chosen.Listen.Port), Is.EqualTo((IPAddress.Loopback, chosen.Advertise.Port)));
        Assert.That(chosen.Listen.Port, Is.Not.Zero);
    }

    [Test]
    public void A_wildcard_listen_address_keeps_the_advertised_IP_with_the_new_port()
    {
        var chosen = Of("0.0.0.0:0", "")!;
        Assert.That(chosen.Advertise, Is.EqualTo(new IPEndPoint(IPAddress.Parse("10.0.0.1"), chosen.Listen.Port)));
    }

    [Test]
    public void An_unusable_listen_address_is_rejected_before_anything_is_stopped()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        foreach (var listen in new[] { other.LocalEndpoint.ToString()!, "203.0.113.1:4", "nonsense" })
            Assert.That(() => Of(listen, ""), Throws.TypeOf<ApiException>().With.Message.Contains("--listen-addr"));
    }

    [Test]
    public void An_overriding_daemon_setting_is_named_in_the_error() => Assert.That(
        () => Of("", "10.0.0.9", new DaemonOptions { Advertise = "10.0.0.7" }),
        Throws.TypeOf<ApiException>().With.Message.Contains("10.0.0.7"));

    private static AddressChoice Choice(string listen, string advertise) =>
        new(IPEndPoint.Parse(listen), IPEndPoint.Parse(advertise));

    private static AddressChoice? Of(string listen, string advertise, DaemonOptions? options = null) => ForcedAddress.Of(
        new InitCommand { ListenAddress = listen, AdvertiseAddress = advertise, Spec = new ClusterSpec() }, Stored,
        new HostContext(options ?? new DaemonOptions(), TimeProvider.System, NullLoggerFactory.Instance));
}
