using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.StoredData;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>Labels that an older version stored without knowing them.</summary>
internal sealed class StoredLabelTests
{
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("--replicas 2")]
    [TestCase("--label-rm swarmnet.domain.port")]
    public async Task They_block_no_update(string flags)
    {
        await StoreAsync("shop", "domain=a.test", "domain.port=80", "allow-from=api");

        var outcome = await RunAsync($"service update -d {flags} shop");

        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    [TestCase("domain=taken.test", "route taken.test is already in use by service other")]
    [TestCase("domain=https://a.test", "label swarmnet.domain: invalid value")]
    [TestCase("domain=a.test,a.test", "route a.test is listed twice")]
    public async Task Explain_reports_what_would_be_refused_today(string label, string finding)
    {
        await _host.DisposeAsync();
        _host = await ApiHost.StartAsync();
        var stored = Transaction.Of([.. ChangesOf("other", "domain=taken.test"), .. ChangesOf("shop", label)]);
        Assert.That((await _host.Proposer.ProposeAsync(stored with { Format = Formats.Lowest }, CancellationToken.None)).Accepted);
        await _host.AsManagerAsync();
        Assert.That((await RunAsync("explain service shop")).Out, Does.Contain($"service shop: {finding}"));
    }

    [Test]
    public async Task Tasks_without_a_network_are_reported_until_a_forced_update()
    {
        var service = await StoreAsync("shop", "domain=a.test=80");
        await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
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

    private async Task<Service> StoreAsync(string name, params string[] labels)
    {
        await _host.ApplyAsync([.. ChangesOf(name, labels)]);
        return _host.State.ServiceNamed(name)!;
    }

    private ImmutableArray<Change> ChangesOf(string name, params string[] labels)
    {
        var spec = new ServiceSpec
        {
            Name = name,
            Labels = StringMap.Empty.AddRange(labels.Select(label => label.Split('=', 2))
                .Select(pair => KeyValuePair.Create($"swarmnet.{pair[0]}", pair[1]))),
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
        };
        return Revisions.First(_host.State, new Service { Id = new ServiceId($"id{name}"), Meta = ApiHost.Now(), Spec = spec });
    }

    private Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. line.Split(' ')]);
}
