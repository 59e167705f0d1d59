using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Networks;

[TestFixture]
public sealed class NetworkCommandTests
{
    private const string MyNet = """
        {"Name":"my_net","Id":"b2ycp3xdk4x0zclexts4lbxyr","Created":"2026-11-20T17:49:59Z","Scope":"swarm","Driver":"overlay",
         "EnableIPv4":true,"IPAM":{"Driver":"default","Config":[{"Subnet":"10.0.1.0/24","Gateway":"10.0.1.1",
         "AuxiliaryAddresses":{"nas":"10.0.1.9"}}]},"Attachable":true,
         "Labels":{"team":"a"},"Peers":[{"Name":"host1","IP":"192.168.1.1"}],"Services":{"web":{"VIP":"10.0.1.2","Tasks":[
         {"Name":"web.1.x","EndpointIP":"10.0.1.3","Info":{"Host IP":"192.168.1.1"}}]}}}
        """;

    private const string Host = """{"Name":"host","Id":"0123456789abcdef","Scope":"local","Driver":"host"}""";

    [TestCase("", """{"Driver":"overlay","IPAM":{"Driver":null,"Options":null,"Config":[]}}""")]
    [TestCase("--subnet 10.7.0.0/24 --subnet fd00::/64 --ipv6 --gateway 10.7.0.1 --ip-range 10.7.0.128/25 --aux-address nas=10.7.0.9",
        """
        {"EnableIPv6":true,"IPAM":{"Driver":null,"Options":null,"Config":[{"Subnet":"10.7.0.0/24","IPRange":"10.7.0.128/25",
         "Gateway":"10.7.0.1","AuxiliaryAddresses":{"nas":"10.7.0.9"}},{"Subnet":"fd00::/64"}]}}
        """)]
    [TestCase("--internal --attachable -o encrypted --label team=a --label x",
        """{"Internal":true,"Attachable":true,"Options":{"encrypted":""},"Labels":{"team":"a","x":""}}""")]
    [TestCase("-d macvlan --scope swarm --config-from lan", """{"Driver":"macvlan","Scope":"swarm","ConfigFrom":{"Network":"lan"}}""")]
    [TestCase("--ingress --config-only --ipv4=false", """{"Ingress":true,"ConfigOnly":true,"EnableIPv4":false}""")]
    public async Task A_network_is_created_as_the_flags_say(string flags, string expected)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /networks/create", """{"Id":"n1","Warning":"odd"}""", 201);
        var outcome = await CliRun.RunAsync(
            daemon, ["network", "create", .. flags.Split(' ', StringSplitOptions.RemoveEmptyEntries), "my_net"]);
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, "n1\n", "Warning: odd\n")));
        var body = JsonNode.Parse(daemon.Seen.Single().Body)!;
        Assert.That((string)body["Name"]!, Is.EqualTo("my_net"));
        foreach (var (name, value) in JsonNode.Parse(expected)!.AsObject())
            Assert.That(JsonNode.DeepEquals(body[name], value), Is.True, body.ToJsonString());
    }

    [Test]
    public async Task Networks_are_listed_as_docker_does()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /networks", $"[{MyNet},{Host}]");
        var outcome = await CliRun.RunAsync(daemon, "network", "ls", "--filter", "scope=swarm");
        Assert.That(outcome.Out, Is.EqualTo("""
            NETWORK ID     NAME      DRIVER    SCOPE
            0123456789ab   host      host      local
            b2ycp3xdk4x0   my_net    overlay   swarm

