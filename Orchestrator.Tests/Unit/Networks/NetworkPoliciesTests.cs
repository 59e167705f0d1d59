using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class NetworkPoliciesTests
{
    private ControlPlane _plane = null!;

    [SetUp]
    public void CreateCluster()
    {
        _plane = NetworkedPlane.Create();
        _plane.AddNetwork("back");
    }

    [TestCase("100kbit", 100_000)]
    [TestCase("20Mbit", 20_000_000)]
    [TestCase("1.1gbit", 1_100_000_000)]
    [TestCase("10gbit", 10_000_000_000)]
    public void A_bandwidth_is_read_as_bits_per_second(string text, long bits)
    {
        var service = Add("db", $"swarmnet.bandwidth-out={text}");
        Assert.That(NetworkPolicies.Of(_plane.State, service), Is.EqualTo(new NetworkPolicy { EgressBandwidth = bits }));
    }

    [Test]
    public void An_ambiguous_or_impossible_bandwidth_is_invalid(
        [Values("", "20", "20M", "20mbps", "99kbit", "11gbit", "-1mbit", "1e3mbit", "NaNmbit", "1,5mbit", "mbit")] string text) =>
        Assert.That(NetworkPolicyOptions.BandwidthIn.Validate(text), Does.Contain("such as 500kbit"));

    [Test]
    public void A_malformed_list_is_invalid(
        [Values("", "web:", "web:0", "web:65536", "web:80/tcp", "a/b/c", "Team/web", "/web", "none:80", "*", "10.0.0.1")] string text) =>
        Assert.That(NetworkPolicyOptions.AllowFrom.Validate(text), Does.Contain("[NAMESPACE/]SERVICE[:PORT]"));

    [Test]
    public void Every_accepted_item_is_written_as_an_equal_item()
    {
        var random = new Random(7);
        var accepted = Enumerable.Range(0, 20_000).Select(_ => random.GetString("ab8-_/:0 ", random.Next(8)))
            .Select(CallerName.Parse).OfType<CallerName>().ToArray();
        Assert.That(accepted.Select(name => CallerName.Parse($"{name}")), Is.Not.Empty.And.EqualTo(accepted));
    }

    [Test]
    public void A_service_without_limits_has_no_policy()
    {
        var service = Add("db", "swarmnet.bandwidth-in=0");
        Assert.That(NetworkPolicies.Of(_plane.State, service), Is.Null);
    }

    [TestCase("none", "db:0")]
    [TestCase("stored without validation", "db:0")]
    [TestCase("WEB:80, web:443,\nlater", "db:0 web:80 web:443")]
    [TestCase("blue/web, red/web", "db:0 blue/web:0")]
    [TestCase("agent:9100", "db:0 web:9100")]
    public void Names_resolve_to_services_and_replicas_are_always_allowed(string list, string expected)
    {
        Add("web");
        Add("blue/web");
        Add("agent", "swarmnet.network-from=web");
        Assert.That(CallersOf(Add("db", $"swarmnet.allow-from={list}")), Is.EqualTo(expected));
    }

    [Test]
    public void A_plain_name_never_means_a_service_of_another_namespace()
    {
        Add("web");
        Add("api");
        Assert.That(CallersOf(Add("blue/db", "swarmnet.allow-from=web,default/api")), Is.EqualTo("blue/db:0 api:0"));
    }

    [Test]
    public void A_name_in_a_stack_prefers_the_service_of_that_stack()
    {
        Add("web");
        Add("shop_web");
        Add("backup");
        var db = Add("shop_db", "swarmnet.allow-from=web,backup,default/web:1", $"{StackLabels.Namespace}=shop");
        Assert.That(CallersOf(db), Is.EqualTo("shop_db:0 shop_web:0 backup:0 web:1"));
    }

    [Test]
    public void Nodes_learn_of_a_caller_from_its_creation_until_its_tasks_are_gone()
    {
        var db = Add("db", "swarmnet.allow-from=web");
        var table = RouteTable.Of(_plane.State);
        Assert.That(Distributed(), Is.EqualTo("db:0"));
        var web = Add("web");
        Assert.That(Distributed(), Is.EqualTo("db:0 web:0"));
        _plane.Apply(Change.Delete(web));
        Assert.That(Distributed(), Is.EqualTo("db:0 web:0"), "its tasks may still be stopping");
        _plane.Settle();
        Assert.That(Distributed(), Is.EqualTo("db:0"));

        string Distributed()
        {
            table = table.After(_plane.State);
            return Text(table.Routes.Services[db.Key].Service!.Policy!);
        }
    }

    private static string Text(NetworkPolicy policy) =>
        string.Join(' ', policy.AllowFrom.Select(caller => $"{caller.Service.Value["id-".Length..]}:{caller.Port}"));

    private string CallersOf(Service service) => Text(NetworkPolicies.Of(_plane.State, service)!);

    /// <param name="name"><c>[NAMESPACE/]NAME</c></param>
    private Service Add(string name, params string[] labels)
    {
        var id = _plane.AddService(name, 0, spec => spec with
        {
            Name = name.Split('/')[^1],
            Namespace = name.Split('/') is [var space, _] ? space : "",
            Labels = StringMap.Empty.AddRange(
                labels.Select(label => label.Split('=')).Select(pair => KeyValuePair.Create(pair[0], pair[1]))),
            Template = spec.Template with { Networks = name.Contains('/') ? [] : [new NetworkAttachment { Network = "net-back" }] },
        });
        return _plane.State.Service(id)!;
    }
}
