using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Access;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.WebUi;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Metrics;
using Orchestrator.Manager.Api.Webhooks;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>
/// Sends every kind of credential to every route of every listener, and compares the results with
/// <c>Testdata/permissions</c>. <c>REWRITE=1</c> regenerates the tables for review. No handler runs.
/// </summary>
public sealed class RoutePermissionTests
{
    private const int Authorized = 299;
    private const string ConnectStandIn = "X-CONNECT";
    private const string Undeclared = "/undeclared";

    private readonly HostContext _context = new(new DaemonOptions { SocketPath = "/none" }, TimeProvider.System, NullLoggerFactory.Instance);
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _host.Context.WebUi = new("http://localhost/", () => null);
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task Api_routes_match_their_table()
    {
        await using var app = Create(new ApiAuthenticator(_host.Context));
        ApiApplication.Map(app, _host.Context, TimeProvider.System);
        await CheckAsync("api", app, [new("local"), .. await TokensAsync(ApiAuthenticator.TokenHeader, "")]);
    }

    /// <summary>The requests select the namespace blue. A column with * has its role in the whole cluster.</summary>
    [Test]
    [Category("Slow")]
    public async Task Remote_routes_match_their_table()
    {
        await using var app = Create(new RemoteAuthenticator(_host.Context));
        ApiApplication.Map(app, _host.Context, TimeProvider.System);
        await _host.CreateNamespaceAsync("blue");
        await _host.CreateNamespaceAsync("green");
        await _host.CreateRoleAsync("all", [.. PermissionCatalog.All.Select(one => $"{one.ToString().Replace(' ', ':')}")]);
        List<Credential> credentials = [new("none")];
        foreach (var (name, role) in new[]
        {
            ("revoked", "admin"), ("green", "all:green"), ("viewer", "viewer:blue"), ("deployer", "deployer:blue"),
            ("operator", "operator:blue"), ("operator*", "operator:*"), ("admin*", "admin"), ("custom*", "all:*"),
        })
            credentials.Add(new(name, $"Bearer {(await _host.CreateUserAsync($"user{credentials.Count}", role)).Token}", "Authorization"));
        TestUsers.Expect(204, await _host.SendAsync("DELETE", "/swarmnet/v1/users/user1/credentials/all"));

        var table = await CheckAsync("remote", app, [.. credentials], "/ns/blue");

        // These hold whatever the reviewed table says.
        foreach (var (permission, results) in table.Where(row => row.Permission.Kind != "sign-in")) // open to anyone
        {
            Assert.That(results[..2], Is.All.EqualTo("401"), $"{permission} without a valid credential");
            Assert.That(results[2], Is.EqualTo(AccessRole.Authenticated.Allows(permission) ? "allow" : "403"), $"{permission} from another namespace");
            Assert.That(results[3..].SkipWhile(result => result == "403"), Is.All.EqualTo("allow"), $"{permission}: a role includes the lower ones");
            Assert.That(results[^1], Is.EqualTo("allow"), $"{permission} is missing from the catalog");
            if (permission.Verb != Verb.Read)
                Assert.That(results[3], Is.EqualTo("403"), $"{permission} for a viewer");
        }
    }

    [Test]
    [Category("Slow")]
    public async Task Web_UI_routes_match_their_table()
    {
        await using var app = WebUiServer.Create(_context, _host.Context, Listen);
        var tokens = await TokensAsync("Authorization", "Bearer ");
        var session = new DefaultHttpContext();
        StaticFileCookie.Set(session, _host.State.WebUiTokens.Values.Single(token => !token.IsReadOnly), "/");
        var cookie = session.Response.Headers.SetCookie.ToString().Split(';')[0];
        await CheckAsync("web-ui", app, [new("anonymous"), new("cookie", cookie, "Cookie"), .. tokens]);
    }

    [Test]
    public async Task Metrics_routes_match_their_table()
    {
        await using var app = Create(new MetricsAuthenticator());
        ApiApplication.MapMetrics(app, _host.Context);
        await CheckAsync("metrics", app, [new("anonymous")]);
    }

    [Test]
    public async Task Webhook_routes_match_their_table()
    {
        await using var app = Create(new WebhookAuthenticator(_host.Context));
        ApiApplication.MapWebhooks(app, _host.Context, NullLogger.Instance);
        await _host.CreateServiceAsync("web");
        var valid = await DeployWebhookWrites.CreateAsync(_host.Context.Manager!, "web", default);
        var revoked = await DeployWebhookWrites.CreateAsync(_host.Context.Manager!, "web", default);
        await DeployWebhookWrites.RemoveAsync(_host.Context.Manager!, revoked.Webhook.Id.Value, default);
        await CheckAsync("webhooks", app,
            [new("anonymous"), new("webhook", valid.Secret), new("revoked", revoked.Secret), new("ui-token", await TokenAsync("{}"))]);
    }

