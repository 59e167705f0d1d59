using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Stacks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>What managers do with the firewalls that nodes report, through the CLI and a real API.</summary>
public sealed class ClosedPortTests
{
    private const string Closed =
        "the firewall of worker2, worker3 closes port 8080/tcp of service shop_web. To admit outside clients, run there as root: ufw allow 8080/tcp";

    private static readonly InputFilter Ufw = new() { Tool = FirewallTool.Ufw, Closed = "1-8080/tcp,1-65535/udp" };

    private ApiHost _host = null!;

    private string Address => _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal);

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, CancellationToken.None);
        await AddNodeAsync(2, Ufw, Ufw with { IsIpv6 = true });
        await AddNodeAsync(3, Ufw);
        await AddNodeAsync(4);
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task A_deployment_and_doctor_name_each_node_that_closes_a_port_or_a_domain()
    {
        var stack = new StackFolder(Address, """
            services:
              web:
                image: app
                ports: ["8080:80", "8081:80", "127.0.0.1:5432:5432"]
              site:
                image: app
                deploy:
                  labels: [swarmnet.domain=shop.test]
            """);
        var outcome = await stack.RunAsync("deploy --detach --resolve-image never shop");
        Assert.That((await stack.RunAsync("deploy --detach --resolve-image never shop")).Error, Does.Contain(Closed), "unchanged");
        Assert.That(outcome.Error, Does.Contain(Closed).And.Contain(
            "closes ports 80/tcp, 443/tcp of shop.test. To admit outside clients, run there as root: ufw allow 80/tcp && ufw allow 443/tcp"));
        Assert.That(FirewallAdvice.Findings(_host.State).Select(finding => finding.Summary), Is.EquivalentTo(new[]
        {
            "the firewall of worker2, worker3 closes port 8080/tcp of service shop_web",
            "the firewall of worker2, worker3 closes ports 80/tcp, 443/tcp of shop.test",
        }));
        Assert.That(FirewallAdvice.Problems(_host.State), Is.Empty);
    }

    [Test]
    public async Task A_dry_run_names_closed_ports()
    {
        var stack = new StackFolder(Address, "services: { web: { image: app, ports: ['8080:80'] } }");
        var diff = await stack.RunAsync("diff --resolve-image never shop");
        Assert.That(diff.Out, Does.Contain(Closed), diff.Error);
        await RunAsync("service create -d --no-resolve-image --name other app");
        string[] warnings =
        [
            await RunAsync("service create --dry-run --no-resolve-image --name web --replicas 0 -p 8080:80 app"),
            await RunAsync("service update --dry-run --publish-add 8080:80 other"),
        ];
        Assert.That(warnings, Has.All.Contain("ufw allow 8080/tcp"));
    }

    [Test]
    public async Task A_host_mode_port_concerns_only_the_nodes_that_may_run_it()
    {
        var created = await RunAsync("service create -d --no-resolve-image --name dns --constraint node.hostname==worker3 "
            + "-p mode=host,published=53,target=53,protocol=udp app");
        Assert.That(created, Does.Contain("the firewall of worker3 closes port 53/udp of service dns"));
        Assert.That(await RunAsync("service update -d --publish-add 8080:80 dns"),
            Does.Contain("the firewall of worker2 closes port 8080/tcp of service dns"));
        Assert.That(await RunAsync("service rollback -d dns"), Does.Contain("closes port 53/udp").And.Not.Contain("8080"));
    }

    [Test]
    public async Task An_upgrade_keeps_the_ports_in_use_open_until_the_record_is_removed()
    {
        await RunAsync("service create -d --no-resolve-image --name web --domain shop.test -p 8080:80 "
            + "-p mode=host,published=53,target=53,protocol=udp -p mode=host,host_ip=127.0.0.1,published=5432,target=5432 app");
        Assert.That(SentTo("node2", _host.State), Is.Empty, "a new cluster");
        await _host.ApplyAsync([.. OlderState.MigrationFrom(OlderState.OfVersion06, _host.State, default).Changes]);
        Assert.That(FirewallAdvice.Findings(_host.State), Is.Empty);
        await RunAsync("service rm web");
        await AddNodeAsync(5);
        Assert.That(SentTo("node5", _host.State), Is.EqualTo("80/tcp,443/tcp,8080/tcp,53/udp"));
        Assert.That(FirewallAdvice.Problems(_host.State).Single().Finding.Fix, Is.EqualTo("""
            for the ports that must stay open, run as root on worker2, worker3:
            ufw allow 80/tcp
            ufw allow 443/tcp
            ufw allow 8080/tcp
            ufw allow 53/udp
            then run swarmnet update --open-ports none
            """));

        var (session, table) = (new SessionNetworks(), RouteTable.Of(_host.State));
        var node = _host.State.Node(new("node2"))!;
        session.Next(table, node);
        await RunAsync("update --open-ports none");
        Assert.That(session.Next(table.After(_host.State), node)?.OpenPorts, Is.Empty);
        Assert.That(FirewallAdvice.Problems(_host.State), Is.Empty);
    }

    [Test]
    public async Task An_invalid_list_of_open_ports_is_refused()
    {
        var answer = await _host.PostAsync(
            $"/swarm/update?version={_host.State.Cluster!.Meta.Version}", $$$"""{"Labels":{"{{{LabelNames.OpenPorts}}}":"all"}}""");
        Assert.That(answer.Message, Does.Contain("must be a list of ports"));
    }

    [Test]
    public void A_worker_names_its_own_closed_ports()
    {
        var host = new NetworkDiagnostics
        {
            FilteredPorts = PortSet.Parse("8080,8081")!, InputFilters = [new() { IsIpv6 = true, Closed = "8080" }],
        };
        var finding = FirewallAdvice.OfWorker(host).Single();
        Assert.That(finding.Summary, Does.EndWith("port 8080/tcp (IPv6)"));
        Assert.That(finding.Fix, Does.EndWith("\nip6tables -I INPUT -p tcp --dport 8080 -j ACCEPT"));
    }

    private static string? SentTo(string node, StateSnapshot state) =>
        new SessionNetworks().Next(RouteTable.Of(state), state.Node(new(node))!)!.OpenPorts;

    private Task AddNodeAsync(int number, params InputFilter[] filters)
    {
        var node = ApiHost.SampleNode($"node{number}", $"worker{number}");
        return _host.ApplyAsync(Change.Create(node with
        {
            Description = node.Description with { Networking = new() { InputFilters = [.. filters] } },
        }));
    }

    /// <returns>standard error</returns>
    private async Task<string> RunAsync(string line)
    {
        var outcome = await CliRun.RunAsync(["-H", Address, .. line.Split(' ')]);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Error;
    }
}
