using System.Net;
using System.Net.Http.Headers;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Listeners;
using Orchestrator.Executable.WebUi;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Tests.Unit.WebUi;

/// <summary>Who gets what from the page's address.</summary>
public sealed class WebUiServerTests
{
    private ApiHost _host = null!;
    private ApiServer _socket = null!;
    private WebUiServer _server = null!;
    private WebCertificate _certificate = null!;
    private DirectoryInfo _directory = null!;
    private HttpClient _client = null!;

    [SetUp]
    public Task StartAsync() => StartAsync(new DaemonOptions { WebUiAddress = new IPEndPoint(IPAddress.Loopback, 0) });

    [TearDown]
    public async Task EndAsync()
    {
        _client.Dispose();
        await _server.DisposeAsync();
        await _socket.DisposeAsync();
        _certificate.Dispose();
        await _host.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    [Test]
    public async Task A_token_request_names_why_the_default_address_is_not_served()
    {
        await using var other = await ApiHost.StartManagerAsync();
        var context = new HostContext(new DaemonOptions(), TimeProvider.System, NullLoggerFactory.Instance);
        var taken = new IPEndPoint(IPAddress.Loopback, _client.BaseAddress!.Port);
        await using var server = await WebUiServer.StartAsync(context, other.Context, _certificate, defaultAddress: taken);
        var refused = await other.PostAsync("/swarmnet/v1/page/tokens", "{}");
        Assert.That(refused.Status, Is.EqualTo(503));
        Assert.That(refused.Body, Does.Contain($"{taken}").And.Contain("address already in use").And.Contain("--ui-addr"));
    }

    [TestCase("/session")]
    [TestCase("/api/nodes")]
    [TestCase("/api/swarmnet/v1/watch")]
    public async Task Nobody_gets_data_without_a_token(string path)
    {
        Assert.That((int)(await SendAsync(path, token: null)).StatusCode, Is.EqualTo(401));
        Assert.That((int)(await SendAsync(path, AccessToken.Create(Core.Primitives.IdSource.Secure).Reveal())).StatusCode,
            Is.EqualTo(401));
    }

    [TestCase("/")]
    [TestCase("/services/web")]
    [TestCase("/index.html")]
    public async Task Nobody_gets_the_page_either_but_is_told_where_to_get_a_token(string path)
    {
        var answer = await SendAsync(path, token: null);
        Assert.That((int)answer.StatusCode, Is.EqualTo(401));
        Assert.That(answer.Content.Headers.ContentType!.MediaType, Is.EqualTo("text/html"));
        Assert.That(await answer.Content.ReadAsStringAsync(), Does.Contain("signin.js"));
    }

    [Test]
    public async Task A_token_opens_the_page_until_it_is_revoked()
    {
        var token = await TokenAsync();
        Assert.That(JsonNode.Parse(await (await SendAsync("/api/nodes", token)).Content.ReadAsStringAsync())!.AsArray(), Has.Count.EqualTo(1));
        var session = await SendAsync("/session", token, HttpMethod.Post);
        var cookie = session.Headers.GetValues("Set-Cookie").Single();
        Assert.That(cookie, Does.Contain("httponly").IgnoreCase.And.Contain("samesite=strict").IgnoreCase);
        Assert.That(cookie, Does.Not.Contain(token.Split('.')[1]), "other ports of the host are sent the cookie");
        Assert.That((int)(await SendAsync("/", token: null, cookie: cookie.Split(';')[0])).StatusCode, Is.EqualTo(200));

        Assert.That((await _host.SendAsync("DELETE", $"/swarmnet/v1/page/tokens/{token.Split('.')[0]}")).Status, Is.EqualTo(204));
        Assert.That((int)(await SendAsync("/api/nodes", token)).StatusCode, Is.EqualTo(401));
        Assert.That((int)(await SendAsync("/", token: null, cookie: cookie.Split(';')[0])).StatusCode, Is.EqualTo(401));
    }

    [Test]
    public async Task A_token_ends()
    {
        var token = await TokenAsync();
        await _host.ApplyAsync(Change.Update(_host.State.WebUiTokens.Values.Single() with { ExpiresAt = DateTimeOffset.UnixEpoch }));
        Assert.That((int)(await SendAsync("/api/nodes", token)).StatusCode, Is.EqualTo(401));
        await TokenAsync();
        Assert.That(_host.State.WebUiTokens, Has.Count.EqualTo(1), "what has ended is forgotten");
    }

    /// <summary>With these a host could join, or the state could be taken away.</summary>
    [TestCase("/api/swarm")]
    [TestCase("/api/v1.41/swarm")]
    [TestCase("/api//swarm")]
    [TestCase("/api/swarm/unlockkey")]
    [TestCase("/api/metrics")]
    public async Task The_page_reads_nothing_that_it_does_not_show(string path) =>
        Assert.That((int)(await SendAsync(path, await TokenAsync())).StatusCode, Is.EqualTo(403));

    [Test]
    public async Task Changes_go_by_commands_alone_and_not_by_all_of_them()
    {
        var token = await TokenAsync();
        Assert.That((int)(await SendAsync("/api/services/create", token, HttpMethod.Post, "{}")).StatusCode, Is.EqualTo(403));
        var refused = await SendAsync("/run", token, HttpMethod.Post, """{"Arguments":["leave","--force"]}""");
        Assert.That((int)refused.StatusCode, Is.EqualTo(400));
        var mistake = await SendAsync("/run", token, HttpMethod.Post, """{"Arguments":["service","scale","web"]}""");
        Assert.That(await mistake.Content.ReadAsStringAsync(), Does.Contain("\"Error\":").And.Contain("\"ExitCode\":2"));
    }

    [TestCase("""{"Arguments":["service","scale",null]}""", "Arguments: each argument must be a string")]
    [TestCase("""{"Arguments":["stack","diff"],"Files":{"a":"","./a":""}}""", "Files: './a' is not a valid path")]
    [TestCase("""{"Arguments":["stack","diff"],"Files":{"a":null}}""", "Files: 'a' is not a valid path, has no content")]
    [TestCase("""{"Arguments":["stack","diff"],"Files":{"a":"%"}}""", "Files")]
    public async Task A_command_that_makes_no_sense_is_refused(string command, string why)
    {
        var refused = await SendAsync("/run", await TokenAsync(), HttpMethod.Post, command);
        Assert.That((int)refused.StatusCode, Is.EqualTo(400));
        Assert.That(await refused.Content.ReadAsStringAsync(), Does.Contain(why));
    }

    [Test]
    public async Task Who_may_only_look_changes_nothing()
    {
        var token = await TokenAsync("""{"LooksOnly":true}""");
        Assert.That((int)(await SendAsync("/api/services", token)).StatusCode, Is.EqualTo(200));
        var refused = await SendAsync("/run", token, HttpMethod.Post, """{"Arguments":["service","scale","web=0"]}""");
        Assert.That((int)refused.StatusCode, Is.EqualTo(403));
    }

    [TestCase("evil.example", 421)]
    [TestCase("localhost", 200)]
    [TestCase("manager1:2378", 200)]
    [TestCase("[::1]:2378", 200)]
    public async Task A_name_that_is_made_to_point_here_gets_nothing(string host, int status) =>
        Assert.That((int)(await SendAsync("/session", await TokenAsync(), host: host)).StatusCode, Is.EqualTo(status));

    [TestCase("http://evil.example", 403)]
    [TestCase("null", 403)]
    [TestCase("http://localhost:1", 403)]
    [TestCase("file:///x", 403)]
    [TestCase("x:///", 403)]
    [TestCase("http://localhost", 200)]
    public async Task Pages_of_other_sites_get_nothing(string origin, int status) => Assert.That(
        (int)(await SendAsync("/session", await TokenAsync(), host: "localhost", origin: origin)).StatusCode, Is.EqualTo(status));

    [Test]
    public async Task Whoever_watches_sees_everything_and_then_each_change()
    {
        using var limit = new CancellationTokenSource(ApiHost.Patience);
        using var request = Request("/api/swarmnet/v1/watch", await TokenAsync());
        using var answer = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
        using var events = new StreamReader(await answer.Content.ReadAsStreamAsync(limit.Token));
        var whole = await NextAsync(events, limit.Token);
        Assert.That(((bool)whole["Whole"]!, whole["Nodes"]!.AsArray().Count, whole["Tasks"]!.AsArray().Count), Is.EqualTo((true, 1, 0)));

        var service = await _host.CreateServiceAsync("web", replicas: 2);
        var task = await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        JsonNode? told = null, row = null;
        while (row is null)
        {
            var news = await NextAsync(events, limit.Token);
            Assert.That((bool)news["Whole"]!, Is.False);
            (told, row) = (news["Services"]?[0], news["Tasks"]?[0]);
        }
        Assert.That(((string?)row["ID"], (string?)row["Name"], (string?)row["State"]), Is.EqualTo((task.Id.Value, "web.1", "running")));
        Assert.That((int)told!["ServiceStatus"]!["RunningTasks"]!, Is.EqualTo(1));

        await _host.ApplyAsync(Change.Delete(_host.State.Task(task.Id)!));
        var gone = await NextAsync(events, limit.Token);
        Assert.That((string?)gone["Gone"]![0], Is.EqualTo($"tasks/{task.Id}"));
        Assert.That((int)gone["Services"]![0]!["ServiceStatus"]!["RunningTasks"]!, Is.Zero);
    }

    [Test]
    public async Task Whoever_watches_hears_which_lists_are_other_ones()
    {
        using var limit = new CancellationTokenSource(ApiHost.Patience);
        using var request = Request("/api/swarmnet/v1/watch", await TokenAsync());
        using var answer = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
        using var events = new StreamReader(await answer.Content.ReadAsStreamAsync(limit.Token));
        await NextAsync(events, limit.Token);
        Assert.That((await _host.PostAsync("/configs/create", """{"Name":"site","Data":"YQ=="}""")).Status, Is.EqualTo(201));
        Assert.That((await NextAsync(events, limit.Token))["Lists"]!.ToJsonString(), Is.EqualTo("[\"config\"]"));
    }

    [TestCase("{}", false)]
    [TestCase("""{"LooksOnly":true}""", true)]
    public async Task The_session_reports_whether_the_token_is_read_only(string request, bool isReadOnly)
    {
        var session = await SendAsync("/session", await TokenAsync(request));
        Assert.That((bool)JsonNode.Parse(await session.Content.ReadAsStringAsync())!["LooksOnly"]!, Is.EqualTo(isReadOnly));
    }

    [TestCase("GET", "/signin.js", 200)]
    [TestCase("HEAD", "/icon.svg", 200)]
    [TestCase("GET", "/main.js", 401)]
    [TestCase("GET", "/missing.js", 404)]
    [TestCase("POST", "/main.js", 405)]
    public async Task Only_the_sign_in_files_are_public(string method, string path, int status) =>
        Assert.That((int)(await SendAsync(path, token: null, new HttpMethod(method))).StatusCode, Is.EqualTo(status));

    [TestCase("join-token manager")]
    [TestCase("backup --passphrase-file upload -")]
    [TestCase("restore --passphrase-file upload -")]
    [TestCase("ui")]
    [TestCase("rotate-key")]
    [TestCase("log-level debug")]
    [TestCase("hook ls")]
    [TestCase("network prune --force")]
    [Category("Slow")]
    public async Task A_command_has_only_the_permissions_of_its_token(string line)
    {
        var response = await RunAsync(line);
        Assert.That(response.Status, Is.EqualTo(400), response.Body);
        Assert.That(response.Message, Is.EqualTo("Arguments: this command is not available in the web UI"));
    }

    [TestCase("secret create copy DIR/private", "is missing")]
    [TestCase("stack config -c DIR/private", "private does not exist")]
    [TestCase("restore DIR/private", "is missing")]
    [TestCase("backup --force DIR/private", "this command is not allowed to write files")]
    [TestCase("-H unix://DIR/api.sock join-token manager", "--host is not available")]
    [TestCase("cp DIR/private web:/tmp", "not allowed to use the host")]
    [TestCase("cp web:/etc/hosts DIR/private", "not allowed to use the host")]
    [TestCase("port-forward web :80", "not allowed to use the host")]
    [TestCase("exec -i web cat", "not allowed to use the host")]
    [TestCase("daemon --help", "unknown command")]
    [Category("Slow")]
    public async Task A_command_has_no_access_to_the_host(string line, string error)
    {
        await File.WriteAllTextAsync(HostPath("private"), "content");
        var response = await RunAsync(line.Replace("DIR", _directory.FullName, StringComparison.Ordinal));
        Assert.That(response.Body, Does.Contain(error));
        Assert.That(await File.ReadAllTextAsync(HostPath("private")), Is.EqualTo("content"));
    }

    /// <summary>404 means that the handler ran: there is no such service.</summary>
    [TestCase("exec", false, 404)]
    [TestCase("exec", true, 403)]
    [TestCase("download", false, 403)]
    [TestCase("download", true, 403)]
    [TestCase("upload", false, 403)]
    [TestCase("port-forward", false, 403)]
    public async Task A_browser_gets_only_a_terminal_and_only_with_a_writable_token(string route, bool isReadOnly, int status)
    {
        using var request = Request($"/api/swarmnet/v1/tasks/web/{route}", token: null);
        var token = await TokenAsync(new JsonObject { ["LooksOnly"] = isReadOnly }.ToJsonString());
        request.Headers.Add("Sec-WebSocket-Protocol", $"swarmnet.task.v1, bearer.{token}");
        using var response = await _client.SendAsync(request);
        Assert.That((int)response.StatusCode, Is.EqualTo(status));
    }

    [Test]
    public async Task A_deployment_reads_no_environment_and_creates_no_folder()
    {
        var response = await RunAsync("stack deploy --detach --resolve-image never -c upload shop", $$"""
            services:
              web:
                image: app:${PATH:-unset}
                volumes: [".{{HostPath("data")}}:/data"]
            """);
        Assert.That(response.Body, Does.Contain("\"ExitCode\":0").And.Contain("These paths become volumes"));
        Assert.That(_host.State.ServiceNamed("shop_web")!.Spec.Template.Container.Image, Is.EqualTo("app:unset"));
        Assert.That(HostPath("data"), Does.Not.Exist);
    }

    [Test]
    public async Task Revoking_a_token_aborts_its_stream()
    {
        using var limit = new CancellationTokenSource(ApiHost.Patience);
        var token = await TokenAsync();
        using var request = Request("/api/swarmnet/v1/watch", token);
        using var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
        await _host.SendAsync("DELETE", $"/swarmnet/v1/page/tokens/{token.Split('.')[0]}");
        await Assert.ThatAsync(() => response.Content.CopyToAsync(Stream.Null, limit.Token), Throws.InstanceOf<HttpRequestException>());
    }

    [Test]
    public async Task Other_hosts_are_served_with_a_certificate_whose_fingerprint_is_told()
    {
        await EndAsync();
        await StartAsync(new DaemonOptions { WebUiAddress = new IPEndPoint(IPAddress.Any, 0), Hostname = "manager1" });
        var made = (await _host.PostAsync("/swarmnet/v1/page/tokens", "{}")).Json;
        var address = new Uri((string)made["Address"]!);
        Assert.That((address.Scheme, address.Host), Is.EqualTo(("https", "manager1")));
        var told = ((string)made["Fingerprint"]!).Replace(":", "", StringComparison.Ordinal);
        using var browser = new HttpClient(new SocketsHttpHandler
        {
            SslOptions =
            {
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                    certificate!.GetCertHashString(System.Security.Cryptography.HashAlgorithmName.SHA256) == told,
            },
        });
        var answer = await browser.GetAsync(new UriBuilder(address) { Host = "127.0.0.1", Fragment = "" }.Uri);
        Assert.That((int)answer.StatusCode, Is.EqualTo(401));
    }

    /// <summary>A browser uses HTTP/2 whenever the web UI has TLS.</summary>
    [Test]
    public async Task A_terminal_opens_over_HTTP_2_and_reports_a_node_that_is_too_old()
    {
        await EndAsync();
        await StartAsync(new DaemonOptions { WebUiAddress = new IPEndPoint(IPAddress.Any, 0), Hostname = "manager1" });
        _host.Context.Manager = _host.Context.Manager! with { Streams = new OldNodes() };
        await _host.PostAsync("/services/create", """{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app:1"}}}""");
        await _host.AddTaskAsync(_host.State.ServiceNamed("web")!, 1, TaskState.Running, FakeNode.Id.Value);
        var fingerprint = _certificate.Fingerprint.Replace(":", "", StringComparison.Ordinal);
        using var browser = new HttpMessageInvoker(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions =
            {
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                    certificate!.GetCertHashString(System.Security.Cryptography.HashAlgorithmName.SHA256) == fingerprint,
            },
        });
        using var socket = new ClientWebSocket
        {
            Options = { HttpVersion = HttpVersion.Version20, HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact },
        };
        socket.Options.AddSubProtocol("swarmnet.task.v1");
        socket.Options.AddSubProtocol($"bearer.{await TokenAsync()}");
        using var limit = new CancellationTokenSource(Eventually.Patience);
        await socket.ConnectAsync(new Uri($"wss://127.0.0.1:{_client.BaseAddress!.Port}/api/swarmnet/v1/tasks/web/exec"), browser, limit.Token);
        await socket.SendAsync("""{"Cmd":["sh"]}"""u8.ToArray(), WebSocketMessageType.Text, endOfMessage: true, limit.Token);
        var frame = new byte[1024];
        var count = (await socket.ReceiveAsync(frame, limit.Token)).Count;
        Assert.That(Encoding.UTF8.GetString(frame, 0, count), Does.EndWith("runs an outdated version of swarmnet: upgrade the node"));
    }

