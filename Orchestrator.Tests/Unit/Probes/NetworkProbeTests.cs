using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Probes;

/// <summary>HTTP and gRPC probes of a server in this process.</summary>
internal sealed class NetworkProbeTests
{
    [TestCase("/to?/ok", true, "")]
    [TestCase("/to?/broken", true, "500 Internal Server Error")]
    [TestCase("/to?http://localhost:PORT/broken", true, "500 Internal Server Error")]
    [TestCase("/to?http://other.test:PORT/broken", true, "")]
    [TestCase("/loop", true, "stopped after 10 redirects")]
    [TestCase("/to?/broken", false, "")]
    public async Task Redirects_are_followed_on_request_and_only_within_the_task(string path, bool follows, string failure)
    {
        await using var server = await ServeAsync(http =>
        {
            if (http.Request.Path == "/to" || http.Request.Path == "/loop")
                http.Response.Redirect(http.Request.Path == "/to" ? http.Request.QueryString.Value![1..] : "/loop");
            else
                http.Response.StatusCode = http.Request.Path == "/ok" ? 200 : 500;
            return Task.CompletedTask;
        });
        var url = $"http://localhost:PORT{path}".Replace("PORT", $"{PortOf(server)}", StringComparison.Ordinal);
        Assert.That(await AskAsync(Probe(ProbeKind.Http, url) with { FollowsRedirects = follows }),
            Is.EqualTo(failure.Length == 0 ? "" : $"GET http://localhost:{PortOf(server)}: {failure}"));
    }

    [Test]
    public async Task Headers_reach_a_server_with_an_untrusted_certificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=other.test", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        var seen = "";
        await using var server = await ServeAsync(http =>
        {
            var headers = http.Request.Headers;
            seen = $"{headers.Host}|{headers.UserAgent}|{headers.Accept}|{headers.ContentType}|{headers["X-Time"]}";
            return Task.CompletedTask;
        }, listen => listen.UseHttps(certificate));
        var probe = Probe(ProbeKind.Http, $"https://localhost:{PortOf(server)}/") with
        {
            Headers = ["host: shop.test", "User-Agent: mine", "Accept:", "Content-Type: text/plain", "X-Time: 12:00"],
        };
        Assert.That((await AskAsync(probe), seen), Is.EqualTo(("", "shop.test|mine||text/plain|12:00")));
    }

    [Test]
    public async Task A_server_that_is_bound_to_another_address_fails_the_probe()
    {
        await using var server = await ServeAsync(_ => Task.CompletedTask);
        Assert.That(await AskAsync(Probe(ProbeKind.Tcp, $"{PortOf(server)}"), IPAddress.Parse("127.0.0.2")), Is.Not.Empty);
    }

    [TestCase("", "")]
    [TestCase("/shop.Orders", "status NOT_SERVING")]
    [TestCase("/other", "the server does not know this service")]
    public async Task A_grpc_probe_calls_the_standard_health_service(string service, string failure)
    {
        await using var server = await ServeAsync(async http =>
        {
            using var request = new MemoryStream();
            await http.Request.Body.CopyToAsync(request);
            var body = Encoding.Latin1.GetString(request.ToArray());
            http.Response.ContentType = "application/grpc";
            if (http.Request.Path != "/grpc.health.v1.Health/Check" || body is not ("\0\0\0\0\0" or "\0\0\0\0\r\n\vshop.Orders"))
            {
                http.Response.Headers["grpc-status"] = "5";
                return;
            }
            await http.Response.Body.WriteAsync(new byte[] { 0, 0, 0, 0, 2, 8, (byte)(body.Length == 5 ? 1 : 2) });
            http.Response.AppendTrailer("grpc-status", "0");
        }, listen => listen.Protocols = HttpProtocols.Http2);
        var target = $"{PortOf(server)}{service}";
        Assert.That(await AskAsync(Probe(ProbeKind.Grpc, target)), Is.EqualTo(failure.Length == 0 ? "" : $"gRPC {target}: {failure}"));
    }

    [Test]
    public async Task A_server_without_http2_fails_a_grpc_probe()
    {
        await using var server = await ServeAsync(_ => Task.CompletedTask, listen => listen.Protocols = HttpProtocols.Http1);
        Assert.That(await AskAsync(Probe(ProbeKind.Grpc, $"{PortOf(server)}")), Does.StartWith("gRPC "));
    }

    [TestCase("0000000006120261620801", null)]
    [TestCase("0000000000", "status UNKNOWN")]
    [TestCase("000000000108", "the response is malformed")]
    [TestCase("01000000020801", "the response is malformed")]
    [TestCase("0000000002127F", "the response is malformed")]
    public void A_health_response_is_decoded(string hex, string? problem) =>
        Assert.That(GrpcProbe.ProblemOf(Convert.FromHexString(hex)), Is.EqualTo(problem));

    [Test]
    public void No_health_response_makes_the_decoder_throw()
    {
        var random = new Random(1);
        for (var round = 0; round < 5000; round++)
        {
            var message = random.GetItems<byte>([0, 1, 2, 8, 9, 0x0d, 0x12, 0x80, 0xff], random.Next(16));
            Assert.That(GrpcProbe.ProblemOf([0, 0, 0, 0, (byte)message.Length, .. message]), Is.Null.Or.Not.Empty);
        }
    }

    private static TaskProbe Probe(ProbeKind way, string target) => new(way, target, new HealthCheck { Timeout = Eventually.Patience });

    private static int PortOf(WebApplication server) => new Uri(server.Urls.Single()).Port;

    private static async Task<string> AskAsync(TaskProbe probe, IPAddress? address = null)
    {
        var answer = await new ProbeRunner(new FakeRuntime(TimeProvider.System), TimeProvider.System).ProbeAsync(
            probe, new ContainerObservation("c1", Assignments.Id(1), ContainerState.Running) { Pid = Environment.ProcessId },
            address ?? IPAddress.Loopback, CancellationToken.None);
        Assert.That(answer.IsSuccess, Is.EqualTo(answer.Reason.Length == 0), answer.Reason);
        return answer.Reason;
    }

    private static async Task<WebApplication> ServeAsync(RequestDelegate handler, Action<ListenOptions>? configure = null)
    {
        var builder = TestServer.CreateBuilder();
        builder.WebHost.UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, configure ?? (_ => { })));
        var server = builder.Build();
        server.Run(handler);
        await server.StartAsync();
        return server;
    }
}
