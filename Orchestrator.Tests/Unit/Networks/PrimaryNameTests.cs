using System.Net;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Probes;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>From the reports of role probes to the DNS records and rules of a client's node.</summary>
public sealed class PrimaryNameTests
{
    private ControlPlane _plane = null!;
    private SessionNetworks _session = null!;
    private RouteTable _routes = null!;
    private NetworkView _view = null!;
    private ServiceTask _client = null!;
    private ServiceTask _first = null!;
    private ServiceTask _second = null!;
    private ServiceId _db;

    private string Address => _plane.State.Service(_db)!.PrimaryAddresses.Single().Address;

    [SetUp]
    public void Begin()
    {
        _plane = NetworkedPlane.Create();
        _plane.AddNetwork("net");
        _plane.AddNetworkedNode("one", 1);
        _plane.AddNetworkedNode("two", 2);
        _plane.AddNetworkedNode("three", 3);
        _db = _plane.AddService("pg_db", 0, spec => Roles.Probed(spec) with
        {
            Template = spec.Template with { Networks = [new() { Network = "net-net", Aliases = ["db"] }] },
        });
        _client = _plane.AddNetworkedTask(_plane.AddNetworkedService("app", networks: "net"), "client", "one");
        _first = _plane.AddNetworkedTask(_db, "first", "two");
        _second = _plane.AddNetworkedTask(_db, "second", "three");
        (_session, _routes, _view) = (new(), RouteTable.Of(_plane.State), NetworkView.Empty);
    }

    [TestCase("primary.pg_db")]
    [TestCase("primary.db")]
    [TestCase("primary.db.net")]
    [TestCase("primary.db.default.swarmnet.internal")]
    [TestCase("primary.db.default.svc.cluster.local")]
    public void The_name_resolves_to_its_own_address_even_without_a_primary(string name)
    {
        AssertLeadsTo(null);
        Assert.That(Resolve(name), Is.EqualTo(Address).And.Not.EqualTo(Resolve("db")));
    }

    [TestCase("primary.sql", "pg_db", true)]
    [TestCase("primary.sql.default.svc.cluster.local", "pg_db", true)]
    [TestCase("primary.sql", "app", false)]
    public void The_prefix_works_with_a_service_name(string name, string backend, bool resolves)
    {
        AssertLeadsTo(null);
        var spec = new ServiceNameSpec
        {
            Name = "pg_sql", DnsName = "sql", Network = new("net-net"), Services = [backend], Headless = true,
        };
        _view = _view with { Names = _view.Names.SetItem("sql", new() { Id = "sql", Spec = spec }) };
        Assert.That(Resolve(name), Is.EqualTo(resolves ? Address : null));
    }

    [Test]
    public void The_address_lasts_as_long_as_the_probe()
    {
        var address = Address;
        _plane.UpdateService(_db, spec => spec with { Endpoint = new() { Mode = EndpointMode.DnsRoundRobin } });
        Assert.That(Address, Is.EqualTo(address));
        Assert.That(_plane.State.IndexEntries.Keys, Does.Contain(IndexKey.Address(new("net-net"), address)));
        _plane.UpdateService(_db, spec => spec with { Labels = StringMap.Empty });
        Assert.That(_plane.State.IndexEntries.Keys, Does.Not.Contain(IndexKey.Address(new("net-net"), address)));
    }

    [Test]
    public void A_lost_primary_gets_no_connections_and_does_not_regain_them_after_a_failover()
    {
        _plane.ReportRole(_first);
        AssertLeadsTo(_first);
        _plane.SetNodeState("two", NodeState.Down);
        AssertLeadsTo(_first); // only the daemon may have stopped
        _plane.ChangeNode("two", node => node with { Status = node.Status with { IsDataPathDown = true } });
        AssertLeadsTo(null);
        _plane.ReportRole(_second);
        AssertLeadsTo(_second);
        _plane.SetNodeState("two", NodeState.Ready);
        AssertLeadsTo(_second);
    }

    [Test]
    public void A_member_that_passes_while_it_starts_does_not_displace_the_primary()
    {
        _plane.ReportRole(_first);
        var starting = _plane.AddNetworkedTask(_db, "starting", "three", TaskState.Starting);
        _plane.ReportRole(starting);
        AssertLeadsTo(_first);
        _plane.ReportRole(_first, isPrimary: false);
        AssertLeadsTo(starting);
    }

    [Test]
    public void Connections_are_reset_only_for_a_new_primary()
    {
        _plane.ReportRole(_first);
        AssertLeadsTo(_first);
        var before = _view;
        _plane.ReportRole(_first, isPrimary: false);
        AssertLeadsTo(null);
        Assert.That(PrimaryRoutes.Moved(before, _view), Is.Empty);
        _plane.ReportRole(_second);
        AssertLeadsTo(_second);
        var target = PrimaryRoutes.Moved(before, _view)[IPAddress.Parse(Address)];
        Assert.That($"{target}", Is.EqualTo(_second.Addresses[0].Address));
        Assert.That(PrimaryRoutes.Moved(_view, _view), Is.Empty);
    }

    private void AssertLeadsTo(ServiceTask? primary)
    {
        _routes = _routes.After(_plane.State);
        if (_session.Next(_routes, _plane.State.Node(new("one"))!) is { } set)
            _view = _view.With(set)!;
        var rules = RouterState.Of(_view, _view.Networks.Values, [], hasIpv6: false).Chains[$"vip_{Address}"];
        Assert.That(rules, Is.EqualTo(primary is null ? "" : $"dnat ip to {primary.Addresses[0].Address}\ndrop"));
        var listed = _plane.State.TasksOf(_db).Values.Select(new TaskMapper(_plane.State).ToDto);
        Assert.That(listed.SingleOrDefault(task => task.Status.Primary != false)?.Id, Is.EqualTo(primary?.Id.Value));
    }

    private string? Resolve(string name)
    {
        var table = DnsTables.Of(_view, _view.Networks.Values, []);
        var origin = DnsOrigin.Of(table, IPAddress.Parse(_client.Addresses[0].Address), _ => null);
        return NameLookup.Find(origin, name)?.Addresses.V4.Single();
    }
}
