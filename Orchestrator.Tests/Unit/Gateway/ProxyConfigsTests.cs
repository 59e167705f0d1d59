using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>The proxy's configuration and rules on node 1, without a kernel.</summary>
public sealed class ProxyConfigsTests
{
    private static readonly HttpService Mesh = new() { MeshPorts = [8080] };
    private static readonly HttpService Domain = new() { Routes = [new HttpRoute { Host = "web.test" }] };

    [Test]
    public void A_domain_needs_a_proxy_on_a_node_without_tasks()
    {
        var desired = DesiredOf(Domain, TaskOf("web", 5, node: 2), TaskOf("web", 6, node: 2) with { IsReady = false });
        var config = ProxyConfigs.Of(desired);
        Assert.That(desired.NeedsRouter);
        Assert.That(config.SourceAddress, Is.EqualTo("169.254.0.1"));
        Assert.That(config.Services.Single().Tasks.Select(task => task.Address), Is.EqualTo(["10.0.1.5"]));
        Assert.That(config.Certificates.Single().Host, Is.EqualTo("web.test"));
    }

    [Test]
    public async Task A_configuration_that_was_not_sent_counts_as_applied_only_without_proxies([Values] bool mayRunProxy)
    {
        var folder = Directory.CreateTempSubdirectory("swarmnet-proxy-");
        var settings = new NodeNetworkSettings(folder.FullName, "/bin/false", "") { MemoryDirectory = folder.FullName };
        // A file in the place of a directory fails the reconciler before it contacts a proxy.
        await File.WriteAllTextAsync(mayRunProxy ? settings.Directory : settings.ProxyDirectory, "");
        using var proxy = new ProxyReconciler(
            new NetworkTools(TimeProvider.System), settings, router: "", TimeProvider.System, NullLogger.Instance);
        Assert.That(await proxy.ApplyAsync(DesiredOf(Domain), default), Is.EqualTo(!mayRunProxy));
        Assert.That(proxy.Error, Does.StartWith("cannot configure the proxy"));
        folder.Delete(recursive: true);
    }

    [Test]
    public void A_mesh_port_needs_a_proxy_only_where_a_local_task_can_call_it()
    {
        var remote = ProxyConfigs.Of(DesiredOf(Mesh, TaskOf("web", 5, node: 2)));
        Assert.That(remote.Services, Is.Empty);
        Assert.That(remote.Certificates, Is.Empty);

        var local = ProxyConfigs.Of(DesiredOf(Mesh, TaskOf("web", 5, node: 2), TaskOf("job", 6, node: 1) with { IsReady = false }));
        Assert.That(local.Services.Single().VirtualAddresses, Is.EqualTo(["10.0.1.2", "fd00::2"]));
        Assert.That(local.Callers.Select(caller => $"{caller.Name} {caller.Addresses.Single()}"), Is.EqualTo(["job 10.0.1.6"]));
    }

    [Test]
    public void A_mesh_rule_exists_only_once_the_proxy_knows_the_port()
    {
        var desired = DesiredOf(Mesh, TaskOf("web", 5, node: 1));
        var known = new MeshRedirect([new MeshTarget("10.0.1.2", 8080)], HasSocketMatch: true);
        Assert.That(Rules(MeshRedirect.None), Is.EqualTo("dnat ip to 10.0.1.5\ndrop"));
        Assert.That(Rules(known), Is.EqualTo(
            "tcp dport 8080 ip daddr set 169.254.77.2 tcp dport set 8003 socket transparent 1 dnat ip to 169.254.77.2:8003\n"
            + "ip daddr 169.254.77.2 tcp dport 8003 ip daddr set ct original ip daddr tcp dport set 8080\n"
            + "dnat ip to 10.0.1.5\ndrop"));
        Assert.That(Rules(known with { HasSocketMatch = false }), Does.StartWith("tcp dport 8080 dnat ip to 169.254.77.2:8003\n"));

        string Rules(MeshRedirect mesh) => RouterState.Of(desired.View, desired.Networks, [], hasIpv6: true, mesh).Chains["vip_10.0.1.2"];
    }

    [Test]
    public void A_service_keeps_its_virtual_addresses_after_its_last_mesh_port([Values] bool hasDomain)
    {
        var desired = DesiredOf(Domain with { MeshPorts = [8080] }, TaskOf("web", 5, node: 2), TaskOf("job", 6, node: 1));
        var (before, view) = (ProxyConfigs.Of(desired), desired.View);
        var service = view.Services["web"] with { Http = hasDomain ? Domain : null, Policy = new NetworkPolicy { RestrictsCallers = true } };
        view = view with { Services = view.Services.SetItem("web", service), Tasks = view.Tasks.SetItem("t5", TaskOf("web", 7, node: 2)) };
        desired = desired with { View = view };

        var config = ProxyConfigs.Of(desired, ProxyConfigs.Of(desired, before));
        var kept = config.Services.Single();
        Assert.That(kept.VirtualAddresses, Is.EqualTo(["10.0.1.2", "fd00::2"]));
        Assert.That((kept.Tasks.Single().Address, kept.Policy, config.Callers.Single().Name), Is.EqualTo(("10.0.1.7", service.Policy, "job")));
        Assert.That(ProxyConfigs.RedirectOf(config).Targets, Is.Empty);
        Assert.That(ProxyConfigs.NeedsProxy(config), Is.EqualTo(hasDomain));
        Assert.That(RouterState.Of(view, desired.Networks, [], hasIpv6: true, ProxyConfigs.RedirectOf(before)).Chains["vip_10.0.1.2"],
            Does.Not.Contain("8003"), "the rule goes before the proxy hears of the change");
        Assert.That(ProxyConfigs.Of(desired with { View = view with { Services = view.Services.Clear() } }, config).Services, Is.Empty);
    }

