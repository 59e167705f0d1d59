using System.Text;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class HostDnsTests
{
    private const string Host = "nameserver 127.0.0.53\ndomain old\nsearch a.test b.test # office\noptions edns0\n";

    [Test]
    public void A_task_inherits_the_hosts_search_domains_and_options() =>
        Assert.That(Text(), Is.EqualTo("nameserver 10.0.1.1\nsearch a.test b.test\noptions ndots:0 edns0\n"));

    [Test]
    public void The_engines_settings_replace_the_hosts() => Assert.That(
        Text(engine: """{"dns":null,"dns-search":["c.test"],"dns-opts":["rotate"]}"""),
        Is.EqualTo("nameserver 10.0.1.1\nsearch c.test\noptions ndots:0 rotate\n"));

    [Test]
    public void A_services_settings_replace_them_and_the_gateway_stays_the_only_server() => Assert.That(
        Text(new DnsConfig { Nameservers = ["192.0.2.1"], Search = ["."], Options = ["ndots:2"] }),
        Is.EqualTo("nameserver 10.0.1.1\nsearch .\noptions ndots:2\n"));

    [Test]
    public void An_internal_network_inherits_no_search_domains() =>
        Assert.That(Text(isInternal: true), Does.Contain("search .\n"));

    [TestCase("")]
    [TestCase("[]")]
    public void An_invalid_engine_configuration_is_a_format_error(string json) =>
        Assert.That(() => Text(engine: json), Throws.TypeOf<FormatException>());

    private static string Text(DnsConfig? own = null, string engine = "{}", bool isInternal = false)
    {
        using var resolver = new MemoryStream(Encoding.UTF8.GetBytes(Host));
        using var json = new MemoryStream(Encoding.UTF8.GetBytes(engine));
        var network = new RoutedNetwork { Id = new("n"), Number = 1, Gateway = "10.0.1.1", Internal = isInternal };
        return TaskAttachments.ResolverText(
            new TaskNetworks(new TaskId("t"), [new AssignedNetwork { Network = network }], own),
            HostDns.Override(HostDns.ReadResolver(resolver), HostDns.ReadEngine(json)));
    }
}