    /// <summary>This manager is a follower, so a join gets 503. <c>NodeEnrollmentTests</c> covers join tokens on a leader.</summary>
    [Test]
    public async Task Cluster_port_routes_match_their_table()
    {
        using var pki = new TestPki();
        using var worker = pki.Worker();
        using var manager = pki.Manager();
        await using var app = Create(new ClusterAuthenticator());
        app.Use(next => http => // stands in for the TLS handshake and HTTP/2
        {
            if (http.Request.Method == ConnectStandIn)
                http.Request.Method = HttpMethods.Connect;
            if (http.Request.Headers.TryGetValue("Node", out var role))
                http.Connection.ClientCertificate = (role == "worker" ? worker : manager).Certificate;
            return next(http);
        });
        ClusterCall.UsePipeline(app);
        RunningManager.MapRoutes(app, _host.Store, () => null, _context);
        await CheckAsync("cluster", app, [new("anonymous"), new("worker", "worker", "Node"), new("manager", "manager", "Node")]);
    }

    private static void Listen(KestrelServerOptions kestrel) => kestrel.Listen(IPAddress.Loopback, 0);

    private static WebApplication Create(IAuthenticator authenticator) => WebServer.Create(NullLoggerFactory.Instance, authenticator, Listen);

    private static async Task<List<(Permission Permission, string[] Results)>> CheckAsync(
        string listener, WebApplication app, Credential[] credentials, string prefix = "")
    {
        List<(Permission, string[])> table = [];
        app.MapGet(Undeclared, _ => Task.CompletedTask);
        app.Use(_ => http => Respond.EmptyAsync(http, http.GetEndpoint() is RouteEndpoint ? Authorized : 404));
        await app.StartAsync();
        using var client = new HttpClient(FromManyAddresses()) { BaseAddress = new Uri(app.Urls.Single()) };
        List<string> rows = [Row("METHOD", "ROUTE", "PERMISSION", credentials.Select(credential => credential.Name))];
        var routes = ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).Cast<RouteEndpoint>();
        foreach (var route in routes.OrderBy(route => route.RoutePattern.RawText, StringComparer.Ordinal))
            foreach (var method in route.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? ["ANY"])
            {
                var pattern = route.RoutePattern.RawText!;
                var permissions = route.Metadata.GetOrderedMetadata<Permission>();
                // The web UI's own pipeline has no stand-in for HTTP/2. WebUiServerTests sends a real request.
                var results = (listener, method) is ("web-ui", "CONNECT")
                    ? ["as for GET"]
                    : await Task.WhenAll(credentials.Select(credential => SendAsync(client, method, prefix + pattern, credential)));
                if (pattern == Undeclared)
                    Assert.That(results, Has.All.AnyOf("401", "403", "404"), "a route without a permission is denied");
                else
                {
                    Assert.That(permissions, Has.Exactly(1).Items, $"{method} {pattern} must declare one permission");
                    rows.Add(Row(method, pattern, permissions[0].ToString(), results));
                    table.Add((permissions[0], results));
                }
            }
        Stories.Check("permissions", listener, _ => string.Concat(rows));
        return table;
    }

    /// <summary>Each request comes from another loopback address, so that no failed login is rate limited.</summary>
    private static SocketsHttpHandler FromManyAddresses()
    {
        var count = 256;
        return new()
        {
            UseCookies = false,
            PooledConnectionLifetime = TimeSpan.Zero,
            ConnectCallback = async (request, ct) =>
            {
                var number = Interlocked.Increment(ref count);
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(new IPAddress([127, 0, (byte)(number >> 8), (byte)number]), 0));
                await socket.ConnectAsync(IPAddress.Loopback, request.DnsEndPoint.Port, ct);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
    }

    private static async Task<string> SendAsync(HttpClient client, string method, string pattern, Credential credential)
    {
        var path = Regex.Replace(pattern, "{.*?}", match => match.Value == "{secret}" ? credential.Value : "x");
        // HTTP/1.1 has no CONNECT with a path.
        using var request = new HttpRequestMessage(new HttpMethod(method == "CONNECT" ? ConnectStandIn : method), path);
        if (credential.Header is not null)
            request.Headers.Add(credential.Header, credential.Value);
        using var response = await client.SendAsync(request);
        return (int)response.StatusCode == Authorized ? "allow" : $"{(int)response.StatusCode}";
    }

    private static string Row(string method, string route, string permission, IEnumerable<string> results) =>
        $"{method,-6} {route,-42} {permission,-24} {string.Concat(results.Select(result => result.PadRight(10)))}".TrimEnd() + "\n";

    private async Task<Credential[]> TokensAsync(string header, string prefix)
    {
        var revoked = await TokenAsync("{}");
        await _host.SendAsync("DELETE", $"/swarmnet/v1/page/tokens/{revoked.Split('.')[0]}");
        return
        [
            new("ui-read", prefix + await TokenAsync("""{"LooksOnly":true}"""), header),
            new("ui-write", prefix + await TokenAsync("{}"), header),
            new("revoked", prefix + revoked, header),
        ];
    }

    private async Task<string> TokenAsync(string request) =>
        ((string)(await _host.PostAsync("/swarmnet/v1/page/tokens", request)).Json["Address"]!).Split("#token=")[1];

    /// <param name="Header">null when the value belongs in the path</param>
    private sealed record Credential(string Name, string Value = "x", string? Header = null);
}
