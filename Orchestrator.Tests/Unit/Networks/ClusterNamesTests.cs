using System.Net;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>From the cluster's state, through a session's incremental updates, to the answers on another node.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ClusterNamesTests
{
    private const string Forwarded = "forwarded";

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

    [TestCase("Broker", "broker")]
    [TestCase("mq-{{.Task.Slot}}", "mq-1")]
    [TestCase("mq-{{.Task.Slot}}", "mq-1.net")]
    [TestCase("{{.Node.Hostname}}.{{.Service.Name}}.example", "two.mq.example")]
    public void A_host_name_resolves_before_its_task_is_ready(string hostname, string name)
    {
        var address = Start(Service("mq", hostname), "t1", TaskState.Starting);
        Assert.That(Resolve(name), Is.EqualTo(address));
    }

    [Test]
    public void The_short_container_id_resolves_once_it_is_reported()
    {
        var address = Start(Service("mq"), "t1", TaskState.Preparing);
        Assert.That(Resolve("0123456789ab"), Is.EqualTo(Forwarded));
        _plane.ChangeTask("t1", task => task with
        {
            Status = task.Status with { Container = new ContainerStatus { ContainerId = "0123456789abcdef" } },
        });
        Assert.That(Resolve("0123456789ab"), Is.EqualTo(address));
    }

    [Test]
    public void A_host_name_moves_to_the_replacement_when_its_task_stops()
    {
        var service = Service("mq", "broker");
        var (old, next) = (Start(service, "t1"), Start(service, "t2", TaskState.Starting));
        Assert.That(Resolve("broker"), Is.EqualTo(old));
        _plane.ChangeTask("t1", task => task with { Desired = TaskState.Shutdown });
        Assert.That(Resolve("broker"), Is.EqualTo(next));
    }

    [Test]
    public void A_service_name_hides_an_equal_host_name()
    {
        var service = Service("db", "db");
        Start(service, "t1");
        Assert.That(Resolve("db"), Is.EqualTo(_plane.State.Service(service)!.VirtualAddresses[0].Address));
    }

    [Test]
    public void A_shared_alias_omits_services_without_ready_tasks_unless_none_has_any()
    {
        var (blue, green) = (Service("blue", alias: "shop"), Service("green", alias: "shop"));
        Assert.That(Resolve("shop").Split(' '), Is.EquivalentTo(new[] { VirtualIp(blue), VirtualIp(green) }));
        Start(green, "t1");
        Start(blue, "t2", TaskState.Starting);
        Assert.That((Resolve("shop"), Resolve("blue")), Is.EqualTo((VirtualIp(green), VirtualIp(blue))));
        Start(blue, "t3");
        Assert.That(Resolve("shop").Split(' '), Is.EquivalentTo(new[] { VirtualIp(blue), VirtualIp(green) }));

        string VirtualIp(ServiceId service) => _plane.State.Service(service)!.VirtualAddresses[0].Address;
    }

    [Test]
    public void Tasks_that_are_not_ready_are_listed_on_request_until_they_stop([Values] bool publishes)
    {
        var labels = StringMap.Empty.Add(ServiceOptions.PublishNotReady.Label, publishes ? "true" : "false");
        var address = Start(Service("etcd", labels: labels), "t1", TaskState.Starting);
        Assert.That(Resolve("tasks.etcd"), Is.EqualTo(publishes ? address : ""));
        Assert.That(_view.Tasks["t1"].IsReady, Is.False, "load balancers still skip it");
        _plane.ChangeTask("t1", task => task with { Desired = TaskState.Shutdown });
        Assert.That(Resolve("tasks.etcd"), Is.Empty);
    }

    [Test]
    public void The_networks_of_a_tasks_own_stack_are_searched_first()
    {
        var stack = StringMap.Empty.Add(StackLabels.Namespace, "staging");
        _plane.AddNetwork("own", spec => spec with { Labels = stack });
        var other = Start(Service("prod_api", "api"), "t1");
        var own = Start(Service("staging_api", "api", stack, ["own"]), "t2");
        _client = Start(Service("staging_web", "", stack, ["net", "own"]), "t3", node: "one");
        Assert.That((Resolve("api"), Resolve("api.net")), Is.EqualTo((own, other)));
    }

    [Test]
    public void Attached_containers_resolve_by_name_shared_alias_and_address()
    {
        foreach (var number in new[] { 7, 8 })
            _plane.Apply(Change.Create(new AttachedContainer
            {
                Endpoint = $"e{number}", NodeId = new NodeId("two"), Names = [$"Solo{number}", "pool"],
                Address = new NetworkAddress { Network = new NetworkId("net-net"), Address = $"10.0.1.{number}" },
            }));
        Assert.That(Resolve("solo7"), Is.EqualTo("10.0.1.7"));
        Assert.That(Resolve("pool.net"), Is.EqualTo("10.0.1.7 10.0.1.8"));
        Assert.That(Resolve("8.1.0.10.in-addr.arpa", DnsMessages.Pointer), Is.EqualTo("\u0005solo8\u0003net\0"));
    }

    [Test]
    public void On_a_shared_network_a_plain_name_never_leads_to_another_namespace()
    {
        _plane.Apply(Change.Update(_plane.State.NetworkNamed("net")! with { SharedWith = ["blue", "red"] }));
        var (own, blue) = (Start(Service("db", "primary"), "t1"), Start(InNamespace("blue", "db"), "t2"));
        Start(InNamespace("red", "api", "db", "primary", "db.blue.swarmnet.internal", "example.com"), "t3");
        Assert.That((Resolve("tasks.db"), Resolve("primary")), Is.EqualTo((own, own)));
        Assert.That((Resolve("api"), Resolve("api.net"), Resolve("example.com")), Is.EqualTo((Forwarded, Forwarded, Forwarded)));
        Assert.That(Resolve("db.blue.swarmnet.internal"),
            Is.EqualTo(_plane.State.ServiceNamed("blue/db")!.VirtualAddresses.Single().Address));

        _client = Start(InNamespace("blue", "app"), "t4", node: "one");
        Assert.That((Resolve("tasks.db"), Resolve("tasks.db.default.swarmnet.internal")), Is.EqualTo((blue, own)));
        Assert.That(Resolve("primary"), Is.EqualTo(Forwarded));
    }

    [Test]
    public void Tasks_on_the_ingress_network_have_no_names_and_no_reverse_names()
    {
        var other = Start(_plane.AddService("db", 0, spec => spec with { Namespace = "blue" }), "t1", node: "one");
        _client = Start(_plane.AddService("web", 0, spec => spec with { Namespace = "red" }), "t2", node: "one");
        var reversed = $"{string.Join('.', other.Split('.').Reverse())}.in-addr.arpa";
        Assert.That((Resolve("db"), Resolve("db.blue.swarmnet.internal"), Resolve(reversed, DnsMessages.Pointer)),
            Is.EqualTo((Forwarded, Forwarded, Forwarded)));
    }

    private ServiceId InNamespace(string space, string name, params string[] aliases) =>
        _plane.AddService($"{space}-{name}", 0, spec => spec with
        {
            Name = name,
            Namespace = space,
            Template = spec.Template with { Networks = [new() { Network = "net-net", Aliases = [.. aliases] }] },
        });

    private ServiceId Service(
        string name, string hostname = "", ImmutableSortedDictionary<string, string>? labels = null,
        string[]? networks = null, string? alias = null) => _plane.AddService(name, 0, spec => spec with
    {
        Labels = labels ?? StringMap.Empty,
        Template = spec.Template with
        {
            Container = spec.Template.Container with { Hostname = hostname },
            Networks = [.. (networks ?? ["net"]).Select(net => new NetworkAttachment
            {
                Network = $"net-{net}", Aliases = alias is null ? [] : [alias],
            })],
        },
    });

    private string Start(ServiceId service, string id, TaskState state = TaskState.Running, string node = "two") =>
        _plane.AddNetworkedTask(service, id, node, state).Addresses[0].Address;

    private string Resolve(string name, int type = DnsMessages.A)
    {
        _routes = _routes.After(_plane.State);
        if (_session.Next(_routes, _plane.State.Node(new("one"))!) is { } set)
            _view = _view.With(set)!;
        var origin = DnsOrigin.Of(DnsTables.Of(_view, _view.Networks.Values, []), IPAddress.Parse(_client), _ => null);
        return ClusterResolver.Decide(origin, DnsMessages.Ask(name, type), false, new Randomness(() => 0)).Reply is { } reply
            ? string.Join(' ', DnsMessages.Read(reply).Records.Select(record => record.Split(' ')[0]))
            : Forwarded;
    }
}
