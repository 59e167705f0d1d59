using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Orchestrator.Client.CommandLine;
using Orchestrator.Core.Security;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Contexts;
using Orchestrator.Tests.Support.Harness;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Contexts;

/// <summary>The client against scripted managers. Whichever manager gets a request first is the one that fails.</summary>
internal sealed class FailoverTests
{
    private const string Features = "/swarmnet/v1/features";

    private static readonly AccessSettings Authority = ApiAuthority.Create(TimeProvider.System.GetUtcNow());

    [Test]
    public async Task Dead_silent_demoted_and_isolated_managers_are_skipped()
    {
        using var dead = new ClosedPort();
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var demoted = await LoopbackServer.StartAsync(Authority, http => FailAsync(http, "not_manager"));
        await using var isolated = await LoopbackServer.StartAsync(Authority, http => FailAsync(http, "no_leader"));
        await using var healthy = await LoopbackServer.StartAsync(Authority, SucceedAsync);
        using var home = HomeFor(dead.Address, $"{silent.LocalEndpoint}", demoted.Authority, isolated.Authority, healthy.Authority);
        await home.SucceedAsync("role", "rm", "r");
        Assert.That(healthy.Requests.Last(), Is.EqualTo("DELETE /swarmnet/v1/roles/r Bearer t"));
        Assert.That(demoted.Requests.Concat(isolated.Requests), Is.All.StartWith("GET /_ping"));
    }

