using System.Net;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Support.ServiceNames;

namespace Orchestrator.Tests.Unit.ServiceNames;

/// <summary>A name over services of which <c>a</c> and <c>b</c> have a mesh port, and <c>plain</c> has none.</summary>
public sealed class ServiceNameMeshTests
{
    private static readonly NetworkId Network = new(RouterLab.Network);

    [Test]
    public void Only_the_share_of_the_tasks_with_a_mesh_port_goes_to_the_proxy()
    {
        var desired = DesiredOf("a", "plain");
        var mesh = ProxyConfigs.RedirectOf(ProxyConfigs.Of(desired));
        Assert.That(RouterState.Of(desired.View, desired.Networks, [], hasIpv6: true, mesh).Chains["vip_10.0.1.200"], Does.StartWith("""
            meta nfproto ipv4 tcp dport 80 numgen inc mod 3 < 2 tcp dport 80 dnat ip to 169.254.77.2:8003
            meta nfproto ipv4 meta l4proto tcp th dport 80 dnat ip to numgen inc mod 1 map { 0 : 10.0.1.13 . 8080 }
            """));
    }

    [Test]
    public void The_proxy_weighs_services_by_their_tasks()
    {
        var target = ProxyTable.Empty.Next(ProxyConfigs.Of(DesiredOf("a", "b")), TimeProvider.System).ByAlias[IPEndPoint.Parse("10.0.1.200:80")];
        Assert.That(target.Alias.TargetPort, Is.EqualTo(8080));
        Assert.That(string.Concat(Enumerable.Range(0, 6).Select(_ => target.Choose("").Service.Name).Order(StringComparer.Ordinal)), Is.EqualTo("aaaabb"));
    }

    [Test]
    public void Open_connections_keep_their_service_after_the_name_has_left_the_mesh()
    {
        var config = ProxyConfigs.Of(DesiredOf("plain"), ProxyConfigs.Of(DesiredOf("a")));
        Assert.That(ProxyConfigs.RedirectOf(config).Targets, Does.Not.Contain(new MeshTarget("10.0.1.200", 80)));
        Assert.That(ProxyTable.Empty.Next(config, TimeProvider.System).ByAlias[IPEndPoint.Parse("10.0.1.200:80")].Alias.IsFormer);
    }

    private static DesiredNetworkState DesiredOf(params string[] listed)
    {
        string[] tasks = ["a", "a", "b", "plain"];
        var view = NetworkView.Empty.With(new NetworkUpdate
        {
            Complete = true,
            Self = 1,
            Networks = [new RoutedNetwork { Id = Network, Number = 1, Subnet = "10.0.1.0/24" }],
            Names = [ServiceNameSample.Name([.. listed], new MappedPort { Port = 80, TargetPort = 8080 })],
            Services =
            [
                .. tasks.Distinct().Select((name, index) => new RoutedService
                {
                    Id = new(name), Name = name, Http = name == "plain" ? null : new HttpService { MeshPorts = [8080] },
                    Endpoints = [new RoutedEndpoint { Network = Network, Address = $"10.0.1.{100 + index}" }],
                }),
            ],
            Tasks =
            [
                .. tasks.Select((service, index) => new RoutedTask
                {
                    Id = new($"t{index}"), Service = new(service), Node = 1, IsReady = true,
                    Addresses = [new NetworkAddress { Network = Network, Address = $"10.0.1.{10 + index}" }],
                }),
            ],
        })!;
        return new DesiredNetworkState(view, [], ImmutableDictionary<TaskId, TaskNetworks>.Empty);
    }
}
