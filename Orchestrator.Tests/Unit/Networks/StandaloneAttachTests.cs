using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.DockerPlugin;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Standalone;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>Standalone containers on attachable networks, with a real socket and a scripted manager.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class StandaloneAttachTests : IAsyncDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(30);

    private readonly FakeTimeProvider _clock = new();
    private readonly TemporaryDirectory _directory = new();
    private readonly TestPki _pki = new(TimeProvider.System.GetUtcNow().AddDays(-1));
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _requests = new();
    private readonly FakeNodeNetwork _network = new();
    private readonly KnownNetworks _known = new();
    private readonly List<Task> _loops = [];
    private FakeRuntime _runtime = null!;
    private NodeIdentity _managerIdentity = null!;
    private NodeIdentity _identity = null!;
    private ScriptedManager _manager = null!;
    private StandaloneAttacher _attacher = null!;
    private AgentContext _context = null!;

    private string SocketPath => Path.Combine(_directory.Path, "network", HelperOptions.AttachSocketFile);

    [SetUp]
    public async Task Begin()
    {
        var now = TimeProvider.System.GetUtcNow();
        _clock.Set(now - _clock.GetUtcNow());
        (_runtime, _managerIdentity, _identity) = (new FakeRuntime(_clock), _pki.Manager(now), _pki.Worker(now));
        _manager = await ScriptedManager.StartAsync(_managerIdentity);
        _manager.Other = AnswerAsync;
        var options = new AgentOptions { DataDirectory = _directory.Path, Hostname = "alpha", AttachSocket = SocketPath };
        _context = new AgentContext(options, _runtime, new LiveIdentity(_identity), _clock)
        {
            Loggers = NullLoggerFactory.Instance, Network = _network,
        };
        _attacher = new StandaloneAttacher(_context, new ManagerList([_manager.Address]), _known);
        var server = new AttachSocketServer(_context, _attacher, _known);
        _known.Changed = _ => server.OnNetworksChanged();
        _runtime.Networks["e1"] = new NetworkId("shop");
        _runtime.Networks["e2"] = new NetworkId("tasks-only");
        _runtime.Networks["e3"] = new NetworkId("gone");
        _loops.AddRange([_attacher.RunAsync(_stop.Token), server.RunAsync(_stop.Token)]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Assert.That(() => Task.WhenAll(_loops), Throws.InstanceOf<OperationCanceledException>());
        await _manager.DisposeAsync();
        _managerIdentity.Dispose();
        _identity.Dispose();
        _pki.Dispose();
        _stop.Dispose();
        _directory.Dispose();
    }

    [Test]
    public async Task A_container_gets_an_address_from_the_managers_and_releases_it()
    {
        SetNetworks();
        Assert.That(await SendAsync("""{"Join":"abc","Network":"e1"}"""), Is.EqualTo("""{"Attachment":"addr@10.0.1.9","Error":""}"""));
        Assert.That(_network.Prepared, Is.EqualTo(new[] { new TaskId("abc") }));

        Assert.That(await SendAsync("""{"Leave":"abc"}"""), Does.Contain("\"Error\":\"\""));
        Assert.That(_network.Released, Is.EqualTo(new[] { new TaskId("abc") }));
        Assert.That(_requests, Is.EqualTo(new[] { "attach abc to shop", "detach abc" }));
    }

    [TestCase("e2", AttachSocketResponse.NotAttachable)]
    [TestCase("e3", "does not belong to the cluster")]
    [TestCase("e9", "does not belong to the cluster")]
    public async Task A_rejected_join_reports_the_reason(string network, string reason)
    {
        SetNetworks();
        Assert.That(
            await _attacher.HandleAsync(new AttachSocketRequest(Join: "abc", Network: network), default),
            Has.Property(nameof(AttachSocketResponse.Error)).Contains(reason));
        Assert.That(_requests, Is.Empty);
    }

    [Test]
    public async Task No_detach_request_is_sent_for_a_task()
    {
        SetNetworks("guest");
        Assert.That(await _attacher.HandleAsync(new AttachSocketRequest(Leave: "task"), default), Is.EqualTo(new AttachSocketResponse()));
        await _attacher.HandleAsync(new AttachSocketRequest(Leave: "guest"), default);
        Assert.That(_requests, Is.EqualTo(new[] { "detach guest" }), "an earlier daemon let it in");
    }

    [Test]
    public async Task A_managers_rejection_or_invalid_response_is_reported()
    {
        SetNetworks();
        _manager.Other = async context =>
        {
            context.Response.StatusCode = StatusCodes.Status409Conflict;
            await context.Response.WriteAsync("network shop has no address left");
        };
        Assert.That(await SendAsync("""{"Join":"abc","Network":"e1"}"""), Does.Contain("network shop has no address left"));
        _manager.Other = static context => context.Response.WriteAsync("<html>");
        Assert.That(await SendAsync("""{"Join":"abc","Network":"e1"}"""), Does.Contain("did not respond as a manager"));
    }

    [Test]
    public async Task A_join_timeout_blames_the_managers_and_not_the_daemon()
    {
        SetNetworks();
        var isCalled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _runtime.Before = async (_, ct) =>
        {
            isCalled.SetResult();
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, ct);
        };
        var answer = SendAsync("""{"Join":"abc","Network":"e1"}""");
        await isCalled.Task;
        _clock.Advance(TimeSpan.FromSeconds(8));
        Assert.That(await answer, Does.Contain("no manager responded within 8 s"));
    }

    [Test]
    public async Task Malformed_requests_do_not_block_later_ones()
    {
        SetNetworks();
        for (var i = 0; i < 20; i++)
            Assert.That(await SendAsync("{nonsense"), Is.Empty);
        Assert.That(await SendAsync("""{"Join":"abc","Network":"e1"}"""), Does.Contain("addr@10.0.1.9"));
    }

    [Test]
    public async Task Addresses_of_vanished_containers_are_released_at_the_second_sweep()
    {
        SetNetworks("aaaaaaaaaaaa11", "bbbbbbbbbbbb22");
        _network.Endpoints = ["bbbbbbbbbbbb"];
        await _clock.UntilTimerAsync(Look);
        _clock.Advance(Look);
        await _clock.UntilTimerAsync(Look);
        Assert.That(_requests, Is.Empty, "it may be joining");

        _clock.Advance(Look);
        await _clock.UntilTimerAsync(Look);
        Assert.That(_requests, Is.EqualTo(new[] { "detach aaaaaaaaaaaa11" }));
    }

    [Test]
    public void There_is_no_socket_before_there_is_a_network_to_join()
    {
        _known.Apply(new NetworkUpdate { Complete = true, Networks = [Network("tasks-only")] });
        Assert.That(File.Exists(SocketPath), Is.False);
    }

    [Test]
    public async Task Names_are_reported_after_the_start_and_a_former_endpoint_is_released_at_once()
    {
        var container = new RoutedTask
        {
            Id = new TaskId("new"), Addresses = [new NetworkAddress { Network = new("shop"), Address = "10.0.1.9" }],
        };
        _known.Apply(new NetworkUpdate { Tasks = [container, container with { Id = new TaskId("old"), Name = "solo" }] });
        var engine = new FakeAttachments();
        _loops.Add(new StandaloneDnsNames(_context, _attacher, _known).RunAsync(engine, _stop.Token));
        await _clock.UntilTimerAsync(StandaloneDnsNames.RetryStep);
        Assert.That(_requests, Is.EqualTo(new[] { "detach old" }));

        engine.Names["new"] = ["solo", "alias"];
        _clock.Advance(StandaloneDnsNames.RetryStep);
        await Eventually.True("the names", () => _requests.Contains("attach new to shop solo,alias"));
    }

    [Test]
    public async Task An_interface_that_the_engine_has_lost_is_removed_and_one_that_it_is_creating_stays()
    {
        SetNetworks();
        _network.Endpoints = ["lost", "used", "late"];
        var engine = new FakeAttachments { Names = { ["used01"] = [] } };
        var repair = new AttachmentRepair(_context, _known);
        _loops.Add(repair.RunAsync(engine, _stop.Token));
        repair.OnNetworksChanged();
        await _clock.UntilTimerAsync(AttachmentRepair.Recheck);
        Assert.That(_network.Released, Is.Empty);

        engine.Names["late02"] = [];
        for (var elapsed = TimeSpan.Zero; elapsed < AttachmentRepair.Grace; elapsed += AttachmentRepair.Recheck)
        {
            Assert.That(_network.Released, Is.Empty);
            _clock.Advance(AttachmentRepair.Recheck);
            await _clock.UntilTimerAsync(AttachmentRepair.Recheck);
        }
        Assert.That(_network.Released.Distinct(), Is.EqualTo(new[] { new TaskId("lost") }));
    }

    [Test]
    public async Task Checks_become_rare_until_the_engine_restarts()
    {
        SetNetworks();
        var clock = new FakeTimeProvider(); // without the timers of the fixture's loops
        var repair = new AttachmentRepair(
            new AgentContext(_context.Options, _runtime, new LiveIdentity(_identity), clock)
            {
                Loggers = NullLoggerFactory.Instance, Network = _network,
            },
            _known);
        _loops.Add(repair.RunAsync(new FakeAttachments(), _stop.Token));
        repair.OnNetworksChanged();
        foreach (var interval in (int[])[30, 60, 120])
        {
            await clock.UntilTimerAsync(TimeSpan.FromSeconds(interval));
            clock.Advance(TimeSpan.FromSeconds(interval));
        }
        await clock.UntilTimerAsync(TimeSpan.FromSeconds(120));
        repair.EngineRecovered();
        await clock.UntilTimerAsync(TimeSpan.FromSeconds(30));
    }

    private sealed class FakeAttachments : IEngineAttachments
    {
        public Dictionary<string, ImmutableArray<string>> Names { get; } = [];

        public Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct) =>
            Task.FromResult(Names.Keys.ToImmutableArray());

        public Task<Dictionary<string, ImmutableArray<string>>> NamesAsync(
            IReadOnlySet<string> endpoints, CancellationToken ct) => Task.FromResult(Names);

        public Task<bool> RestartFailedAsync(CancellationToken ct) => Task.FromResult(true);
    }

    private void SetNetworks(params string[] containers) => _known.Apply(new NetworkUpdate
    {
        Complete = true,
        Self = 3,
        Networks = [Network("shop") with { Attachable = true }, Network("tasks-only")],
        Tasks = [.. containers.Select(container => new RoutedTask { Id = new TaskId(container), Node = 3 })],
    });

    private async Task AnswerAsync(HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        if (context.Request.Path == ClusterPaths.Detach)
        {
            _requests.Enqueue($"detach {RecordSerializer.Deserialize<DetachRequest>(body.ToArray()).Endpoint}");
            return;
        }
        var request = RecordSerializer.Deserialize<AttachRequest>(body.ToArray());
        _requests.Enqueue($"attach {request.Endpoint} to {request.Network} {string.Join(',', request.Names)}".Trim());
        await context.Response.Body.WriteAsync(RecordSerializer.Serialize(
            new AssignedNetwork { Network = Network(request.Network.Value), Address = "10.0.1.9" }));
    }

    /// <returns>the response line; empty if there is none</returns>
    private async Task<string> SendAsync(string message)
    {
        // The file exists before the socket listens. The flags 00010000 mark a listening socket.
        await Eventually.True("a listening socket", () => File.ReadLines("/proc/net/unix").Any(line =>
            line.EndsWith(SocketPath, StringComparison.Ordinal) && line.Contains(" 00010000 ", StringComparison.Ordinal)));
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(SocketPath));
        await using var stream = new NetworkStream(socket);
        await stream.WriteAsync(Encoding.UTF8.GetBytes(message + "\n"));
        using var reader = new StreamReader(stream);
        return await reader.ReadLineAsync() ?? "";
    }

    private static RoutedNetwork Network(string name) => new() { Id = new NetworkId(name), Number = 1, Name = name };
}