    [TestCase("ls", "crash", 2, ExitCode.Ok)]
    [TestCase("ls", "crash-in-body", 2, ExitCode.Ok)]
    [TestCase("ls", "freeze", 2, ExitCode.Ok)]
    [TestCase("ls", "no_leader", 2, ExitCode.Ok)]
    [TestCase("rm r", "not_manager", 2, ExitCode.Ok)]
    [TestCase("rm r", "crash", 1, ExitCode.Unreachable)]
    [TestCase("create r", "crash", 1, ExitCode.Unreachable)]
    [TestCase("create r", "no_leader", 1, ExitCode.Unreachable)]
    [Category("Slow")]
    public async Task Only_a_request_without_effect_is_repeated(string command, string fault, int attempts, int exitCode)
    {
        var failedPort = 0;
        await using var one = await LoopbackServer.StartAsync(Authority, RespondAsync);
        await using var other = await LoopbackServer.StartAsync(Authority, RespondAsync);
        using var home = HomeFor(one.Authority, other.Authority);
        var outcome = await home.RunAsync(["role", .. command.Split(' ')]);
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode), outcome.Error);
        Assert.That(one.Requests.Concat(other.Requests).Count(request => request.Contains("/roles")), Is.EqualTo(attempts));
        Assert.That(outcome.Error, exitCode == ExitCode.Ok ? Is.Empty : Does.Match("may (still be|or may not have been) applied"));

        Task RespondAsync(HttpContext http)
        {
            if (http.Request.Path != "/_ping" && http.Request.Path != Features)
                Interlocked.CompareExchange(ref failedPort, http.Connection.LocalPort, 0);
            return failedPort == http.Connection.LocalPort ? FailAsync(http, fault) : SucceedAsync(http);
        }
    }

    [Test]
    [Category("Slow")]
    public async Task A_slow_manager_is_awaited([Values] bool hasDeadPeer)
    {
        using var dead = new ClosedPort();
        await using var manager = await LoopbackServer.StartAsync(Authority, SucceedAsync);
        await using var slow = new SlowRelay(manager.Authority);
        using var home = hasDeadPeer ? HomeFor(dead.Address, slow.Address) : HomeFor(slow.Address);
        await home.SucceedAsync("role", "rm", "r");
        Assert.That(manager.Requests.Last(), Does.StartWith("DELETE "));
    }

    [Test]
    public async Task A_wait_survives_the_restart_of_the_only_manager()
    {
        var faults = new Queue<string>(["crash-in-body", "crash", "not_manager", "no_leader"]);
        await using var manager = await LoopbackServer.StartAsync(Authority, http =>
        {
            if (http.Request.Path == Features)
                return SucceedAsync(http);
            if (http.Request.Method == "POST")
                return http.Response.WriteAsync("""{"ID":"m"}""");
            return faults.TryDequeue(out var fault)
                ? FailAsync(http, fault)
                : http.Response.WriteAsync("""{"Phase":"completed","EndedAt":"2026-11-20T18:00:00Z"}""");
        });
        using var home = HomeFor(manager.Authority);
        var outcome = await CliRun.RunAsync(context => home.Apply(context) with { Clock = new SkippingClock() }, ["volume", "move", "data", "n1"]);
        Assert.That((outcome.ExitCode, faults.Count), Is.EqualTo((0, 0)), outcome.Error);
    }

    [Test]
    public async Task Events_continue_on_another_manager_after_the_last_cursor()
    {
        var printed = new TaskCompletionSource();
        var failedPort = 0;
        await using var one = await LoopbackServer.StartAsync(Authority, RespondAsync);
        await using var other = await LoopbackServer.StartAsync(Authority, RespondAsync);
        using var home = HomeFor(one.Authority, other.Authority);
        using var output = new FlushSignal(printed);
        var outcome = await CliRun.RunAsync(context => home.Apply(context) with { Out = output }, ["events", "--until", "1", "--format", "{{.Action}}"]);
        Assert.That((outcome.ExitCode, output.ToString()), Is.EqualTo((0, "first\nafter-7-0\n")), outcome.Error);

        async Task RespondAsync(HttpContext http)
        {
            if (failedPort == http.Connection.LocalPort)
                http.Abort();
            else if (http.Request.Path == "/events" && Interlocked.CompareExchange(ref failedPort, http.Connection.LocalPort, 0) == 0)
            {
                await http.Response.WriteAsync(System.Text.Json.JsonSerializer.Serialize(
                    new Contracts.EventDto { Action = "first", Place = "7-0" }, Contracts.WireJson.Default.EventDto) + "\n");
                await printed.Task;
                http.Abort();
            }
            else
                await http.Response.WriteAsync($$"""{"Action":"after-{{http.Request.Query["after"]}}"}""" + "\n");
        }
    }

    [Test]
    public async Task The_token_file_is_read_for_each_request()
    {
        await using var manager = await LoopbackServer.StartAsync(Authority, SucceedAsync);
        using var home = HomeFor(manager.Authority);
        home.Variables.Remove("SWARMNET_TOKEN");
        home.Variables["SWARMNET_TOKEN_FILE"] = home.Write("token", "\uFEFFold\r\n");
        manager.Respond = http =>
        {
            home.Write("token", "new");
            return SucceedAsync(http);
        };
        await home.SucceedAsync("role", "rm", "a", "b");
        Assert.That(string.Join(' ', manager.Requests.Select(request => request.Split(' ')[^1])), Is.EqualTo("old new new"));
    }

    [Test]
    public async Task A_manager_with_another_CA_gets_no_credential_until_the_context_is_updated()
    {
        var rotated = ApiAuthority.Create(TimeProvider.System.GetUtcNow());
        await using var manager = await LoopbackServer.StartAsync(rotated, SucceedAsync);
        using var home = new UserHome { Input = "t" };
        await home.SucceedAsync(
            "context", "create", "a", "--host", $"tcp://{manager.Authority}", "--ca-cert", home.Write("ca", Authority.CaCertificate), "--token-file", "-");
        Assert.That((await home.RunAsync("--context", "a", "role", "rm", "r")).Error,
            Does.Contain("unknown CA").And.Contain("swarmnet context update a --ca-cert FILE"));
        Assert.That(manager.Requests, Is.Empty);
        await home.SucceedAsync("context", "update", "a", "--ca-cert", home.Write("ca", rotated.CaCertificate));
        await home.SucceedAsync("--context", "a", "role", "rm", "r");
    }

    [Test]
    public async Task An_expired_client_certificate_is_named()
    {
        var past = TimeProvider.System.GetUtcNow().AddDays(-2);
        using var certificate = ApiAuthority.IssueClient(Authority, "dev", past, past.AddDays(1));
        using var key = certificate.GetECDsaPrivateKey()!;
        using var port = new ClosedPort();
        using var home = new UserHome();
        await home.SucceedAsync(
            "context", "create", "a", "--host", $"tcp://{port.Address}", "--ca-cert", home.Write("ca", Authority.CaCertificate),
            "--cert", home.Write("cert", certificate.ExportCertificatePem()), "--key", home.Write("key", key.ExportPkcs8PrivateKeyPem()));
        Assert.That((await home.RunAsync("--context", "a", "role", "ls")).Error, Does.Contain("certificate of context a expired at"));
    }

    [TestCase(401, "Set SWARMNET_TOKEN")]
    [TestCase(403, "swarmnet whoami")]
    [TestCase(429, "Set SWARMNET_TOKEN")]
    public async Task A_refusal_comes_with_a_hint(int status, string hint)
    {
        await using var manager = await LoopbackServer.StartAsync(Authority, http =>
        {
            http.Response.StatusCode = status;
            return http.Response.WriteAsync("""{"message":"refused"}""");
        });
        using var dead = new ClosedPort();
        using var home = HomeFor(dead.Address, manager.Authority);
        Assert.That((await home.RunAsync("role", "ls")).Error, Does.StartWith("Error: refused").And.Contain(hint));
    }

    private static UserHome HomeFor(params string[] hosts)
    {
        var home = new UserHome();
        home.Variables["SWARMNET_HOST"] = string.Join(',', hosts.Select(host => $"tcp://{host}"));
        home.Variables["SWARMNET_CA_CERT"] = home.Write("ca.pem", Authority.CaCertificate);
        home.Variables["SWARMNET_TOKEN"] = "t";
        return home;
    }

    private static Task SucceedAsync(HttpContext http) =>
        http.Response.WriteAsync(http.Request.Path == Features ? """{"ClusterFormat":20}""" : "[]");

    private static async Task FailAsync(HttpContext http, string fault)
    {
        switch (fault)
        {
            case "crash":
                http.Abort();
                break;
            case "crash-in-body":
                http.Response.ContentLength = 100;
                await http.Response.WriteAsync("[");
                break;
            case "freeze":
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, http.RequestAborted);
                break;
            default:
                http.Response.StatusCode = fault == "no_leader" ? 500 : 503;
                await http.Response.WriteAsync($$"""{"message":"{{fault}}","code":"{{fault}}"}""");
                break;
        }
    }

    private sealed class FlushSignal(TaskCompletionSource flushed) : StringWriter(System.Globalization.CultureInfo.InvariantCulture)
    {
        public override Task FlushAsync(CancellationToken cancellationToken)
        {
            flushed.TrySetResult();
            return Task.CompletedTask;
        }
    }
}
