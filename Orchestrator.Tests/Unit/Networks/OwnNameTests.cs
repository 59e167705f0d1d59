using System.Net;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>What the name db means to its own tasks and to a client, before and after they are ready.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class OwnNameTests
{
    private const string PublishNotReady = "swarmnet.publish-not-ready";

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

    [TestCase("db"), TestCase("tasks.db"), TestCase("db.net"), TestCase("store"), TestCase("db.default.svc.cluster.local")]
    public void A_check_reaches_only_its_own_task_while_the_program_finds_its_peers(string name)
    {
        Create(replicas: 2, StackLabels.Namespace);
        var (old, next) = (Start("old", TaskState.Running), Start("next"));
        Assert.That(Replies(next, name), Is.EqualTo((name == "tasks.db" ? AddressOf(old) : VirtualIp, AddressOf(next))));
        _plane.ChangeTask("next", task => task with { Status = new() { State = TaskState.Running } });
        Assert.That(Replies(old, name).Check, Is.EqualTo(AddressOf(old)), "a ready task may break later");
    }

    [TestCase("app"), TestCase("tasks.app"), TestCase("db.1")]
    public void A_check_resolves_other_names_like_any_client(string name)
    {
        Create(replicas: 2, StackLabels.Namespace);
        Start("old", TaskState.Running);
        Assert.That(Replies(Start("next"), name).Check, Is.Null);
    }

    [Test]
    public void A_check_can_count_the_peers_that_are_published_before_they_are_ready()
    {
        Create(replicas: 2, StackLabels.Namespace, spec => spec with { Labels = spec.Labels.Add(PublishNotReady, "true") });
        var (first, second) = (Start("first"), Start("second"));
        Assert.That(Replies(second, "tasks.db").Check, Is.EqualTo($"{AddressOf(second)} {AddressOf(first)}"));
        Assert.That(Replies(second, "db").Check, Is.EqualTo(AddressOf(second)));
    }

    [Test]
    public void A_fixed_host_name_keeps_its_address_when_the_task_is_replaced([Values(1, 2)] int replicas)
    {
        Create(replicas, StackLabels.Namespace, spec => WithHostname(spec, "Backend"));
        Assert.That(Resolve(_client, "backend"), Is.EqualTo(VirtualIp), "before the first task");
        var task = Start("first", TaskState.Running);
        Assert.That(Resolve(_client, "backend"), Is.EqualTo(VirtualIp));
        var reverse = NameLookup.NameOf(OriginOf(_client), IPAddress.Parse(AddressOf(task)))!;
        Assert.That((reverse, Resolve(_client, reverse)), Is.EqualTo(("backend.net", AddressOf(task))));
    }

    [TestCase("stored"), TestCase("no stack"), TestCase("published"), TestCase("member")]
    public void A_fixed_host_name_leads_to_the_task_if_peers_may_need_its_address(string kind)
    {
        Create(replicas: 1, kind == "no stack" ? "other" : StackLabels.Namespace, spec => WithHostname(spec, "backend") with
        {
            HasSafeDefaults = kind != "stored",
            Labels = kind switch
            {
                "published" => spec.Labels.Add(PublishNotReady, "true"),
                "member" => spec.Labels.Add("swarmnet.group", "ring"),
                _ => spec.Labels,
            },
        });
        _plane.AddService("peer", 0, spec => spec with { Labels = spec.Labels.Add(StackLabels.Namespace, "shop").Add("swarmnet.group", "ring") });
        var task = Start("first");
        Assert.That(Resolve(_client, "backend"), Is.EqualTo(AddressOf(task)));
    }

    [Test]
    public void A_fixed_host_name_does_not_hide_another_service()
    {
        Create(replicas: 1, StackLabels.Namespace, spec => WithHostname(spec, "app"));
        Start("first", TaskState.Running);
        Assert.That(Resolve(_client, "app"), Is.EqualTo(_plane.State.Service(_client.ServiceId)!.VirtualAddresses.Single().Address));
    }

    private static ServiceSpec WithHostname(ServiceSpec spec, string name) => spec with
    {
        HasSafeDefaults = true, Template = spec.Template with { Container = spec.Template.Container with { Hostname = name } },
    };

    /// <returns>the addresses for the task's program, and those for its checks if they differ</returns>
    private (string? Program, string? Check) Replies(ServiceTask task, string name)
    {
        var decision = ClusterResolver.Decide(OriginOf(task), DnsMessages.Ask(name, DnsMessages.A), isTcp: false, new Randomness());
        return (AddressesIn(decision.Reply), AddressesIn(decision.CheckReply));

        static string? AddressesIn(byte[]? reply) =>
            reply is null ? null : string.Join(' ', DnsMessages.Read(reply).Records.Select(record => record.Split(' ')[0]));
    }

    private static string AddressOf(ServiceTask task) => task.Addresses[0].Address;

    private void Create(int replicas, string label, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        change ??= spec => spec;
        _plane.AddNetwork("net");
        _plane.AddNetworkedNode("one", 1);
        _db = _plane.AddService("db", replicas, spec => change(spec with
        {
            Labels = spec.Labels.Add(label, "shop"),
            Template = spec.Template with
            {
                Networks = [new() { Network = "net-net", Aliases = ["store"] }],
                Container = spec.Template.Container with { Hostname = "db-{{.Task.Slot}}" },
            },
        }));
        _client = _plane.AddNetworkedTask(_plane.AddNetworkedService("app", networks: "net"), "client", "one");
    }

    private ServiceTask Start(string name, TaskState state = TaskState.Starting) => _plane.AddNetworkedTask(_db, name, "one", state);

    private string Rules() => RouterState.Of(View, View.Networks.Values, [], hasIpv6: false).Chains[$"vip_{VirtualIp}"];

    private DnsOrigin OriginOf(ServiceTask task) =>
        DnsOrigin.Of(DnsTables.Of(View, View.Networks.Values, []), IPAddress.Parse(AddressOf(task)), _ => null);

    private string Resolve(ServiceTask task, string name = "db") => string.Join(' ', NameLookup.Find(OriginOf(task), name)!.Addresses.V4);
}
