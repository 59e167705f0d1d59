using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Probes;

/// <summary>The test process stands in for the probed task.</summary>
[TestFixture]
internal sealed class ProbeRunnerTests
{
    [TestCase("200 OK", "")]
    [TestCase("302 Found", "")]
    [TestCase("503 Not Yet", "GET http://localhost:PORT: 503 Not Yet")]
    public async Task The_http_status_decides_the_probe_result(string status, string expected)
    {
        using var listener = Listen(out var port);
        var responding = RespondAsync(listener, status);
        Assert.That(await AskAsync(ProbeKind.Http, $"http://localhost:{port}/healthz"),
            Is.EqualTo(expected.Replace("PORT", $"{port}", StringComparison.Ordinal)));
        var request = await responding;
        Assert.That(request, Does.StartWith("GET /healthz HTTP/1.1").And.Contain($"Host: localhost:{port}"));
    }

    [Test]
    public async Task A_failure_omits_the_query_that_was_sent()
    {
        using var listener = Listen(out var port);
        var responding = RespondAsync(listener, "403 Forbidden");
        Assert.That(await AskAsync(ProbeKind.Http, $"http://localhost:{port}/healthz?token=hunter2"),
            Is.EqualTo($"GET http://localhost:{port}: 403 Forbidden"));
        Assert.That(await responding, Does.StartWith("GET /healthz?token=hunter2 "));
    }

    [Test]
    public async Task An_unresponsive_listener_passes_the_tcp_probe_and_fails_the_http_probe()
    {
        using var listener = Listen(out var port);
        Assert.That(await AskAsync(ProbeKind.Tcp, $"{port}"), Is.Empty);
        Assert.That(await AskAsync(ProbeKind.Http, $"http://localhost:{port}/", patience: 300),
            Is.EqualTo($"GET http://localhost:{port}: no response within 300ms"));
    }

    [TestCase(ProbeKind.Http, "http://localhost:PORT/", "GET http://localhost:PORT: Connection refused")]
    [TestCase(ProbeKind.Tcp, "PORT", "port PORT: Connection refused")]
    public async Task A_probe_of_a_closed_port_fails(ProbeKind way, string target, string expected)
    {
        using var closed = new ClosedPort();
        var port = closed.Port;
        Assert.That(await AskAsync(way, target.Replace("PORT", $"{port}", StringComparison.Ordinal)),
            Is.EqualTo(expected.Replace("PORT", $"{port}", StringComparison.Ordinal)));
    }

    [Test]
    public async Task Control_characters_in_probe_output_are_replaced()
    {
        var runtime = new FakeRuntime(TimeProvider.System) { Answer = _ => new ExecResult(1, "\u001b[2Jgone") };
        Assert.That(await AskAsync(ProbeKind.Command, "check", runtime: runtime),
            Is.EqualTo("the probe command exited with code 1:  [2Jgone"));
    }

    private static async Task<string> AskAsync(
        ProbeKind way, string target, int patience = 20_000, FakeRuntime? runtime = null)
    {
        var answer = await new ProbeRunner(runtime ?? new FakeRuntime(TimeProvider.System), TimeProvider.System).ProbeAsync(
            new TaskProbe(way, target, new HealthCheck { Timeout = TimeSpan.FromMilliseconds(patience) }),
            new ContainerObservation("c1", Assignments.Id(1), ContainerState.Running) { Pid = Environment.ProcessId },
            IPAddress.Loopback, CancellationToken.None);
        Assert.That(answer.IsSuccess, Is.EqualTo(answer.Reason.Length == 0));
        return answer.Reason;
    }

    private static TcpListener Listen(out int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        port = ((IPEndPoint)listener.LocalEndpoint).Port;
        return listener;
    }

    private static async Task<string> RespondAsync(TcpListener listener, string status)
    {
        using var client = await listener.AcceptTcpClientAsync();
        var buffer = new byte[4096];
        var count = await client.GetStream().ReadAsync(buffer);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n"));
        return Encoding.ASCII.GetString(buffer, 0, count);
    }
}