    private async Task StartAsync(DaemonOptions options)
    {
        _host = await ApiHost.StartManagerAsync();
        _directory = Directory.CreateTempSubdirectory("swarmnet-page-");
        _certificate = WebCertificate.SelfSigned(
            Path.Combine(_directory.FullName, "web.pem"), "manager1", TimeProvider.System, NullLogger.Instance);
        var context = new HostContext(options with { SocketPath = HostPath("api.sock") }, TimeProvider.System, NullLoggerFactory.Instance);
        _socket = await ApiServer.StartAsync(context, _host.Context, new ApiSockets());
        _server = await WebUiServer.StartAsync(context, _host.Context, _certificate);
        _client = new HttpClient(new SocketsHttpHandler { UseCookies = false })
        {
            BaseAddress = new Uri(_host.Context.WebUi!.Address), Timeout = ApiHost.Patience,
        };
    }

    /// <summary>What follows <c>#token=</c> in the address that people get.</summary>
    private async Task<string> TokenAsync(string request = "{}")
    {
        var made = await _host.PostAsync("/swarmnet/v1/page/tokens", request);
        Assert.That(made.Status, Is.EqualTo(201), made.Body);
        return ((string)made.Json["Address"]!).Split("#token=")[1];
    }

    private string HostPath(string name) => Path.Combine(_directory.FullName, name);

