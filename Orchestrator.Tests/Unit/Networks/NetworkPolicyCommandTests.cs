using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>Allow-lists and bandwidth limits through the CLI and a real API.</summary>
public sealed class NetworkPolicyCommandTests
{
    private const string Create = "service create -d --no-resolve-image --name";

    private ApiHost _host = null!;

    private string Address => _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal);

    private Service Db => _host.State.ServiceNamed("db")!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await WarningsAsync("network create -d overlay back");
        await _host.CreateServiceAsync("web");
        await _host.CreateServiceAsync("backup");
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("web", "--allow-from-add backup:5432", "web,backup:5432", "")]
    [TestCase("web:80,web:443,backup", "--allow-from-rm WEB", "backup", "")]
    [TestCase("web:80,web:443", "--allow-from-rm web:80", "web:443", "")]
    [TestCase("web", "--allow-from-rm web", "none", "db now allows no other service")]
    [TestCase("web", "--allow-from-rm web --allow-from-add backup", "backup", "")]
    [TestCase("none", "--allow-from-add web", "web", "")]
    [TestCase("none", "--allow-from-rm web", "none", "no matching entry")]
    [TestCase("none", "--allow-from-rm none", null, "every task on its networks may call it")]
    [TestCase("web", "--label-rm swarmnet.allow-from", null, "every task on its networks may call it")]
    [TestCase("web", "--allow-from-add bakup", "web,bakup", "no service bakup; it is allowed once it exists. Did you mean backup?")]
    [TestCase("web", "--allow-from-add blue/web", "web,blue/web", "")]
    [TestCase("later", "--bandwidth-in 20mbit", "later", "")]
    public async Task An_update_edits_the_list_and_replaces_no_task(string list, string flags, string? expected, string warning)
    {
        await WarningsAsync($"{Create} db --network back --allow-from {list} app");
        var warnings = await WarningsAsync($"service update -d {flags} db");
        Assert.That(warnings, warning.Length == 0 ? Is.Empty : Does.Contain(warning));
        Assert.That(NetworkPolicyOptions.AllowFrom.TextIn(Db.Spec), Is.EqualTo(expected));
        Assert.That(Db.TemplateRevision, Is.EqualTo(1));
    }

    [TestCase("--allow-from web", "requires an overlay network")]
    [TestCase("--allow-from web -l com.docker.stack.namespace=shop", "requires an overlay network")]
    [TestCase("--bandwidth-in 1mbit", "requires an overlay network")]
    [TestCase("--bandwidth-out 1mbit --network host", "cannot be enforced on the network host")]
    [TestCase("--allow-from web --network bridge", "cannot be enforced on the network bridge")]
    [TestCase("--allow-from web --network back --network lan", "cannot be enforced on the network lan")]
    [TestCase("--allow-from backup --network-from web", "set it on that service")]
    [TestCase("--allow-from none --allow-from web --network back", "none cannot be combined")]
    [TestCase("--bandwidth-in 20M --network back", "bits per second from 100kbit to 10gbit")]
    public async Task A_policy_that_cannot_be_enforced_is_refused(string flags, string error)
    {
        await _host.ApplyAsync(Change.Create(new SwarmNetwork
        {
            Id = new NetworkId("lanid"), Meta = ApiHost.Now(), Number = 9, Spec = new NetworkSpec { Name = "lan", Driver = "macvlan" },
        }));
        Assert.That((await RunAsync($"{Create} db {flags} app")).Error, Does.Contain(error));
        Assert.That(Db, Is.Null);
    }

    [Test]
    public async Task The_last_network_can_be_removed_only_with_the_limit()
    {
        await WarningsAsync($"{Create} db --network back --bandwidth-in 1mbit app");
        Assert.That((await RunAsync("service update -d --network-rm back db")).Error, Does.Contain("requires an overlay network"));
        await WarningsAsync("service update -d --network-rm back --bandwidth-in 0 db");
        Assert.That(NetworkPolicyOptions.BandwidthIn.IsSet(Db.Spec), Is.False);
    }

    [Test]
    public async Task A_policy_is_refused_while_a_node_would_ignore_it([Values("--allow-from web", "--bandwidth-out 1mbit")] string flags)
    {
        await _host.ApplyAsync(Change.Update(ControlPlane.Outdated(_host.State.Node(FakeNode.Id)!)));
        Assert.That((await RunAsync($"{Create} db --network back {flags} app")).Error, Does.Contain("node manager1 runs swarmnet 0.6.0"));
    }

    [Test]
    public async Task Published_ports_and_sidecars_that_widen_a_list_are_reported()
    {
        await WarningsAsync($"{Create} agent --network-from web app");
        Assert.That(await WarningsAsync($"{Create} db --network back -p 5432:5432 --allow-from agent app"),
            Does.Contain("does not protect the published ports").And.Contain("agent shares the network of web"));
    }

    [Test]
    public async Task A_stack_may_list_its_later_services_and_doctor_reports_the_missing_ones()
    {
        var outcome = await new StackFolder(Address, """
            services:
              db:
                image: app
                deploy:
                  labels: {swarmnet.allow-from: "worker:5432, reports"}
              worker:
                image: app
            """).RunAsync("deploy --detach --resolve-image never shop");
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "")));
        Assert.That(LabelDiagnosis.Of(_host.State).Single().Summary, Does.Contain("shop_db").And.Contain("there is no service reports"));
    }

    private Task<CliOutcome> RunAsync(string line) => CliRun.RunAsync(["-H", Address, .. line.Split(' ')]);

    private async Task<string> WarningsAsync(string line)
    {
        var outcome = await RunAsync(line);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return string.Join('\n', outcome.Error.Split('\n').Where(text => text.StartsWith("Warning", StringComparison.Ordinal)));
    }
}
