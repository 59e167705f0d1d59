using System.IO.Compression;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Http;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

/// <summary>Compression, request headers, pages and TLS to tasks.</summary>
internal sealed class RouteContentTests
{
    private ProxyRig _rig = null!;

    [SetUp]
    public async Task UpAsync() => _rig = await StartAsync();

    [TearDown]
    public async Task DownAsync() => await _rig.DisposeAsync();

    [TestCase("Content-Type", "text/html; charset=utf-8", 5000, true)]
    [TestCase("Content-Type", "text/html", 100, false)]
    [TestCase("Content-Type", "application/x-javascript", 5000, true)]
    [TestCase("Content-Type", "image/png", 5000, false)]
    [TestCase("Content-Type", "text/event-stream", 5000, false)]
    [TestCase("Content-Encoding", "zstd", 5000, false)]
    [TestCase("Content-Range", "bytes 0-4999/9000", 5000, false)]
    [TestCase("Cache-Control", "public, no-transform", 5000, false)]
    public async Task Only_whole_text_is_compressed(string header, string value, int length, bool isCompressed)
    {
        var text = new string('a', length);
        await ServeAsync(http =>
        {
            (http.Response.ContentType, http.Response.ContentLength, http.Response.Headers.ETag) = ("text/css", length, "\"1\"");
            http.Response.Headers[header] = value;
            return http.Response.WriteAsync(text);
        }, "compress=true");
        using var response = await _rig.ResponseAsync(headers: "Accept-Encoding: gzip");
        using var body = await DecodeAsync(response, isCompressed ? "gzip" : "");
        Assert.That((await body.ReadToEndAsync(), response.Headers.ETag!.IsWeak), Is.EqualTo((text, isCompressed)));
        Assert.That(await _rig.SendAsync(), Is.EqualTo($"200 {text}"));
        Assert.That(await _rig.RawAsync($"GET / HTTP/1.0\r\nHost: {Host}\r\nAccept-Encoding: gzip\r\n\r\n"), Does.EndWith(text));
    }

