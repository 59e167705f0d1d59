using System.Net;
using Orchestrator.Core.Transport;

namespace Orchestrator.Tests.Unit.Transport;

/// <summary>These tests only classify addresses. They open no connections.</summary>
public sealed class LocalAddressesTests
{
    private static readonly IPAddress[] Own = [IPAddress.Parse("10.0.0.1"), IPAddress.Parse("2001:db8::1")];

    [TestCase("127.0.0.1", "a loopback address")]
    [TestCase("127.9.9.9", "a loopback address")]
    [TestCase("::1", "a loopback address")]
    [TestCase("::ffff:127.0.0.1", "a loopback address")]
    [TestCase("192.88.99.130", "a reserved address")]
    [TestCase("169.254.7.7", "a link-local address")]
    [TestCase("::ffff:169.254.7.7", "a link-local address")]
    [TestCase("64:ff9b::a9fe:707", "a link-local address")]
    [TestCase("fe80::7", "a link-local address")]
    [TestCase("0.0.0.0", "a reserved address")]
    [TestCase("0.1.2.3", "a reserved address")]
    [TestCase("::", "a reserved address")]
    [TestCase("255.255.255.255", "a reserved address")]
    [TestCase("224.0.0.7", "a multicast address")]
    [TestCase("ff02::7", "a multicast address")]
    [TestCase("10.0.0.1", "a manager's own address")]
    [TestCase("::ffff:10.0.0.1", "a manager's own address")]
    [TestCase("2001:db8::1", "a manager's own address")]
    [TestCase("10.0.0.2", null)]
    [TestCase("192.0.2.1", null)]
    [TestCase("2001:db8::2", null)]
    public void Local_and_reserved_addresses_are_classified(string address, string? kind) =>
        Assert.That(LocalAddresses.KindOf(IPAddress.Parse(address), Own), Is.EqualTo(kind));
}
