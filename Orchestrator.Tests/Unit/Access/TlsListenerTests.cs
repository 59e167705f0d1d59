using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Listeners;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Tests.Support.Security;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

public sealed class TlsListenerTests
{
    private ApiHost _host = null!;
    private DirectoryInfo _directory = null!;
    private WebCertificate _fallback = null!;
    private TlsApiServer _server = null!;

    private int Port => _host.Context.TlsPort!.Value;

    private string Ca => _host.State.Access!.CaCertificate;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _directory = Directory.CreateTempSubdirectory("swarmnet-tls-");
        _fallback = WebCertificate.SelfSigned(Path.Combine(_directory.FullName, "web.pem"), "manager1", TimeProvider.System, NullLogger.Instance);
        var options = new DaemonOptions { TlsHosts = [new IPEndPoint(IPAddress.Loopback, 0)] };
        _server = await TlsApiServer.StartAsync(new HostContext(options, TimeProvider.System, NullLoggerFactory.Instance), _host.Context, _fallback);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _server.DisposeAsync();
        await _host.DisposeAsync();
        _fallback.Dispose();
        _directory.Delete(recursive: true);
    }

    [TestCase("certificate"), TestCase("token")]
    public async Task A_credential_works_until_it_is_revoked_and_its_stream_ends(string kind)
    {
        var issued = await CreateAsync("dev", kind);
        using var client = TlsClient.For(Port, issued);
        Assert.That((string?)Expect(200, await client.CallAsync("GET", "/swarmnet/v1/whoami")).Json["Name"], Is.EqualTo("dev"));
        using var events = await client.GetAsync("/events", HttpCompletionOption.ResponseHeadersRead);
        Expect(200, await client.CallAsync("GET", "/services")); // leaves an idle connection

        Expect(204, await _host.SendAsync("DELETE", $"/swarmnet/v1/users/dev/credentials/{issued["ID"]}"));

        Assert.That(Expect(401, await client.CallAsync("GET", "/services")).Message, Does.Contain("revoked"));
        await Assert.ThatAsync(() => events.Content.ReadAsStringAsync().WaitAsync(ApiHost.Patience), Throws.InstanceOf<HttpRequestException>());
    }

    [Test]
    [Category("Slow")]
    public async Task Losing_a_permission_ends_a_stream_and_gaining_one_does_not()
    {
        await _host.CreateRoleAsync("watcher", "read:event,node");
        using var client = TlsClient.For(Port, await CreateAsync("dev", "token", "watcher"));
        using var events = await client.GetAsync("/events", HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await events.Content.ReadAsStreamAsync());
        Expect(200, await _host.PostAsync("/swarmnet/v1/roles/watcher/update", """{"Allow":["read:task"]}"""));
        var confirmed = new TaskCompletionSource(); // the monitor has run several times by then
        _host.Proposer.Barrier = _ => Task.FromResult(confirmed.TrySetResult());
        await confirmed.Task.WaitAsync(ApiHost.Patience);
        await _host.CreateServiceAsync("web");
        Assert.That(await lines.ReadLineAsync(), Does.Contain("web"));

        Expect(200, await _host.PostAsync("/swarmnet/v1/roles/watcher/update", """{"Remove":["read:event"]}"""));

        await Assert.ThatAsync(() => lines.ReadToEndAsync().WaitAsync(ApiHost.Patience), Throws.InstanceOf<IOException>());
    }

    [Test]
    public async Task A_manager_that_lags_or_is_cut_off_does_not_accept_a_revoked_credential()
    {
        using var client = TlsClient.For(Port, await CreateAsync("dev", "token", "admin"));
        _host.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.NoLeader, "cut off");
        foreach (var path in new[] { "/services?consistency=stale", "/containers/json", "/info" })
            Assert.That((string?)(await client.CallAsync("GET", path)).Json["code"], Is.EqualTo("no_leader"), path);

        _host.Proposer.Barrier = _ => _host.ApplyAsync(Change.Delete(_host.State.Named(StoredKinds.Users, "dev")!));
        Expect(401, await client.CallAsync("GET", "/services?consistency=stale"));
    }

    [Test]
    public async Task Only_the_issued_certificate_identifies_a_user_and_it_does_not_identify_a_node()
    {
        var issued = await CreateAsync("dev", "certificate");
        using var own = X509Certificate2.CreateFromPem((string)issued["Certificate"]!);
        Assert.That(PeerIdentity.Of(own), Is.Null);

        using var pki = new TestPki();
        using var node = pki.Manager();
        var now = TimeProvider.System.GetUtcNow();
        using var sameNameAndCa = ApiAuthority.IssueClient(_host.State.Access!, "dev", now, now.AddDays(1));
        foreach (var other in new[] { node.Certificate, sameNameAndCa, null })
        {
            using var client = TlsClient.For(Port, Ca, other);
            Expect(401, await client.CallAsync("GET", "/services"));
        }
    }

    [Test]
    [Category("Slow")]
    public async Task A_browser_cannot_use_an_installed_certificate_and_the_local_token_header_is_ignored()
    {
        using var browser = TlsClient.For(Port, await CreateAsync("dev", "certificate"));
        browser.DefaultRequestHeaders.Add("Origin", "https://other.example");
        browser.DefaultRequestHeaders.Add(ApiAuthenticator.TokenHeader, (await _host.CreateUserAsync("root", "admin")).Token);
        Expect(401, await browser.CallAsync("GET", "/services"));
    }

    [Test]
    [Category("Slow")]
    public async Task Failed_logins_are_rate_limited_without_locking_out_valid_credentials()
    {
        using var valid = TlsClient.For(Port, await CreateAsync("dev", "token"));
        using var wrong = TlsClient.For(Port, Ca);
        wrong.DefaultRequestHeaders.Authorization = new("Bearer", "swarmnet_wrong");
        var failures = 0;
        await Eventually.Get("429", () => wrong.CallAsync("GET", "/services"), answer => ++failures > 0 && answer.Status == 429);
        Assert.That(failures, Is.GreaterThan(LoginLimiter.Burst));
        Expect(200, await valid.CallAsync("GET", "/services"));
    }

    [Test]
    [Category("Slow")]
    public async Task Slow_and_oversized_requests_are_cut_off_while_others_are_served()
    {
        var issued = await CreateAsync("dev", "token");
        using var other = TlsClient.For(Port, await CreateAsync("other", "token"));
        var head = $"POST /configs/create HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {issued["Token"]}\r\n";
        using var silent = new TcpClient();
        await silent.ConnectAsync(IPAddress.Loopback, Port);
        List<SslStream> slow = [await SendAsync(head)];
        for (var i = 0; i <= RequestBodyLimiter.Count; i++)
            slow.Add(await SendAsync($"{head}Content-Length: 4000000\r\n\r\n{new string(' ', RequestBody.SmallLimit + 1000)}"));

        var data = Convert.ToBase64String(new byte[400_000]);
        Expect(201, await other.CallAsync("POST", "/configs/create", $$"""{"Name":"large","Data":"{{data}}"}"""));
        Task<string>[] responses = [.. slow.Select(ReadAsync)];
        await using var oversized = await SendAsync($"{head}Content-Length: {RequestBody.Limit + 1}\r\n\r\n");
        Assert.That(await ReadAsync(oversized), Does.StartWith("HTTP/1.1 413"));
        await using var hugeHeader = await SendAsync($"{head}X: {new string('x', 40_000)}\r\n\r\n");
        Assert.That(await ReadAsync(hugeHeader), Does.StartWith("HTTP/1.1 431").Or.Empty);

        Assert.That(await responses[0], Does.StartWith("HTTP/1.1 408").Or.Empty, "headers that never end");
        Assert.That(await await Task.WhenAny(responses[1..]), Does.StartWith("HTTP/1.1 408").Or.Empty, "a body that stalls");
        Assert.That(await ReadAsync(silent.GetStream()), Is.Empty, "a handshake that never starts");
        slow.ForEach(stream => stream.Dispose());
    }

    [TestCase("/services"), TestCase("/v1.0/services"), TestCase("/ns/BAD/services")]
    public async Task A_connection_without_a_credential_is_closed_after_one_response(string path)
    {
        await CreateAsync("dev", "token");
        using var client = TlsClient.For(Port, Ca);
        using var response = await client.GetAsync(path);
        Assert.That(response.Headers.ConnectionClose, Is.True);
    }

    [Test]
    public async Task After_a_CA_rotation_a_client_needs_only_the_new_CA_certificate()
    {
        var issued = await CreateAsync("dev", "certificate");
        Expect(200, await _host.PostAsync("/swarmnet/v1/access/rotate-ca", ""));
        using var outdated = TlsClient.For(Port, issued);
        await Assert.ThatAsync(() => outdated.CallAsync("GET", "/services"), Throws.InstanceOf<HttpRequestException>());
        issued["CaCertificate"] = Ca;
        using var updated = TlsClient.For(Port, issued);
        Expect(200, await updated.CallAsync("GET", "/services"));
    }

    [Test]
    public async Task Configured_addresses_are_in_new_contexts_and_in_the_server_certificate()
    {
        Assert.That((await CreateAsync("first", "token"))["Hosts"]!.ToJsonString(), Is.EqualTo($"""["tcp://10.0.0.1:{Port}"]"""));
        Expect(200, await _host.PostAsync("/swarmnet/v1/access/update", """{"Addresses":["swarm.example.com","[2001:db8::1]:443"]}"""));
        Assert.That((await CreateAsync("second", "token"))["Hosts"]!.ToJsonString(),
            Is.EqualTo("""["tcp://swarm.example.com:2376","tcp://[2001:db8::1]:443"]"""));
        await using var stream = await SendAsync("");
        using var certificate = new X509Certificate2(stream.RemoteCertificate!);
        Assert.That(certificate.MatchesHostname("swarm.example.com") && certificate.MatchesHostname("2001:db8::1"));
    }

    private async Task<JsonNode> CreateAsync(string name, string kind, string role = "deployer") => Expect(201, await _host.PostAsync(
        "/swarmnet/v1/users", $$"""{"Name":"{{name}}","Roles":["{{role}}"],"Credential":{"Kind":"{{kind}}"} }""")).Json;

    private async Task<SslStream> SendAsync(string text)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, Port);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        await stream.AuthenticateAsClientAsync(TlsClient.Options(Ca));
        await stream.WriteAsync(Encoding.ASCII.GetBytes(text));
        return stream;
    }

    /// <returns>the beginning of the response; empty if the server closed the connection without one</returns>
    private static async Task<string> ReadAsync(Stream stream)
    {
        var buffer = new byte[100];
        try
        {
            return Encoding.ASCII.GetString(buffer, 0, await stream.ReadAsync(buffer).AsTask().WaitAsync(Eventually.Patience));
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return "";
        }
    }
}
