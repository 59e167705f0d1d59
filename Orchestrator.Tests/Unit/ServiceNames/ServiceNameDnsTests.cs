using System.Net;
using System.Text.Json;
using FsCheck.Fluent;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.ServiceNames;

/// <summary>From stored service names, through a session and the helper's file, to the responses on another node.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ServiceNameDnsTests
{
    private const string Forwarded = "forwarded";
    private const string Unknown = "NXDOMAIN";
    private const string Zone = "default.svc.cluster.local";

    private readonly ControlPlane _plane = NetworkedPlane.Create();
    private readonly SessionNetworks _session = new();
    private RouteTable _routes = RouteTable.Of(StateSnapshot.Empty);
    private NetworkView _view = NetworkView.Empty;
    private string _client = "";

    [SetUp]
    public void SetUp()
    {
        _plane.AddNetwork("net");
        _plane.AddNetworkedNode("one", 1);
        _plane.AddNetworkedNode("two", 2);
        _client = Start(Service("app"), "client", node: "one");
    }

    [TestCase("web")]
    [TestCase("web.net")]
    [TestCase("web.default")]
    [TestCase("web.default.svc")]
    [TestCase($"WEB.{Zone}")]
    public void A_service_name_hides_a_service_until_it_is_removed(string query)
    {
        var own = AddressOf(Service("web"));
        Assert.That(Resolve(query), Is.EqualTo(own));
        var address = AddName("web");
        Assert.That(Resolve(query), Is.EqualTo(address));
        _plane.Apply(Change.Delete(_plane.State.Named(StoredKinds.ServiceNames, "web")!));
        Assert.That(Resolve(query), Is.EqualTo(own));
    }

    [TestCase($"nothing.{Zone}", DnsMessages.A, Unknown)]
    [TestCase($"nothing.{Zone}.lab.test", DnsMessages.A, Unknown)]
    [TestCase("nothing.default.svc", DnsMessages.A, Unknown)]
    [TestCase("app.other.svc.cluster.local", DnsMessages.A, Unknown)]
    [TestCase("nas.cluster.local", DnsMessages.A, Forwarded)]
    [TestCase($"app.{Zone}", 16, "")]
    [TestCase("nothing.default", DnsMessages.A, Forwarded)]
    [TestCase("app.1.default", DnsMessages.A, Forwarded)]
    [TestCase("example.test", DnsMessages.A, Forwarded)]
    public void Only_the_cluster_zone_is_never_forwarded(string query, int type, string expected)
    {
        AddName("test");
        Assert.That(Resolve(query, type), Is.EqualTo(expected));
    }

    [Test]
    public void The_own_stack_wins_then_the_name_without_a_prefix_then_the_oldest()
    {
        var oldest = AddName("b_db", spec => InStack(spec, "b"));
        _plane.Advance(TimeSpan.FromSeconds(1));
        var own = AddName("a_db", spec => InStack(spec, "a"));
        Assert.That(Resolve("db"), Is.EqualTo(oldest));
        var plain = AddName("db", spec => spec with { Services = ["peer"] });
        var peer = Start(Service("peer"), "t1");
        Assert.That((Resolve("db"), Resolve("peer-0.db")), Is.EqualTo((plain, peer)));

        _client = Start(Service("a_app", label: (StackLabels.Namespace, "a")), "t2", node: "one");
        Assert.That((Resolve("db"), Resolve($"db.{Zone}"), Resolve($"peer-0.db.{Zone}")), Is.EqualTo((own, own, Unknown)));

        static ServiceNameSpec InStack(ServiceNameSpec spec, string stack) =>
            spec with { DnsName = "db", Labels = StringMap.Empty.Add(StackLabels.Namespace, stack) };
    }

    [Test]
    public void A_headless_name_has_the_address_SRV_and_PTR_records_of_its_ready_tasks()
    {
        var (ready, starting) = (Start(Service("a"), "t1"), Start(Service("b"), "t2", TaskState.Starting));
        AddName("db", spec => spec with
        {
            Headless = true, Services = ["a", "b"], Ports = [new MappedPort { Name = "peer", Port = 1, TargetPort = 2380 }],
        });
        foreach (var query in new[] { "db", "a-0.db", "a-0.db.default", "a-0.db.default.svc", $"a-0.db.{Zone}" })
            Assert.That(Resolve(query), Is.EqualTo(ready), query);
        foreach (var query in new[] { "db", $"_peer._tcp.db.{Zone}" })
            Assert.That(Resolve(query, DnsMessages.Srv), Is.EqualTo($"a-0.db.{Zone}:2380"), query);
        Assert.That((Resolve($"b-0.db.{Zone}"), Resolve($"_peer._udp.db.{Zone}", DnsMessages.Srv)), Is.EqualTo((Unknown, Unknown)));
        Assert.That((Reverse(ready), Reverse(starting)), Is.EqualTo(($"a-0.db.{Zone}", "b-0.net")));
    }

    [Test]
    public void With_PublishNotReady_a_held_task_has_its_own_name_and_is_listed_once_it_may_start()
    {
        var address = Start(Service("a"), "t1", TaskState.Preparing);
        _plane.ChangeTask("t1", task => task with { Desired = TaskState.Ready });
        AddName("db", spec => spec with { Headless = true, PublishNotReady = true, Services = ["a"] });
        Assert.That((Resolve("a-0.db"), Resolve("db"), Resolve("db", DnsMessages.Srv)), Is.EqualTo((address, "", "")));
        _plane.ChangeTask("t1", task => task with { Desired = TaskState.Running });
        Assert.That((Resolve("db"), Resolve("db", DnsMessages.Srv)), Is.EqualTo((address, $"a-0.db.{Zone}:0")));
    }

    [Test]
    public void A_virtual_address_has_SRV_and_PTR_records()
    {
        var address = AddName("web", spec => spec with { Ports = [new MappedPort { Name = "http", Port = 80, TargetPort = 8080 }] });
        Assert.That((Resolve("_http._tcp.web", DnsMessages.Srv), Reverse(address)), Is.EqualTo(($"web.{Zone}:80", $"web.{Zone}")));
    }

    [Test]
    public void A_task_resolves_its_own_full_name_without_a_service_name_and_before_it_is_ready()
    {
        var address = Start(Service("zk", label: ("swarmnet.subdomain", "peers")), "t1", TaskState.Starting, "one");
        Assert.That(Resolve($"zk-0.peers.{Zone}"), Is.EqualTo(Unknown));
        _client = address;
        Assert.That((Resolve($"zk-0.peers.{Zone}"), Resolve("zk-0.peers"), Reverse(address)), Is.EqualTo((address, address, $"zk-0.peers.{Zone}")));
    }

    [Test]
    public void Another_namespace_resolves_only_on_a_shared_network_and_only_by_its_qualified_names()
    {
        _plane.AddNetwork("apart");
        AddName("hidden", spec => spec with { Network = new NetworkId("net-apart") });
        Start(_plane.AddNetworkedService("neighbour", false, "apart"), "t1", node: "one");
        Assert.That((Resolve($"hidden.{Zone}"), Resolve($"neighbour.{Zone}")), Is.EqualTo((Unknown, Unknown)));

        _plane.Apply(Change.Update(_plane.State.NetworkNamed("net")! with { SharedWith = ["blue"] }));
        var name = AddName("db", spec => spec with { Services = ["app"] }, "blue");
        var service = AddressOf(Service("api", space: "blue"));
        Assert.That((Resolve("db.blue"), Resolve("db.blue.svc.cluster.local"), Resolve("api.blue.svc")), Is.EqualTo((Forwarded, name, service)));
        Assert.That((Resolve("db"), Resolve($"db.{Zone}"), Resolve("app-0.db.blue.svc.cluster.local")), Is.EqualTo((Forwarded, Unknown, Unknown)));
    }

    [Test]
    public void An_external_name_is_followed_inside_the_cluster_and_a_loop_fails()
    {
        var address = AddName("web");
        AddName("www", spec => spec with { ExternalName = $"web.{Zone}." });
        AddName("loop", spec => spec with { ExternalName = "loop" });
        Assert.That((Resolve("www"), Resolve("loop")), Is.EqualTo(($"web.{Zone}, web.{Zone} {address}", "SERVFAIL")));
    }

    [Test]
    public void An_external_name_gets_the_addresses_of_the_upstream_server_whatever_bytes_it_sends()
    {
        AddName("db", spec => spec with { ExternalName = "db.example.com" });
        var decision = Decide("db", DnsMessages.A);
        Assert.That(decision.Upstream!.Name, Is.EqualTo("db.example.com"));
        var (alias, question) = (decision.Alias!, decision.Upstream.Message.ToArray());
        Assert.That(Text(alias.Complete(DnsMessages.Reply(question, 0, "192.0.2.7"))), Is.EqualTo("db.example.com, db.example.com 192.0.2.7"));
        Assert.That(Text(alias.Complete(DnsMessages.Reply(question, 3))), Is.EqualTo(Unknown));
        Prop.ForAll<byte[], byte>((tail, cut) =>
        {
            var reply = DnsMessages.Reply(question, 0, "192.0.2.7", "192.0.2.8");
            Assert.That(alias.Complete([.. reply[..^(cut % 33)], .. tail]), Has.Length.InRange(12, 512));
        }).CheckSeeded();
    }

    [TestCase("kube-dns.kube-system")]
    [TestCase("kube-dns.kube-system.svc")]
    [TestCase("kube-dns.kube-system.svc.cluster.local")]
    public void The_DNS_server_has_its_Kubernetes_name(string query) => Assert.That(Resolve(query), Is.EqualTo("127.0.0.11"));

    [Test]
    public void A_name_and_a_published_port_can_lead_to_one_slot()
    {
        var db = Service("db");
        var port = new PortConfig { Name = "swarmnet.slot=2", Target = 80, Published = 30080, Mode = PublishMode.Ingress };
        _plane.Apply(Change.Update(_plane.State.Service(db)! with { IngressPorts = [port] }));
        var (first, second) = (Start(db, "first"), Start(db, "second"));
        _plane.ChangeTask("second", task => task with { Slot = 2 });
        AddName("one", spec => spec with { Services = ["db.2"], Headless = true });
        var address = AddName("vip", spec => spec with { Services = ["db.2"] });
        Assert.That(Resolve("one"), Is.EqualTo(second));
        var chains = RouterState.Of(_view, _view.Networks.Values, [], hasIpv6: false).Chains;
        Assert.That((string[])[chains["pub_tcp_30080"], chains[$"vip_{address}"]], Has.All.Contains(second).And.None.Contains(first));
    }

    /// <returns>its virtual address</returns>
    private string AddName(string name, Func<ServiceNameSpec, ServiceNameSpec>? change = null, string space = "")
    {
        var spec = new ServiceNameSpec { Name = name, DnsName = name, Network = new NetworkId("net-net") };
        spec = change?.Invoke(spec) ?? spec;
        var address = new NetworkAddress { Network = spec.Network, Address = $"10.99.0.{_plane.State.Index}" };
        _plane.Apply(Change.Create(new ServiceNameRecord
        {
            Id = $"name-{name}", Meta = ObjectMeta.New(_plane.Now), Spec = spec, Namespace = space, Address = spec.NeedsAddress ? address : null,
        }));
        return address.Address;
    }

    private ServiceId Service(string name, (string Key, string Value)? label = null, string space = "") =>
        _plane.AddService(name, 0, spec => spec with
        {
            Namespace = space,
            Labels = label is var (key, value) ? StringMap.Empty.Add(key, value) : StringMap.Empty,
            Template = spec.Template with
            {
                Container = spec.Template.Container with { Hostname = name + "-{{.Task.Ordinal}}" },
                Networks = [new NetworkAttachment { Network = "net-net" }],
            },
        });

    private string AddressOf(ServiceId service) => _plane.State.Service(service)!.VirtualAddresses[0].Address;

    private string Start(ServiceId service, string id, TaskState state = TaskState.Running, string node = "two") =>
        _plane.AddNetworkedTask(service, id, node, state).Addresses[0].Address;

    private string Reverse(string address) =>
        Resolve($"{string.Join('.', address.Split('.').Reverse())}.in-addr.arpa", DnsMessages.Pointer);

    private string Resolve(string name, int type = DnsMessages.A) => Decide(name, type).Reply is { } reply ? Text(reply) : Forwarded;

    private static string Text(byte[] reply) => (reply[3] & 15) switch
    {
        0 => string.Join(", ", DnsMessages.Answers(reply)),
        2 => "SERVFAIL",
        3 => Unknown,
        var reason => $"reason {reason}",
    };

    private DnsDecision Decide(string name, int type)
    {
        _routes = _routes.After(_plane.State);
        if (_session.Next(_routes, _plane.State.Node(new("one"))!) is { } set)
            _view = NetworkView.Empty.With(_view.With(set)!.ToFullUpdate())!;
        using var file = new MemoryStream(
            JsonSerializer.SerializeToUtf8Bytes(DnsTables.Of(_view, _view.Networks.Values, []), NameTableJson.Default.DnsTable));
        var origin = DnsOrigin.Of(DnsTable.Read(file), IPAddress.Parse(_client), _ => null);
        return ClusterResolver.Decide(origin, DnsMessages.Ask(name, type), false, new Randomness(() => 0));
    }
}
