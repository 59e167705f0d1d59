using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Access;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Core.StoredData;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Listeners;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Tests.Support.CommandLine;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ClusterTlsListenerTests : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarmnet-tls-");
    private ApiHost _host = null!;
    private WebCertificate _fallback = null!;
    private Task _listening = null!;

    /// <summary>As <c>Warn: summary</c>; empty if there is no finding.</summary>
    private string Finding => string.Concat(TlsListenerDiagnosis
        .Of(_host.State, _host.Context.TlsPort, _host.Context.HasOwnTlsListener, _host.Context.TlsError)
        .Select(finding => $"{finding.Severity}: {finding.Summary}"));

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _fallback = WebCertificate.SelfSigned(
            Path.Combine(_directory.FullName, "web.pem"), "manager1", TimeProvider.System, NullLogger.Instance);
        var context = new HostContext(new DaemonOptions(), TimeProvider.System, NullLoggerFactory.Instance);
        _listening = new ClusterTlsListener(context, _host.Context, _fallback).RunAsync(_stop.Token);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _stop.CancelAndWaitAsync(_listening);
        await _host.DisposeAsync();
        _fallback.Dispose();
        _directory.Delete(recursive: true);
    }

    public void Dispose() => _stop.Dispose();

    [Test]
    public async Task The_listener_opens_moves_and_closes_with_the_setting()
    {
        var (first, second) = (await ListenAsync(), ReservedPort.Next());
        var issued = await CreateUserAsync();
        Assert.That(((string?)issued["Hosts"]![0])?.EndsWith($":{first}"), Is.True);
        Assert.That(Finding, Is.EqualTo($"Ok: the API is served over TLS on port {first}"));
        Assert.That(HostPermissions.ClusterPorts(_host.State), Does.Contain((uint)first));

        using var before = TlsClient.For(first, issued);
        Expect(200, await before.CallAsync("POST", "/swarmnet/v1/access/update", $$"""{"TlsPort":{{second}}}"""));
        using var after = TlsClient.For(second, issued);
        Expect(200, await after.CallAsync("GET", "/services"));
        await ReservedPort.UntilClosedAsync(first);

        Assert.That((await RunAsync("access update --address swarm.example.com")).ExitCode, Is.Zero);
        Assert.That((await RunAsync("access inspect -f {{.TlsPort}}")).Out, Is.EqualTo($"{second}\n"));
        Assert.That((await RunAsync("access update --tls-port off")).ExitCode, Is.Zero);
        await ReservedPort.UntilClosedAsync(second);
    }

    [Test]
    public async Task A_node_listens_only_while_it_is_a_manager()
    {
        var (port, manager) = (await ListenAsync(), _host.Context.Manager);
        _host.Context.Manager = null;
        await ReservedPort.UntilClosedAsync(port);
        _host.Context.Manager = manager;
        await Eventually.True("the listener", () => _host.Context.TlsPort == port);
    }

    [Test]
    public async Task A_port_that_is_in_use_is_refused()
    {
        var port = await ListenAsync();
        using var other = TcpListener.Create(ReservedPort.Next());
        other.Start();
        Assert.That((await RunAsync("service create -d --no-resolve-image --name web -p 8440-8449:80 app")).ExitCode, Is.Zero);
        foreach (var (taken, user) in new[]
            { (PortOf(other), "cannot listen"), (2377, "the cluster itself"), (443, "the gateway"), (8443, "service web") })
        {
            var outcome = await RunAsync($"access update --tls-port {taken}");
            Assert.That((outcome.ExitCode, outcome.Error.Contains(user)), Is.EqualTo((ExitCode.Conflict, true)), outcome.Error);
        }
        Assert.That((await RunAsync("access update --tls-port 65536")).ExitCode, Is.EqualTo(ExitCode.Usage));
        Expect(400, await _host.PostAsync("/swarmnet/v1/access/update", """{"TlsPort":-1}"""));
        Assert.That(_host.State.Access!.TlsPort, Is.EqualTo(port));
    }

    [Test]
    public async Task A_service_cannot_publish_the_port_for_TCP([Values("tcp", "udp")] string protocol)
    {
        var outcome = await RunAsync($"service create -d --no-resolve-image --name web -p {await ListenAsync()}:80/{protocol} app");
        Assert.That((outcome.ExitCode != 0, outcome.Error.Contains("in use by the API")), Is.EqualTo((protocol == "tcp", protocol == "tcp")), outcome.Error);
    }

    [Test]
    public async Task A_manager_that_cannot_listen_keeps_its_port_reports_it_and_retries()
    {
        var former = await ListenAsync();
        using var other = TcpListener.Create(ReservedPort.Next());
        other.Start();
        var port = PortOf(other);
        await ProposeAsync(Transaction.Of([Change.Update(_host.State.Access! with { TlsPort = port })]));
        await Eventually.True("the error", () => _host.Context.TlsError is not null);
        Assert.That(Finding, Does.StartWith($"Error: cannot serve the API over TLS on port {port}"));
        Assert.That(_host.Context.TlsPort, Is.EqualTo(former));
        other.Stop();
        await Eventually.True("the new listener", () => _host.Context.TlsPort == port);
    }

    [Test]
    public async Task The_doctor_warns_of_users_whom_a_new_manager_would_lock_out()
    {
        Assert.That(Finding, Is.Empty);
        Assert.That((string?)(await CreateUserAsync())["Warning"], Does.Contain("access update --tls-port 2376"));
        Assert.That(Finding, Is.EqualTo("Warn: this manager does not serve the API over TLS"));

        await _stop.CancelAndWaitAsync(_listening);
        (_host.Context.HasOwnTlsListener, _host.Context.TlsPort) = (true, 2376);
        Assert.That(Finding, Does.StartWith("Warn: the API's TLS listener is a setting of this daemon"));
        await ListenAsync();
        Assert.That(Finding, Does.StartWith("Warn: this manager serves the API over TLS on port 2376, instead of"));
        Assert.That((await RunAsync("access update --tls-port 2376")).ExitCode, Is.Zero);
        Assert.That(Finding, Does.StartWith("Ok"));
    }

    private static int PortOf(TcpListener listener) => ((System.Net.IPEndPoint)listener.LocalEndpoint).Port;

    private async Task ProposeAsync(Transaction transaction) =>
        await _host.Proposer.ProposeAsync(transaction, CancellationToken.None);

    private async Task<int> ListenAsync()
    {
        await ProposeAsync(new Transaction { Format = Formats.Current });
        var port = ReservedPort.Next();
        Assert.That(await RunAsync($"access update --tls-port {port}"), Is.EqualTo(new CliOutcome(0, "", "")));
        return port;
    }

    private async Task<JsonNode> CreateUserAsync() =>
        Expect(201, await _host.PostAsync("/swarmnet/v1/users", """{"Name":"dev","Roles":["admin"]}""")).Json;

    private Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), .. line.Split(' ')]);
}
