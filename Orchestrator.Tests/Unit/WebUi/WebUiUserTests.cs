using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Listeners;
using Orchestrator.Executable.WebUi;

namespace Orchestrator.Tests.Unit.WebUi;

/// <summary>Users' tokens on the web UI's listener.</summary>
public sealed class WebUiUserTests
{
    private ApiHost _host = null!;
    private ApiServer _socket = null!;
    private WebUiServer _server = null!;
    private WebCertificate _certificate = null!;
    private DirectoryInfo _directory = null!;
    private HttpClient _client = null!;
    private string _deployer = "";

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _directory = Directory.CreateTempSubdirectory("swarmnet-page-");
        _certificate = WebCertificate.SelfSigned(
            Path.Combine(_directory.FullName, "web.pem"), "manager1", TimeProvider.System, NullLogger.Instance);
        var options = new DaemonOptions
        {
            WebUiAddress = new IPEndPoint(IPAddress.Loopback, 0), SocketPath = Path.Combine(_directory.FullName, "api.sock"),
        };
        var context = new HostContext(options, TimeProvider.System, NullLoggerFactory.Instance);
        _socket = await ApiServer.StartAsync(context, _host.Context, new ApiSockets());
        _server = await WebUiServer.StartAsync(context, _host.Context, _certificate);
        _client = new HttpClient(new SocketsHttpHandler { UseCookies = false })
        {
            BaseAddress = new Uri(_host.Context.WebUi!.Address), Timeout = ApiHost.Patience,
        };
        await _host.CreateNamespaceAsync("blue");
        await _host.CreateNamespaceAsync("green");
        _deployer = (await _host.CreateUserAsync("dev", "deployer:blue", "viewer:green")).Token;
    }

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

    [TestCase("/session", "blue", true, true)]
    [TestCase("/ns/green/session", "green", true, false)]
    [TestCase("/ns/default/session", "default", false, false)]
    public async Task The_session_has_the_permissions_in_the_selected_namespace(string path, string space, bool reads, bool writes)
    {
        var session = (await SendAsync(path, _deployer)).Json;
        var permissions = Texts(session["Permissions"]);
        Assert.That(((string?)session["User"], (string?)session["Namespace"]), Is.EqualTo(("dev", space)));
        Assert.That((permissions.Contains("read overview"), permissions.Contains("update service")), Is.EqualTo((reads, writes)));
        Assert.That((bool)session["LooksOnly"]!, Is.EqualTo(!writes));
    }

    [TestCase("operator:blue", false)]
    [TestCase("operator:*", true)]
    public async Task The_session_reports_which_permissions_apply_to_all_namespaces(string role, bool isClusterWide)
    {
        var session = (await SendAsync("/session", (await _host.CreateUserAsync("ops", role)).Token)).Json;
        Assert.That(Texts(session["Permissions"]), Does.Contain("read audit"));
        Assert.That(Texts(session["ClusterPermissions"]).Contains("read audit"), Is.EqualTo(isClusterWide));
    }

    [Test]
    public async Task The_cookie_opens_only_static_files_and_cannot_be_extended()
    {
        using var session = await OpenAsync("/ns/blue/session", _deployer);
        var header = session.Headers.GetValues("Set-Cookie").Single();
        Assert.That(header, Does.Contain("httponly").And.Contain("samesite=strict").And.Contain("path=/;").And.Not.Contain(_deployer));
        var cookie = header.Split(';')[0];
        Assert.That((await SendAsync("/main.js", token: null, cookie: cookie)).Status, Is.EqualTo(200));
        Assert.That((await SendAsync("/api/services", token: null, cookie: cookie)).Status, Is.EqualTo(401));
        var extended = cookie.Replace("until-", "until-1", StringComparison.Ordinal);
        Assert.That((await SendAsync("/main.js", token: null, cookie: extended)).Status, Is.EqualTo(401));
    }

    [Test]
    public async Task A_command_runs_as_the_user_who_becomes_the_author()
    {
        Assert.That(await RunAsync("/ns/blue/run", "service create --detach --no-resolve-image --name web app:1"), Is.EqualTo((0, "")));
        var revisions = await SendAsync("/ns/blue/api/swarmnet/v1/services/web/revisions", _deployer);
        Assert.That((string?)revisions.Json[0]!["MadeBy"], Is.EqualTo("dev"));
    }

    [Test]
    public async Task A_suggested_command_names_the_selected_namespace()
    {
        var (_, error) = await RunAsync("/ns/blue/run", "service rm missing");
        Assert.That(error, Does.Contain("swarmnet --namespace blue service ls"));
    }

    [TestCase("/run", "node update --availability drain manager1", "dev lacks the permission \"update node\"")]
    [TestCase("/run", "user ls", "dev lacks the permission \"read user\"")]
    [TestCase("/ns/green/run", "network create front", "dev lacks the permission \"create network\" in namespace green")]
    [TestCase("/ns/default/run", "service ls", "dev lacks the permission \"read service\" in namespace default")]
    public async Task A_denied_command_reports_the_missing_permission(string path, string line, string message)
    {
        var (code, error) = await RunAsync(path, line);
        Assert.That(error, Does.Contain(message));
        Assert.That(code, Is.Not.Zero);
    }

    [TestCase("/api/services", 200)]
    [TestCase("/ns/green/api/services", 200)]
    [TestCase("/ns/default/api/services", 403)]
    [TestCase("/ns/Blue/api/services", 400)]
    [TestCase("/api/swarm", 403)]
    public async Task The_prefix_selects_the_namespace_that_is_authorized(string path, int status) =>
        Assert.That((await SendAsync(path, _deployer)).Status, Is.EqualTo(status));

    /// <summary>404 means that the handler ran: there is no such service.</summary>
    [TestCase("blue", 404)]
    [TestCase("green", 403)]
    public async Task A_terminal_takes_the_token_from_its_subprotocol(string space, int status)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"/ns/{space}/api/swarmnet/v1/tasks/web/exec");
        request.Headers.Add("Sec-WebSocket-Protocol", $"swarmnet.task.v1, bearer.{_deployer}");
        using var response = await _client.SendAsync(request);
        Assert.That((int)response.StatusCode, Is.EqualTo(status));
    }

    [TestCase("DELETE", "/credentials/all", null, 401)]
    [TestCase("DELETE", "", null, 401)]
    [TestCase("POST", "/update", """{"RemoveRoles":["deployer:blue"]}""", 403)]
    public async Task Losing_access_ends_the_watch_stream(string method, string path, string? body, int status)
    {
        const string Watch = "/ns/blue/api/swarmnet/v1/watch";
        using var limit = new CancellationTokenSource(ApiHost.Patience);
        using var stream = await OpenAsync(Watch, _deployer);
        Assert.That(stream.StatusCode, Is.EqualTo(HttpStatusCode.OK));
        Assert.That((await _host.SendAsync(method, $"/swarmnet/v1/users/dev{path}", body)).Status, Is.LessThan(300));
        await Assert.ThatAsync(() => stream.Content.CopyToAsync(Stream.Null, limit.Token), Throws.InstanceOf<HttpRequestException>());
        Assert.That((await SendAsync(Watch, _deployer)).Status, Is.EqualTo(status));
    }

    [Test]
    public async Task A_command_cannot_run_a_template_inside_the_daemon()
    {
        Assert.That((await RunAsync("/run", "whoami --format json")).Code, Is.Zero);
        Assert.That((await RunAsync("/run", "whoami --format {{.Name}}")).Error, Does.Contain("templates are not available"));
    }

    private static string[] Texts(JsonNode? list) => [.. list!.AsArray().Select(text => (string)text!)];

    private async Task<(int Code, string Error)> RunAsync(string path, string line)
    {
        var response = await SendAsync(path, _deployer, JsonSerializer.Serialize(new { Arguments = line.Split(' ') }));
        JsonNode[] parts =
            [.. TestUsers.Expect(200, response).Body.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(part => JsonNode.Parse(part)!)];
        return ((int)parts[^1]["ExitCode"]!, string.Concat(parts.Select(part => (string?)part["Error"])));
    }

    private async Task<Answer> SendAsync(string path, string? token, string? body = null, string? cookie = null)
    {
        using var response = await OpenAsync(path, token, body, cookie);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), null);
    }

    private async Task<HttpResponseMessage> OpenAsync(string path, string? token, string? body = null, string? cookie = null)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, path);
        if (token is not null)
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        if (cookie is not null)
            request.Headers.Add("Cookie", cookie);
        if (body is not null)
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        return await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
