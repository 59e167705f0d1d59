using System.Text;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Networks;
using Orchestrator.Tests.Unit.Upgrades;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>What a node without tasks receives for the domains of other nodes' tasks.</summary>
public sealed class GatewayRoutesTests
{
    private const string Hash = "$2y$05$c4WoMPo3SXsafkva.HHa6uXQZWr7oboPiC2bT/r7q1BB8I2s0BRqC";

    private ControlPlane _plane = null!;
    private RouteTable _table = null!;
    private SessionNetworks _session = null!;
    private ServiceId _web;
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;

    [SetUp]
    public void SetUp()
    {
        _plane = NetworkedPlane.Create();
        _plane.AddNetwork("app");
        _plane.AddNetworkedNode("one", 1);
        _plane.AddNetworkedNode("idle", 2);
        AddSecret("Users", $"secret:{Hash}");
        _web = AddService("web", (GatewayOptions.Domains, "web.test"), (GatewayOptions.Port, "8080"), (GatewayOptions.BasicAuth, "users"));
        AddService("shop", (GatewayOptions.Domains, "shop.test"));
        _plane.AddNetworkedTask(_web, "t1", "one");
        (_table, _session) = (RouteTable.Of(_plane.State), new SessionNetworks());
    }

    [Test]
    public void Every_node_receives_a_service_with_a_domain_and_its_tasks()
    {
        var set = Next()!;
        Assert.That(set.Services.Select(service => service.Http!.Routes.Single().Host), Is.EquivalentTo(["web.test", "shop.test"]));
        Assert.That((set.Tasks.Single().HttpPort, set.Tasks.Single().Revision), Is.EqualTo((8080, _plane.State.Service(_web)!.TemplateRevision)));
    }

    [Test]
    public void Every_node_keeps_the_tasks_of_a_service_without_domains_until_its_next_update()
    {
        Next();
        _plane.UpdateService(_web, spec => spec with { Labels = StringMap.Empty });
        var removed = Next()!;
        Assert.That(removed.Services.Single().Http, Is.Null);
        Assert.That(removed.RemovedTasks, Is.Empty);

        _plane.UpdateService(_web, spec => spec with { Labels = spec.Labels.Add("team", "web") });
        Assert.That(Next()!.RemovedTasks, Has.Length.EqualTo(1));
    }

    [TestCase("handover")]
    [TestCase("timeout")]
    public void A_domain_that_a_stack_releases_is_served_until_the_next_event(string next)
    {
        var stack = StringMap.Empty.Add("com.docker.stack.namespace", "s");
        _plane.UpdateService(_web, spec => spec with { Labels = spec.Labels.AddRange(stack) });
        Next();
        _plane.UpdateService(_web, spec => spec with { Labels = stack });
        Assert.That(Next(), Is.Null);

        if (next == "handover")
            AddService("green", (GatewayOptions.Domains, "web.test"));
        else
            _now += TimeSpan.FromSeconds(5);
        var changed = Next()!.Services;
        Assert.That(changed.Single(service => service.Id == _web).Http, Is.Null);
        Assert.That(changed, Has.Length.EqualTo(next == "handover" ? 2 : 1));
    }

    [Test]
    public void A_secret_is_sent_only_with_the_service_that_names_it()
    {
        Next();
        AddSecret("other", "x");
        Assert.That(Next(), Is.Null);
        var present = _plane.State.SecretNamed("users")!;
        var rotated = present with { Id = new FileId("next"), Data = Encoding.UTF8.GetBytes($"user:{Hash}") };
        _plane.Apply([.. FileVersions.RotationChanges(_plane.State, present, rotated, _plane.Now)]);
        Assert.That(Next()!.Services.Single().Http!.Gateway.BasicAuth, Is.EqualTo($"user:{Hash}"));
    }

    [Test]
    public void Certificates_and_settings_are_sent_as_differences()
    {
        PutCertificate("shop.test", "shop key");
        Assert.That(Next()!.Certificates, Has.Length.EqualTo(1));
        PutCertificate("web.test", "web key");
        var added = Next()!;
        Assert.That(added.Certificates.Single().PrivateKey, Is.EqualTo("web key"));
        Assert.That(added, Has.Property("Services").Empty.And.Property("Proxy").Null);

        _plane.Apply(Change.Create(new GatewaySettings { TrustedProxies = ["192.0.2.0/24"] }));
        var changed = Next()!;
        Assert.That(changed.Proxy!.TrustedProxies, Is.EqualTo(["192.0.2.0/24"]));
        Assert.That(changed, Has.Property("Services").Empty.And.Property("Certificates").Empty);

        _plane.Apply(Change.Delete(_plane.State.Service(_web)!));
        Assert.That(Next()!.RemovedCertificates, Is.EqualTo(["web.test"]));
    }