    [Test]
    public async Task Compression_delays_no_part_of_a_stream([Values("gzip", "br")] string coding)
    {
        using var next = new SemaphoreSlim(0);
        await ServeAsync(async http =>
        {
            http.Response.ContentType = "application/json";
            await http.Response.Body.FlushAsync();
            while (await next.WaitAsync(Eventually.Patience, http.RequestAborted))
                await http.Response.WriteAsync("{}\n");
        }, "compress=true");
        _rig.Client.DefaultRequestHeaders.Add("Accept-Encoding", coding);
        using var response = await _rig.Client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead);
        using var body = await DecodeAsync(response, coding);
        for (var part = 0; part < 3; part++)
        {
            next.Release();
            Assert.That(await body.ReadLineAsync().WaitAsync(Eventually.Patience / 2), Is.EqualTo("{}"));
        }
    }

    [Test]
    public async Task Request_headers_replace_those_of_the_client_and_the_gateway()
    {
        var task = await ServeAsync(
            null, "request-header=X-Tier: all\nX-Debug:\nX-Forwarded-Proto: https\nHost: inner", "option=/api request-header=X-Tier: api");
        await _rig.SendAsync("/api", headers: ["X-Tier: own", "X_Tier: own", "X-Debug: own"]);
        Assert.That((task.Headers["X-Tier"], task.Headers["X-Forwarded-Proto"], task.Headers["Host"]), Is.EqualTo(("api", "https", "inner")));
        Assert.That(task.Headers.Values, Has.None.Contains("own"));
    }

    [Test]
    public async Task Pages_replace_the_errors_of_the_gateway_and_for_browsers_those_of_tasks()
    {
        var task = await ServeAsync(TestTask.Fail, "error-page=sorry,500=oops", "option=/cart maintenance-page=later");
        Assert.That(await _rig.SendAsync("/cart"), Is.EqualTo("503 <p>later"));
        Assert.That(task.Requests, Is.Empty);
        Assert.That(await _rig.SendAsync(), Is.EqualTo("500 broken"));
        Assert.That(await _rig.SendAsync(headers: "Accept: text/html"), Is.EqualTo("500 <p>oops"));
        Assert.That(await _rig.SendAsync(method: "HEAD", headers: "Accept: text/html"), Is.EqualTo("500"));

        Apply([], "error-page=sorry", "compress=true");
        Assert.That(await _rig.RawGetAsync("/"), Does.StartWith("HTTP/1.1 503").And.Contain("text/html").And.EndWith("<p>sorry"));
    }

    [Test]
    public async Task A_page_does_not_inherit_the_content_security_policy_of_the_task()
    {
        await ServeAsync(http =>
        {
            http.Response.Headers.ContentSecurityPolicy = "default-src 'none'";
            return TestTask.Fail(http);
        }, "error-page=500=oops");
        Assert.That(await _rig.RawGetAsync("/", "Accept: text/html\r\n"), Does.EndWith("<p>oops").And.Not.Contain("default-src"));
    }

    [Test]
    public async Task A_task_with_a_self_signed_certificate_is_reached_with_TLS()
    {
        using var listener = _rig.ServeRaw();
        Apply([TaskAt("shop", ((IPEndPoint)listener.LocalEndpoint).Port)], "backend-tls=true");
        var (pem, response) = (Certificate("other.test"), _rig.SendAsync());
        using var certificate = X509Certificate2.CreateFromPem(pem.Chain, pem.PrivateKey);
        using var connection = await listener.AcceptTcpClientAsync().WaitAsync(Eventually.Patience);
        await using var tls = new SslStream(connection.GetStream());
        await tls.AuthenticateAsServerAsync(certificate);
        using var request = new StreamReader(tls);
        Assert.That((await request.ReadLineAsync(), tls.TargetHostName), Is.EqualTo(("GET / HTTP/1.1", Host)));
        await tls.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"u8.ToArray());
        Assert.That(await response, Is.EqualTo("200 ok"));
    }

    [TestCase("true", "HTTP/1.1 400 Bad Request\r\n\r\n", "remove --domain-backend-tls")]
    [TestCase("false", "\u0015\u0003\u0001\0\u0002\u0002F", "add --domain-backend-tls")]
    public async Task A_mismatch_of_TLS_names_the_option(string usesTls, string fromTask, string advice)
    {
        using var listener = _rig.ServeRaw();
        Apply([TaskAt("shop", ((IPEndPoint)listener.LocalEndpoint).Port)], $"backend-tls={usesTls}");
        var response = _rig.SendAsync();
        using var connection = await listener.AcceptSocketAsync().WaitAsync(Eventually.Patience);
        await connection.ReceiveAsync(new byte[8192]);
        await connection.SendAsync(Encoding.ASCII.GetBytes(fromTask));
        connection.Shutdown(SocketShutdown.Send);
        Assert.That(await response, Does.StartWith("502").And.Contain(advice));
    }

    private static async Task<StreamReader> DecodeAsync(HttpResponseMessage response, string coding)
    {
        var body = await response.Content.ReadAsStreamAsync();
        return new StreamReader(coding switch
        {
            "gzip" => new GZipStream(body, CompressionMode.Decompress),
            "br" => new BrotliStream(body, CompressionMode.Decompress),
            _ => body,
        });
    }

    private async Task<TestTask> ServeAsync(RequestDelegate? respond, params string[] options)
    {
        var task = await _rig.TaskAsync("shop", respond);
        Apply([task.Spec], options);
        return task;
    }

    private void Apply(ProxyTask[] tasks, params string[] options) =>
        _rig.Apply(new LabelledSites().AddPage("sorry").AddPage("oops").AddPage("later").Add("shop", Host, tasks, options).Config);
}