    [Test]
    public void A_new_task_waits_until_the_proxy_knows_it_as_a_caller()
    {
        var (old, task) = (TaskOf("web", 5, node: 1), TaskOf("job", 6, node: 1));
        var desired = Joining(DesiredOf(Mesh, old, task), "app");
        var before = ProxyConfigs.RedirectOf(ProxyConfigs.Of(DesiredOf(Mesh, old)));
        var reused = ProxyConfigs.RedirectOf(ProxyConfigs.Of(DesiredOf(Mesh, old, TaskOf("other", 6, node: 1))));
        Assert.That(ProxyConfigs.IsMeshReady(desired, before, task.Id), Is.False);
        Assert.That(ProxyConfigs.IsMeshReady(desired, reused, task.Id), Is.False, "its address belonged to another service");
        Assert.That(ProxyConfigs.IsMeshReady(desired, ProxyConfigs.RedirectOf(ProxyConfigs.Of(desired)), task.Id));
        Assert.That(ProxyConfigs.IsMeshReady(desired, before with { HasFailed = true }, task.Id));
        Assert.That(ProxyConfigs.IsMeshReady(Joining(desired, "plain"), MeshRedirect.None, task.Id), "its network has no mesh port");

        var unlisted = Joining(DesiredOf(Mesh, old), "app");
        Assert.That(ProxyConfigs.IsMeshReady(unlisted, before, task.Id));
        Assert.That(ProxyConfigs.IsMeshReady(unlisted, MeshRedirect.None, task.Id), Is.False);

        DesiredNetworkState Joining(DesiredNetworkState to, string network) => to with
        {
            PreparedTasks = to.PreparedTasks.SetItem(task.Id, new TaskNetworks(
                task.Id, [new AssignedNetwork { Network = new RoutedNetwork { Id = new NetworkId(network), Number = 1 } }], null)),
        };
    }

    [Test]
    public void Port_443_is_used_only_for_a_domain_with_TLS()
    {
        var secure = Domain with { Routes = [Domain.Routes[0] with { Tls = CertificateSource.Internal }] };
        Assert.That(ProxyRules.GatewayPorts(DesiredOf(Mesh).View), Is.Empty);
        Assert.That(ProxyRules.GatewayPorts(DesiredOf(Domain).View), Is.EqualTo([80u]));
        Assert.That(ProxyRules.GatewayPorts(DesiredOf(secure).View), Is.EqualTo([80u, 443u]));
    }

    [Test]
    public void A_published_port_80_takes_precedence_over_the_gateway()
    {
        var view = DesiredOf(Domain, TaskOf("web", 5, node: 2)).View;
        view = view with
        {
            Services = view.Services.SetItem("web", view.Services["web"] with { Ports = [new PortConfig { Published = 80, Target = 81 }] }),
        };
        var state = RouterState.Of(view, [], [], hasIpv6: true);
        Assert.That(state.Chains["pub_tcp_80"], Does.Contain("10.0.1.5 . 81"));
        Assert.That(state.Elements.Count(element => element.Set == "inet sn pub"), Is.EqualTo(1));
    }

    [Test]
    public void The_saved_view_keeps_the_certificates_and_goes_through_the_disk_seal()
    {
        var directory = Directory.CreateTempSubdirectory("swarmnet-view");
        try
        {
            var settings = new NodeNetworkSettings(directory.FullName, "", "")
            {
                WriteSecret = (path, plain) => File.WriteAllText(path, Convert.ToHexString(plain)),
                ReadSecret = path => Convert.FromHexString(File.ReadAllText(path)),
            };
            new ViewFile(settings).Save(DesiredOf(Domain).View);
            var file = Directory.GetFiles(settings.Directory).Single();
            Assert.That(File.ReadAllText(file), Does.Not.Contain("private key"));
            Assert.That(new Executable.Configuration.DataPaths(directory.FullName).SecretFiles, Does.Contain(file));
            Assert.That(new ViewFile(settings).Load()!.Certificates["web.test"].PrivateKey, Is.EqualTo("private key"));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static RoutedTask TaskOf(string service, int host, int node) => new()
    {
        Id = new TaskId($"t{host}"), Service = new ServiceId(service), Name = $"{service}.1", Node = node, IsReady = true,
        Addresses = [new NetworkAddress { Network = new NetworkId("app"), Address = $"10.0.1.{host}" }],
    };

    private static DesiredNetworkState DesiredOf(HttpService http, params RoutedTask[] tasks) => new(
        NetworkView.Empty.With(new NetworkUpdate
        {
            Complete = true, Self = 1, ResultsIn = 1, Tasks = [.. tasks],
            Networks = http.MeshPorts.IsEmpty ? [] : [new RoutedNetwork { Id = new NetworkId("app"), Number = 1, Attachable = true }],
            Certificates = [new ServedCertificate { Host = "web.test", PrivateKey = "private key" }],
            Services =
            [
                new RoutedService
                {
                    Id = new ServiceId("web"), Name = "web", Http = http,
                    Endpoints = [new RoutedEndpoint { Network = new NetworkId("app"), Address = "10.0.1.2", Address6 = "fd00::2" }],
                },
            ],
        })!,
        [], ImmutableDictionary<TaskId, TaskNetworks>.Empty);
}