            """));
        Assert.That(Uri.UnescapeDataString(daemon.Seen.Single().Query), Is.EqualTo("""?filters={"scope":{"swarm":true}}"""));
        Assert.That((await CliRun.RunAsync(daemon, "network", "ls", "-q", "--no-trunc")).Out,
            Is.EqualTo("0123456789abcdef\nb2ycp3xdk4x0zclexts4lbxyr\n"));
        Assert.That((await CliRun.RunAsync(daemon, "network", "ls", "--format", "{{.Name}} {{.Subnet}} {{.Labels}}")).Out,
            Is.EqualTo("host  \nmy_net 10.0.1.0/24 team=a\n"));
    }

    [Test]
    public async Task A_network_is_shown_with_its_services()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /networks/my_net", MyNet);
        var outcome = await CliRun.RunAsync(daemon, "network", "inspect", "--pretty", "my_net");
        Assert.That(daemon.Seen.Single().Query, Is.EqualTo("?verbose=true"));
        foreach (var line in (string[])["Subnet: +10.0.1.0/24", "Reserved addresses: +10.0.1.9 .nas.", "Nodes: +host1 .192.168.1.1.", "Service: +web",
            "Virtual IP: +10.0.1.2", "Task: +10.0.1.3 web.1.x on 192.168.1.1"])
            Assert.That(outcome.Out, Does.Match(line));
        outcome = await CliRun.RunAsync(daemon, "network", "inspect", "--format", "{{(index .IPAM.Config 0).Gateway}}", "my_net");
        Assert.That(outcome.Out, Is.EqualTo("10.0.1.1\n"));
    }

    [Test]
    public async Task A_network_in_use_is_a_conflict()
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("DELETE /networks/a", "{\"message\":\"network a is in use by service web (id)\",\"code\":\"in_use\"}", 400)
            .On("DELETE /networks/b", "", 204)
            .On("GET /networks", $"[{MyNet}]");
        var outcome = await CliRun.RunAsync(daemon, "network", "rm", "a", "b");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((4, "b\n")));
        Assert.That(outcome.Error, Does.Contain("network a is in use by service web (id)"));
        outcome = await CliRun.RunAsync(daemon, "network", "rm", "mynet");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((3, "")));
        Assert.That(outcome.Error, Does.Contain("there is no network \"mynet\"").And.Contain("Did you mean my_net?"));
        Assert.That(await CliRun.RunAsync(daemon, "network", "rm", "--force", "mynet"), Is.EqualTo(new CliOutcome(0, "", "")));
    }

    [TestCase("-f", "", 0, "Deleted Networks:\na\nb\n")]
    [TestCase("", "y\n", 0, "Deleted Networks:\na\nb\n")]
    [TestCase("", "n\n", 1, "")]
    [TestCase("", "", 1, "")]
    public async Task Pruning_asks_first(string flag, string typed, int exitCode, string output)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /networks/prune", """{"NetworksDeleted":["a","b"]}""");
        var outcome = await CliRun.RunAsync(
            environment => environment with { OpenInput = () => new MemoryStream(Encoding.UTF8.GetBytes(typed)) },
            ["-H", daemon.Address, "network", "prune", .. flag.Length > 0 ? [flag] : (string[])[]]);
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((exitCode, output)));
        Assert.That(daemon.Seen.Count, Is.EqualTo(exitCode == 0 ? 1 : 0));
    }

    [TestCase("-f", "Every network is in use")]
    [TestCase("-f --filter until=24h", "No unused network matches")]
    public async Task A_prune_that_removes_nothing_says_why(string flags, string reason)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /networks/prune", "{}");
        var outcome = await CliRun.RunAsync(daemon, ["network", "prune", .. flags.Split(' ')]);
        Assert.That(outcome.Error, Does.StartWith(reason));
    }

    [Test]
    public async Task A_service_shows_the_names_of_its_networks()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /networks", $"[{MyNet}]").On("GET /services/web", """
            {"ID":"s","Spec":{"Name":"web","TaskTemplate":{"Networks":[{"Target":"b2ycp3xdk4x0zclexts4lbxyr","Aliases":["www"]}]}},
             "Endpoint":{"VirtualIPs":[{"NetworkID":"b2ycp3xdk4x0zclexts4lbxyr","Addr":"10.0.1.2/24"}]}}
            """);
        var outcome = await CliRun.RunAsync(daemon, "service", "inspect", "--pretty", "web");
        Assert.That(outcome.Out, Does.Match(@"Networks: +my_net \(as www\)\n").And.Match(@"Virtual Addresses: +10.0.1.2/24 on my_net\n"));
    }

    [Test]
    public async Task Info_shows_the_address_pools_and_the_data_port()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /info", """
            {"Swarm":{"LocalNodeState":"active","ControlAvailable":true,"Cluster":{"DefaultAddrPool":["10.20.0.0/16"],"DataPathPort":5000} } }
            """);
        Assert.That((await CliRun.RunAsync(daemon, "info")).Out, Does.Match(@"Address Pools: +10.20.0.0/16\n").And.Match(@"Data Port: +5000/udp\n"));
    }

    [Test]
    public async Task Docker_swarm_subcommands_and_flags_are_accepted()
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("POST /swarm/init", "\"n1\"")
            .On("GET /swarm", """{"JoinTokens":{"Worker":"SWMTKN-1-a-b"},"TLSInfo":{"TrustRoot":"PEM\n"}}""")
            .On("GET /info", """{"Swarm":{"NodeID":"n1"}}""")
            .On("GET /nodes/n1", """{"ID":"n1","ManagerStatus":{"Addr":"10.0.0.1:2377"}}""");
        var outcome = await CliRun.RunAsync(daemon, "swarm", "init", "--advertise-addr", "10.0.0.1", "--data-path-addr", "eth1",
            "--data-path-port", "5000", "--default-addr-pool", "10.20.0.0/16", "--default-addr-pool", "10.30.0.0/16",
            "--default-addr-pool-mask-length", "26", "--task-history-limit", "2", "--availability", "drain");
        Assert.That(outcome.Out, Is.EqualTo("    swarmnet join --token SWMTKN-1-a-b 10.0.0.1:2377\n"), outcome.Error);
        var body = JsonNode.Parse(daemon.Seen.First().Body)!;
        Assert.That(((string)body["DataPathAddr"]!, (uint)body["DataPathPort"]!, (uint)body["SubnetSize"]!), Is.EqualTo(("eth1", 5000u, 26u)));
        Assert.That(body["DefaultAddrPool"]!.ToJsonString(), Is.EqualTo("""["10.20.0.0/16","10.30.0.0/16"]"""));
        Assert.That((int)body["Spec"]!["Orchestration"]!["TaskHistoryRetentionLimit"]!, Is.EqualTo(2));
        Assert.That((await CliRun.RunAsync(daemon, "swarm", "ca")).Out, Is.EqualTo("PEM\n"));
        Assert.That((await CliRun.RunAsync(daemon, "swarm", "join-token", "-q", "worker")).Out, Is.EqualTo("SWMTKN-1-a-b\n"));
    }
}
