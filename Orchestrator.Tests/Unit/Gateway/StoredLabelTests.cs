using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>Labels that an older version stored without knowing them.</summary>
internal sealed class StoredLabelTests
{
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await (await ApiHost.StartAsync()).AsManagerAsync(isOlder: true);
        await RaiseFormatAsync(Formats.Gateway - 1);
        await _host.ApplyAsync(Change.Create(new SwarmNetwork
        {
            Id = new NetworkId("ingressid"), Number = 1, Subnet = "10.0.0.0/24", Gateway = "10.0.0.1",
            Spec = new NetworkSpec { Name = "ingress", Ingress = true },
        }));
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("--domain-add b.test", false)]
    [TestCase("--domain-redirect-add b.test", false)]
    [TestCase("--domain-port 81", false)]
    [TestCase("--allow-from-add other", false)]
    [TestCase("--replicas 2", true)]
    [TestCase("--label-rm swarmnet.domain.port", true)]
    public async Task They_cannot_be_edited_while_a_manager_is_older(string flags, bool isAccepted)
    {
        await StoreAsync("shop", "domain=a.test", "domain.port=80", "allow-from=api");
        var outcome = await RunAsync($"service update -d {flags} shop");
        Assert.That(outcome.ExitCode == 0, Is.EqualTo(isAccepted), outcome.Error);
        Assert.That(outcome.Error, isAccepted ? Does.Not.Contain("Error") : Does.Contain("not available yet"));
    }

    [TestCase("domain=taken.test", "route taken.test is already in use by service other")]
    [TestCase("domain=https://a.test", "label swarmnet.domain: invalid value")]
    [TestCase("domain=a.test,a.test", "route a.test is listed twice")]
    public async Task Explain_reports_what_would_be_refused_today(string label, string finding)
    {
        await StoreAsync("other", "domain=taken.test");
        await StoreAsync("shop", label);
        await RaiseFormatAsync(Formats.Gateway);
        Assert.That((await RunAsync("explain service shop")).Out, Does.Contain($"service shop: {finding}"));
    }

    [Test]
    public async Task Tasks_without_a_network_are_reported_until_a_forced_update()
    {
        var service = await StoreAsync("shop", "domain=a.test=80");
        await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        await RaiseFormatAsync(Formats.Gateway);
        Assert.That((await RunAsync("explain service shop")).Out, Does.Contain("swarmnet service update --force shop"));
        Assert.That((await RunAsync("service update -d --force shop")).ExitCode, Is.Zero);
        Assert.That(_host.State.Service(service.Id)!.VirtualAddresses.Single().Network, Is.EqualTo(_host.State.IngressNetwork!.Id));
        Assert.That((await RunAsync("explain service shop")).Out, Does.Not.Contain("--force"));
    }

    [Test]
    public async Task An_invalid_restriction_admits_nobody()
    {
        var service = await StoreAsync("shop", "domain=a.test", "domain.basic-auth=", "domain.allow-ip=office");
        var policy = HttpServices.Of(_host.State, service)!.Gateway;
        Assert.That((policy.BasicAuth, policy.AllowedClients.Single()), Is.EqualTo(("", "0.0.0.0/32")));
    }

    private async Task RaiseFormatAsync(int format) =>
        await _host.Proposer.ProposeAsync(new Transaction { Format = format }, CancellationToken.None);

    private async Task<Service> StoreAsync(string name, params string[] labels)
    {
        var spec = new ServiceSpec
        {
            Name = name,
            Labels = StringMap.Empty.AddRange(labels.Select(label => label.Split('=', 2))
                .Select(pair => KeyValuePair.Create($"swarmnet.{pair[0]}", pair[1]))),
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
        };
        await _host.ApplyAsync([.. Revisions.First(_host.State, new Service { Id = new ServiceId($"id{name}"), Meta = ApiHost.Now(), Spec = spec })]);
        return _host.State.ServiceNamed(name)!;
    }

    private Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. line.Split(' ')]);
}
