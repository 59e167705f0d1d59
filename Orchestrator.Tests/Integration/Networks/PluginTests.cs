using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.DockerPlugin;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>The engine's network plugin calls over a real socket, backed by a router namespace.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Lab"), Category("Component")]
public sealed class PluginTests : IAsyncDisposable
{
    private const string Endpoint = "bb35e707bed7aa11bb35e707bed7aa11bb35e707bed7aa11bb35e707bed7aa11";
    private const string Attach = "gate@1 addr@10.0.1.5 gw@10.0.1.1 net@1 subnet@10.0.1.0/24 mtu@1450";

    private readonly string _directory = Directory.CreateTempSubdirectory("snplugin").FullName;
    private readonly CancellationTokenSource _end = new();
    private readonly FakeTimeProvider _clock = new();
    private ConnectorLab _lab = null!;
    private Connector _connector = null!;
    private HttpClient _client = null!;
    private Task _serving = null!;
    private HelperWork _work = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _lab = await ConnectorLab.CreateAsync();
        _connector = new Connector(_lab.Programs, _lab.Router, _lab.HostPid);
        var log = new HelperLog(Path.Combine(_directory, "log"), TimeProvider.System);
        await WriteNamesAsync("10.0.1.5");
        _work = new HelperWork(log);
        var calls = new PluginCalls(
            _connector, new HelperFile<DnsTable>(Path.Combine(_directory, "names"), new(), DnsTable.Read, log),
            new AttachSocketClient(Path.Combine(_directory, "attach.sock"), _work, _clock),
            new ContainerResolvers(
                _lab.Programs, new ClientNamespaces(Path.Combine(_directory, "names")), _work, _clock),
            log);
        var path = Path.Combine(_directory, "plugin.sock");
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        _serving = ServeAsync(new PluginServer(calls, _work, TimeProvider.System), listener);
        _client = new HttpClient(new SocketsHttpHandler
        {
            ConnectCallback = async (_, ct) =>
            {
                var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), ct);
                return new NetworkStream(socket, ownsSocket: true);
            },
        }) { BaseAddress = new Uri("http://plugin") };
    }

    public async ValueTask DisposeAsync()
    {
        if (_lab is null)
            return;
        await _end.CancelAsync();
        await _serving;
        _clock.Advance(TimeSpan.FromMinutes(1));
        await _work.WaitUntilIdleAsync(CancellationToken.None);
        _client.Dispose();
        _connector.Dispose();
        await _lab.DisposeAsync();
        _end.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Test]
    public async Task A_container_joins_and_leaves_by_the_calls_that_engines_make()
    {
        Assert.That(await CallAsync("/Plugin.Activate", ""), Is.EqualTo("""{"Implements":["NetworkDriver"]}"""));
        Assert.That(await CallAsync("/NetworkDriver.GetCapabilities", ""),
            Is.EqualTo("""{"Scope":"local","ConnectivityScope":"global"}"""));
        Assert.That(await CallAsync("/NetworkDriver.CreateNetwork", """{"NetworkID":"n1","IPv4Data":[]}"""), Is.EqualTo("{}"));
        Assert.That(await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach)), Is.EqualTo(
            """{"Interface":{"Address":"10.0.1.5/32","MacAddress":"02:42:0a:00:01:05"}}"""));
        Assert.That(await CallAsync("/NetworkDriver.Join", Named()), Is.EqualTo(
            """{"InterfaceName":{"SrcName":"cbb35e707bed7","DstPrefix":"eth"},"""
            + """ "StaticRoutes":[{"Destination":"10.0.1.1/32","RouteType":1},""".Trim()
            + """{"Destination":"10.0.1.0/24","RouteType":0,"NextHop":"10.0.1.1"}],"Gateway":"10.0.1.1"}"""));
        Assert.That(await CallAsync("/NetworkDriver.EndpointOperInfo", Named()), Is.EqualTo("""{"Value":{}}"""));
        Assert.That(await CallAsync("/NetworkDriver.Leave", Named()), Is.EqualTo("{}"));
        Assert.That(await CallAsync("/NetworkDriver.DeleteEndpoint", Named()), Is.EqualTo("{}"));
        Assert.That(await CallAsync("/NetworkDriver.DeleteEndpoint", Named()), Is.EqualTo("{}"));
        Assert.That(await _lab.SetsAsync(), Does.Not.Contain("10.0.1.5"));
    }

    [Test]
    public async Task Only_one_network_provides_the_default_gateway()
    {
        await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach.Replace("gate@1", "gate@0")));
        var answer = await CallAsync("/NetworkDriver.Join", Named());
        Assert.That(answer, Does.Contain("\"DisableGatewayService\":true").And.Not.Contain("\"Gateway\""));
    }

    [Test]
    public async Task A_container_whose_task_has_ended_does_not_get_its_address_again()
    {
        await WriteNamesAsync("10.0.1.6");
        var answer = await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach));
        Assert.That(ErrorOf(answer), Does.StartWith("the address 10.0.1.5 no longer belongs to this container"));
        Assert.That(await _lab.SetsAsync(), Does.Not.Contain("10.0.1.5"));
    }

    [TestCase("/NetworkDriver.CreateEndpoint")]
    [TestCase("/NetworkDriver.Join")]
    [TestCase("/NetworkDriver.DeleteEndpoint")]
    public async Task A_call_that_lost_its_body_fails_without_effect(string path)
    {
        await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach));
        var before = await _lab.SetsAsync();
        Assert.That(ErrorOf(await CallAsync(path, "")), Does.Contain("request lacks required data"));
        Assert.That(ErrorOf(await CallAsync(path, "{}")), Does.Contain("is not a valid endpoint ID"));
        Assert.That(await _lab.SetsAsync(), Is.EqualTo(before));
    }

    [Test]
    public async Task Shell_syntax_in_an_attachment_is_treated_as_text()
    {
        const string evil = "gate@1 addr@10.0.1.5 \"; reboot\n";
        Assert.That(ErrorOf(await CallAsync("/NetworkDriver.CreateEndpoint", Create(evil))), Does.Contain(evil));
    }

    [Test]
    public async Task Unknown_calls_are_not_found()
    {
        using var response = await _client.PostAsync("/NetworkDriver.Dance", new StringContent("{}"));
        Assert.That((int)response.StatusCode, Is.EqualTo(404));
    }

    [Test]
    public async Task A_transient_error_is_marked_as_retryable()
    {
        await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach.Replace("net@1", "net@9")));
        Assert.That(ErrorOf(await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach.Replace("net@1", "net@9")))),
            Does.StartWith("swarmnet: try again: "));
    }

    [Test]
    public async Task A_container_that_is_no_task_gets_an_address_from_the_daemon()
    {
        var requests = new List<string>();
        using var daemon = Daemon(requests, new AttachSocketResponse(Attach.Replace("10.0.1.5", "10.0.1.8")));
        Assert.That(await CallAsync("/NetworkDriver.CreateEndpoint", Create(null)), Is.EqualTo(
            """{"Interface":{"Address":"10.0.1.8/32","MacAddress":"02:42:0a:00:01:08"}}"""));
        await CallAsync("/NetworkDriver.DeleteEndpoint", Named());
        await _work.WaitUntilIdleAsync(default);
        Assert.That(requests, Is.EqualTo(new[]
        {
            $$"""{"Join":"{{Endpoint}}","Leave":"","Network":"n1"}""", $$"""{"Join":"","Leave":"{{Endpoint}}","Network":""}""",
        }));
    }

    [Test]
    public async Task Joining_a_non_attachable_network_fails_with_the_reason()
    {
        using var daemon = Daemon([], new AttachSocketResponse(Error: AttachSocketResponse.NotAttachable));
        Assert.That(ErrorOf(await CallAsync("/NetworkDriver.CreateEndpoint", Create(null))),
            Is.EqualTo("swarmnet: only service tasks can join this network; "
                + "create the network with --attachable to allow other containers"));
    }

    [Test]
    public async Task A_container_that_is_no_task_cannot_join_without_the_daemon() =>
        Assert.That(ErrorOf(await CallAsync("/NetworkDriver.CreateEndpoint", Create(null))),
            Does.Contain("daemon, which assigns this network's addresses, is not responding"));

    [Test]
    public async Task The_engine_stops_containers_also_while_the_daemon_hangs()
    {
        using var daemon = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        daemon.Bind(new UnixDomainSocketEndPoint(Path.Combine(_directory, "attach.sock")));
        daemon.Listen();
        await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach));
        Assert.That(
            await CallAsync("/NetworkDriver.DeleteEndpoint", Named()).WaitAsync(TimeSpan.FromSeconds(30)), Is.EqualTo("{}"));
    }

    [Test]
    public async Task An_address_that_the_user_chose_for_the_interface_is_kept()
    {
        var call = Create(Attach).Replace("\"MacAddress\":\"\"", "\"MacAddress\":\"02:42:ac:11:00:99\"");
        Assert.That(await CallAsync("/NetworkDriver.CreateEndpoint", call),
            Is.EqualTo("""{"Interface":{"Address":"10.0.1.5/32"}}"""));
        Assert.That(await _lab.RunAsync(_lab.Host, "ip", "link"), Does.Contain("02:42:ac:11:00:99"));
    }

    /// <summary>Engine 28 creates the namespace before the call, and the process starts right after it.</summary>
    [Test]
    public async Task An_attached_container_gets_DNS_rules_and_leaves_its_gateway_to_the_engine([Values] bool isInternal)
    {
        await WriteNamesAsync(new DnsTable
        {
            ZonesByIp = { ["10.0.1.5"] = [1] },
            UpstreamsByIp = { ["10.0.1.5"] = new DnsForwarding([], UsesEngineDns: true, IsStandalone: true) },
            Zones = { [1] = new DnsZone { Internal = isInternal } },
        });
        var sandbox = $"/proc/{await _lab.StartTaskAsync()}/ns/net";
        var joined = await JoinAsync(sandbox);
        Assert.That(joined["Gateway"], Is.Null);
        Assert.That((bool)joined["DisableGatewayService"]!, Is.EqualTo(isInternal));
        Assert.That(await _lab.RunAsync(sandbox, "nft", "list", "ruleset"), Does.Contain("ip daddr set 10.0.1.1"));

        await CallAsync("/NetworkDriver.DeleteEndpoint", Named());
        Assert.That(await _lab.RunAsync(sandbox, "nft", "list", "ruleset"), Is.Empty);
    }

    [Test]
    public async Task Before_Engine_28_the_DNS_rules_follow_when_the_namespace_appears()
    {
        var sandbox = Path.Combine(_directory, "sandbox");
        await File.WriteAllTextAsync(sandbox, "");
        Assert.That((string?)(await JoinAsync(sandbox))["Gateway"], Is.EqualTo("10.0.1.1"));
        File.Delete(sandbox);
        File.CreateSymbolicLink(sandbox, $"/proc/{await _lab.StartTaskAsync()}/ns/net");
        _clock.Advance(TimeSpan.FromSeconds(1));
        await _work.WaitUntilIdleAsync(default);
        Assert.That(await _lab.RunAsync(sandbox, "nft", "list", "ruleset"), Does.Contain("ip daddr set 10.0.1.1"));
    }

    private async Task<JsonNode> JoinAsync(string sandbox)
    {
        await CallAsync("/NetworkDriver.CreateEndpoint", Create(Attach));
        return JsonNode.Parse(
            await CallAsync("/NetworkDriver.Join", $$"""{"EndpointID":"{{Endpoint}}","SandboxKey":"{{sandbox}}"}"""))!;
    }

    private async Task ServeAsync(PluginServer server, Socket listener)
    {
        using (listener)
            await server.RunAsync(listener, _end.Token);
    }

    /// <summary>A fake daemon that responds to the helper's requests.</summary>
    private Socket Daemon(List<string> requests, AttachSocketResponse answer)
    {
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(Path.Combine(_directory, "attach.sock")));
        listener.Listen();
        _ = AnswerAsync();
        return listener;

        async Task AnswerAsync()
        {
            while (true)
            {
                using var stream = new NetworkStream(await listener.AcceptAsync(), ownsSocket: true);
                using var reader = new StreamReader(stream);
                requests.Add((await reader.ReadLineAsync())!);
                await stream.WriteAsync(
                    Encoding.UTF8.GetBytes(JsonSerializer.Serialize(answer, AttachSocketJson.Default.AttachSocketResponse) + "\n"));
            }
        }
    }

    private async Task<string> CallAsync(string path, string body)
    {
        using var content = new StringContent(body);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/vnd.docker.plugins.v1.2+json");
        using var response = await _client.PostAsync(path, content);
        Assert.That((int)response.StatusCode, Is.EqualTo(200));
        return await response.Content.ReadAsStringAsync();
    }

    private static string Create(string? attachment) => new JsonObject
    {
        ["NetworkID"] = "n1",
        ["EndpointID"] = Endpoint,
        ["Interface"] = new JsonObject { ["Address"] = "", ["AddressIPv6"] = "", ["MacAddress"] = "" },
        ["Options"] = attachment is null ? [] : new JsonObject { ["swarmnet.attach"] = attachment },
    }.ToJsonString();

    private static string Named() => $$"""{"NetworkID":"n1","EndpointID":"{{Endpoint}}"}""";

    private static string? ErrorOf(string answer) => JsonNode.Parse(answer)!["Err"]?.GetValue<string>();

    private Task WriteNamesAsync(string client) => WriteNamesAsync(new DnsTable { ZonesByIp = { [client] = [1] } });

    private Task WriteNamesAsync(DnsTable table)
    {
        var path = Path.Combine(_directory, "names");
        File.WriteAllText(path + ".new", JsonSerializer.Serialize(table, NameTableJson.Default.DnsTable));
        File.Move(path + ".new", path, overwrite: true);
        return Task.CompletedTask;
    }
}