    [Test]
    public void Only_nodes_that_meet_the_constraints_have_routes_and_keys()
    {
        PutCertificate("web.test", "secret key");
        Next();
        Place("node.hostname==edge");
        AssertWithdrawn(Next()!);
        _plane.ChangeNode("idle", node => node with { Description = node.Description with { Hostname = "edge" } });
        var joined = Next()!;
        Assert.That((joined.Services.Sum(service => service.Http!.Routes.Length), joined.Certificates.Length), Is.EqualTo((2, 1)));
        _plane.ChangeNode("idle", node => node with { Description = node.Description with { Hostname = "other" } });
        AssertWithdrawn(Next()!);
        PutCertificate("shop.test", "secret key");
        Assert.That(Next(), Is.Null);

        static void AssertWithdrawn(NetworkUpdate set)
        {
            Assert.That(set.Services.Select(service => service.Http!.Routes.Length), Is.EqualTo([0, 0]));
            Assert.That(set.RemovedCertificates, Is.EqualTo(["web.test"]));
            Assert.That(Encoding.Latin1.GetString(RecordSerializer.Serialize(set)), Does.Not.Contain("secret"));
        }
    }

    [Test]
    public void A_host_port_of_the_gateway_is_free_on_the_other_nodes()
    {
        Place("node.hostname==idle");
        var port = new PortConfig { Published = 80, Target = 80, Mode = PublishMode.Host };
        var traefik = _plane.AddService("traefik", 2, spec => spec with { Endpoint = new EndpointSpec { Ports = [port] } });
        _plane.Settle();
        Assert.That(_plane.Wanted(traefik).Select(task => task.NodeId?.Value), Is.EquivalentTo(new[] { "one", null }));
        _plane.ChangeNode("idle", node => node with { Description = node.Description with { Hostname = "other" } });
        _plane.Settle();
        Assert.That(_plane.Wanted(traefik).Select(task => task.NodeId?.Value), Is.EquivalentTo(["one", "idle"]));
    }

    [Test]
    public void An_older_agent_receives_no_key_and_no_password()
    {
        PutCertificate("web.test", "secret key");
        var update = Next()!;
        Assert.That(Encoding.Latin1.GetString(RecordSerializer.Serialize(update)), Does.Contain("secret"));
        Assert.That(OutdatedAgents.Adapt(update, OutdatedAgentTests.Hello("0.2.0")), Is.Null);
    }

    [Test]
    public void All_differences_together_give_the_complete_set([Seeds(10)] int seed)
    {
        var (random, mirror) = (new Random(seed), new NetworkMirror());
        for (var step = 0; step < 40; step++)
        {
            var host = $"h{random.Next(3)}.test";
            var services = _plane.State.Services.Values.ToArray();
            switch (random.Next(4))
            {
                case 0:
                    AddService($"s{step}", (GatewayOptions.Domains, $"{host}/{step}"), (GatewayOptions.Tls, host == "h0.test" ? "off" : "internal"));
                    break;
                case 1 when services.Length > 0:
                    _plane.Apply(Change.Delete(services[random.Next(services.Length)]));
                    break;
                case 2 when _plane.State.All(StoredKinds.Certificates).GetValueOrDefault(host) is { } row:
                    _plane.Apply(Change.Delete(row));
                    break;
                default:
                    PutCertificate(host, $"key {step}");
                    break;
            }
            if (Next() is { } set)
                mirror.Take(set);
            var complete = new SessionNetworks().Next(RouteTable.Of(_plane.State), _plane.State.Node(new("idle"))!)!;
            Assert.That(mirror.Rows, Is.EqualTo(NetworkMirror.Of(complete).Rows));
        }
    }

    private void Place(string constraint)
    {
        _plane.Apply(Change.Create(new GatewaySettings { Placement = GatewayPlacement.Default with { Constraints = [constraint] } }));
    }

    private NetworkUpdate? Next()
    {
        var (before, node) = (_table, _plane.State.Node(new("idle"))!);
        _table = _table.After(_plane.State, _now);
        var set = _session.Next(_table, node);
        Assert.That(set is null or { Complete: true } || new RouteImpact(before.Routes, _table).Affects(node.Id), "the session is woken");
        return set;
    }

    private ServiceId AddService(string name, params (ServiceOption Option, string Text)[] options) => _plane.AddService(
        name, 0, spec => spec with
        {
            Labels = StringMap.Empty.AddRange(options.Select(one => KeyValuePair.Create(one.Option.Label, one.Text))),
            Template = spec.Template with { Networks = [new NetworkAttachment { Network = "net-app" }] },
        });

    private void AddSecret(string name, string text) =>
        _plane.Apply(Change.Create(new Secret { Id = new FileId(name), Name = name, Data = Encoding.UTF8.GetBytes(text) }));

    private void PutCertificate(string host, string key)
    {
        var issued = new IssuedCertificate { PrivateKey = key };
        _plane.Apply(_plane.State.All(StoredKinds.Certificates).GetValueOrDefault(host) is { } row
            ? Change.Update(row with { Current = issued })
            : Change.Create(new DomainCertificate { Host = host, Current = issued }));
    }
}