    /// <summary>Runs a command with a writable token and one uploaded file, <c>upload</c>.</summary>
    private async Task<Answer> RunAsync(string line, string upload = "a long enough passphrase")
    {
        var request = new JsonObject
        {
            ["Arguments"] = new JsonArray([.. line.Split(' ').Select(word => (JsonNode)word)]),
            ["Files"] = new JsonObject { ["upload"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(upload)) },
        };
        using var response = await SendAsync("/run", await TokenAsync(), HttpMethod.Post, request.ToJsonString());
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), null);
    }

    private async Task<HttpResponseMessage> SendAsync(
        string path, string? token, HttpMethod? method = null, string? body = null, string? host = null,
        string? origin = null, string? cookie = null)
    {
        using var request = Request(path, token);
        request.Method = method ?? HttpMethod.Get;
        request.Headers.Host = host;
        if (origin is not null)
            request.Headers.Add("Origin", origin);
        if (cookie is not null)
            request.Headers.Add("Cookie", cookie);
        if (body is not null)
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        return await _client.SendAsync(request);
    }

    private static HttpRequestMessage Request(string path, string? token)
    {
        var request = new HttpRequestMessage(HttpMethod.Get, path);
        if (token is not null)
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return request;
    }

    private static async Task<JsonNode> NextAsync(StreamReader events, CancellationToken ct)
    {
        while (true)
            if (await events.ReadLineAsync(ct) is { } line && line.StartsWith("data: ", StringComparison.Ordinal))
                return JsonNode.Parse(line["data: ".Length..])!;
    }

    private sealed class OldNodes : INodeStreams
    {
        public Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct) =>
            throw new NodeStreamException(DialBackOutcome.Unsupported);
    }
}
