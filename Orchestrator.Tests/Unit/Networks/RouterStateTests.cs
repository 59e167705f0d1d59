using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>The nftables rules computed from a network view, without a kernel.</summary>
public sealed class RouterStateTests
{
    private static readonly PortConfig Web = new() { Published = 80, Target = 8081 };

    [Test]
    public void During_an_update_a_published_port_uses_each_tasks_own_target_port()
    {
        var rules = RulesOf(
            TaskOf("old", "before", "10.0.1.5", Web with { Target = 8080 }),
            TaskOf("older", "before", "10.0.1.6", Web with { Target = 0 }),
            TaskOf("new", "after", "10.0.2.5"));
        Assert.That(rules, Does.Contain("10.0.1.5 . 8080").And.Contain("10.0.2.5 . 8081").And.Not.Contain("10.0.1.6"));
    }

    [Test]
    public void A_packet_that_misses_the_map_of_tasks_is_dropped_but_a_port_without_tasks_is_left_to_be_refused()
    {
        Assert.That(RulesOf(TaskOf("one", "after", "10.0.2.5"), TaskOf("two", "after", "10.0.2.6")),
            Does.EndWith("}\nmeta nfproto ipv4 meta l4proto tcp drop").And.Not.Contain("ipv6"));
        Assert.That(RulesOf(), Is.Empty);
    }

    [Test]
    public void A_former_local_task_address_routes_to_other_replicas_until_it_is_reused()
    {
        RoutedTask[] staying = [Here("web", "10.0.2.5"), Here("shop", "10.0.2.6")];
        var view = ViewOf(NetworkView.Empty, [.. staying, Here("web", "10.0.2.9")]);
        Assert.That(FormerOf(view), Is.Empty);
        view = ViewOf(view, staying);
        Assert.That(FormerOf(view), Is.EqualTo(new[] { "10.0.2.9: dnat ip to 10.0.2.5" }));
        view = ViewOf(view, [.. staying, Here("shop", "10.0.2.9")]);
        Assert.That(FormerOf(view), Is.Empty);
        view = ViewOf(view, staying);
        Assert.That(FormerOf(view), Is.EqualTo(new[] { "10.0.2.9: dnat ip to 10.0.2.6" }));

        static RoutedTask Here(string service, string address) =>
            TaskOf($"{service} {address}", "after", address) with { Service = new ServiceId(service), Node = 1 };

        static IEnumerable<string> FormerOf(NetworkView view)
        {
            var state = RouterState.Of(view, [], [], hasIpv6: true);
            return state.Elements.Where(element => element.Set == "inet sn former4")
                .Select(element => $"{element.Key}: {state.Chains[element.Value["goto ".Length..]].Split('\n')[0]}");
        }
    }

    [TestCase(false, "")]
    [TestCase(true, "ip saddr 10.0.2.5 accept\nmeta l4proto tcp drop")]
    public void Only_other_services_wait_for_a_planned_successor(bool holds, string rules)
    {
        var network = new RoutedNetwork { Id = new("after"), Number = 1, Subnet = "10.0.2.0/24" };
        var service = ServiceOf("web", Web) with
        {
            HoldsConnections = holds, Endpoints = [new() { Network = network.Id, Address = "10.0.2.2" }],
        };
        var view = NetworkView.Empty.With(new NetworkUpdate
        {
            Complete = true, Self = 2, ResultsIn = 1, Services = [service],
            Tasks = [TaskOf("next", "after", "10.0.2.5") with { IsReady = false }],
        })!;
        Assert.That(RouterState.Of(view, [network], [], hasIpv6: true).Chains["vip_10.0.2.2"], Is.EqualTo(rules));
    }

    private static string RulesOf(params RoutedTask[] tasks) =>
        RouterState.Of(ViewOf(NetworkView.Empty, tasks), [], [], hasIpv6: true).Chains["pub_tcp_80"];

    private static NetworkView ViewOf(NetworkView before, params RoutedTask[] tasks) => before.With(new NetworkUpdate
    {
        Complete = true, Self = 1, ResultsIn = 1, Tasks = [.. tasks],
        Services = [ServiceOf("web", Web), ServiceOf("shop", Web with { Published = 81 })],
    })!;

    private static RoutedService ServiceOf(string name, PortConfig port) => new()
    {
        Id = new ServiceId(name), Ports = [port], Endpoints = [new RoutedEndpoint { Network = new NetworkId("after") }],
    };

    private static RoutedTask TaskOf(string name, string network, string address, params PortConfig[] ports) => new()
    {
        Id = new TaskId(name), Service = new ServiceId("web"), Node = 2, IsReady = true, Ports = [.. ports],
        Addresses = [new NetworkAddress { Network = new NetworkId(network), Address = address }],
    };
}
