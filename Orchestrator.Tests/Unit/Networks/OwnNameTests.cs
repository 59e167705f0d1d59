using System.Net;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>What the name db means to its own tasks and to a client, before and after they are ready.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class OwnNameTests
{
    private readonly ControlPlane _plane = NetworkedPlane.Create();
    private ServiceTask _client = null!;
    private ServiceId _db;

    private NetworkView View => NetworkView.Empty.With(new SessionNetworks().Next(RouteTable.Of(_plane.State), _plane.State.Node(new("one"))!)!)!;

    private string VirtualIp => _plane.State.Service(_db)!.VirtualAddresses.Single().Address;

    [Test]
    public void The_only_replica_finds_itself_beside_its_predecessor()
    {
        Create(replicas: 1, StackLabels.Namespace);
        var (old, next) = (Start("old", TaskState.Running), Start("next"));
        Assert.That((Resolve(old), Resolve(next), Resolve(_client)), Is.EqualTo((AddressOf(old), AddressOf(next), VirtualIp)));
        Assert.That(Rules(), Does.Contain(AddressOf(old)).And.Not.Contain(AddressOf(next)));
    }

    [TestCase(1, StackLabels.Namespace, false, true)]
    [TestCase(1, StackLabels.Namespace, true, false)]
    [TestCase(2, StackLabels.Namespace, false, false)]
    [TestCase(1, "other", false, false)]
    public void Peers_reach_only_a_single_starting_task_of_a_stack(int replicas, string label, bool isIsolated, bool isReached)
    {
        Create(replicas, label);
        var task = Start("first");
        if (isIsolated)
        {
            _plane.ChangeTask("first", one => one with { IsIsolated = true });
        }
        Assert.That((Resolve(task), Resolve(_client)), Is.EqualTo((AddressOf(task), VirtualIp)));
        Assert.That(Rules().Contains(AddressOf(task), StringComparison.Ordinal), Is.EqualTo(isReached));
    }

    [Test]
    public void Replicas_find_each_other_until_one_is_ready()
    {
        Create(replicas: 3, StackLabels.Namespace);
        var (first, second) = (Start("first"), Start("second"));
        Assert.That(Resolve(first), Is.EqualTo($"{AddressOf(first)} {AddressOf(second)}"));
        Start("third", TaskState.Running);
        Assert.That(Resolve(first), Is.EqualTo(VirtualIp));
    }

    [Test]
    public void A_reverse_lookup_gives_the_host_name()
    {
        Create(replicas: 2, StackLabels.Namespace);
        var address = IPAddress.Parse(AddressOf(Start("first")));
        Assert.That(NameLookup.NameOf(OriginOf(_client), address), Is.EqualTo("db-1.net"));
    }

    private static string AddressOf(ServiceTask task) => task.Addresses[0].Address;

    private void Create(int replicas, string label)
    {
        _plane.AddNetwork("net");
        _plane.AddNetworkedNode("one", 1);
        _db = _plane.AddService("db", replicas, spec => spec with
        {
            Labels = spec.Labels.Add(label, "shop"),
            Template = spec.Template with
            {
                Networks = [new() { Network = "net-net" }], Container = spec.Template.Container with { Hostname = "db-{{.Task.Slot}}" },
            },
        });
        _client = _plane.AddNetworkedTask(_plane.AddNetworkedService("app", networks: "net"), "client", "one");
    }

    private ServiceTask Start(string name, TaskState state = TaskState.Starting) => _plane.AddNetworkedTask(_db, name, "one", state);

    private string Rules() => RouterState.Of(View, View.Networks.Values, [], hasIpv6: false).Chains[$"vip_{VirtualIp}"];

    private DnsOrigin OriginOf(ServiceTask task) =>
        DnsOrigin.Of(DnsTables.Of(View, View.Networks.Values, []), IPAddress.Parse(AddressOf(task)), _ => null);

    private string Resolve(ServiceTask task) => string.Join(' ', NameLookup.Find(OriginOf(task), "db")!.Addresses.V4);
}
