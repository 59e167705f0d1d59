using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Sessions;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Tests.Unit.Raft.Transport;

/// <summary>One member's peer endpoint and transport on real ports with real TLS, without a Raft node.</summary>
internal sealed class PeerHost : IAsyncDisposable
{
    private readonly Channel<Message> _received = Channel.CreateUnbounded<Message>();
    private readonly NodeIdentity _identity;
    private readonly Channel<MemberId> _lost = Channel.CreateUnbounded<MemberId>();
    private WebApplication? _app;
    private int _port;

    public PeerHost(ulong id, NodeIdentity identity, PeerOptions? options = null)
    {
        _identity = identity;
        Id = new MemberId(id);
        Options = options ?? new PeerOptions { Retry = new Backoff(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(20)) };
        Connector = ClusterConnector.ForNode(new LiveIdentity(identity), TimeProvider.System);
        Transport = new PeerTransport(new PeerContext(Connector, TimeProvider.System, NullLogger.Instance) { Options = Options });
        Status = new MemberStatus { Self = Id, Membership = new Membership { Incarnation = 7 } };
        Receiver = new PeerReceiver(() => Status, DeliverAsync, Options) 
        {
            Connected = Transport.Connect, IsManager = peer => IsManager(peer),
        };
    }

    public MemberId Id { get; }

    public PeerOptions Options { get; }

    public ClusterConnector Connector { get; }

    public PeerTransport Transport { get; }

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>The group status that the peer endpoint sees.</summary>
    public MemberStatus Status { get; set; }

    /// <summary>Decides which peers with a manager certificate the endpoint accepts as managers.</summary>
    public Func<PeerIdentity, bool> IsManager { get; set; } = _ => true;

    /// <summary>Null if this host does not participate in Raft.</summary>
    public PeerReceiver? Receiver { get; set; }

    /// <summary>Message delivery waits for this task.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public string Address => $"127.0.0.1:{_port}";

    public Member AsMember => new(Id, _identity.NodeId.Value, Address, IsVoter: true);

    public async Task ListenAsync(int port = 0)
    {
        _port = port == 0 ? ReservedPort.Next() : port;
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(options => options.Listen(IPAddress.Loopback, _port,
            listen => ClusterPort.Listen(listen, new LiveIdentity(_identity), TimeProvider.System, NullLogger.Instance)));
        builder.Services.AddRoutingCore();
        builder.Services.AddAccessControl(new ClusterAuthenticator());
        _app = builder.Build();
        ClusterCall.UsePipeline(_app);
        PeerEndpoint.Map(_app, () => Receiver, NullLogger.Instance);
        PeerLinksEndpoint.Map(_app, () => Receiver is null ? null : Status, peer => IsManager(peer), Clock);
        await _app.StartAsync();
    }

    public async Task CloseAsync()
    {
        using var now = new CancellationTokenSource();
        await now.CancelAsync();
        await _app!.StopAsync(now.Token);
        await _app.DisposeAsync();
        _app = null;
        await ReservedPort.UntilClosedAsync(_port);
    }

    /// <param name="format">The newest command format that this host advertises.</param>
    public void Attach(int format = 0) => Transport.Attach(Id, incarnation: 7, format, member => _lost.Writer.TryWrite(member));

    public void Follow(params PeerHost[] others) => Transport.SetPeers(new Membership
    {
        Incarnation = 7, Members = [.. others.Select(other => other.AsMember)],
    });

    public async Task<Message> ReceiveAsync(CancellationToken ct) => await _received.Reader.ReadAsync(ct);

    public async Task<MemberId> LosesAsync(CancellationToken ct) => await _lost.Reader.ReadAsync(ct);

    /// <summary>Resends until a message arrives, because messages may be dropped before the link is up.</summary>
    public async Task<Message> SendUntilReceivedAsync(PeerHost to, CancellationToken ct)
    {
        using var retry = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        var received = to.ReceiveAsync(ct);
        while (!received.IsCompleted)
        {
            Transport.Send(new Message.TimeoutNow(Id, to.Id, 1));
            await Task.WhenAny(received, retry.WaitForNextTickAsync(ct).AsTask());
        }
        return await received;
    }

    public async Task UntilLinkAsync(PeerHost to, Func<PeerLink, bool> condition, CancellationToken ct)
    {
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!condition(Transport.LinkTo(to.Id)))
            await poll.WaitForNextTickAsync(ct);
    }

    public async ValueTask DisposeAsync()
    {
        await Transport.DisposeAsync();
        if (_app is not null)
            await CloseAsync();
        _identity.Dispose();
    }

    private async ValueTask DeliverAsync(Message message, int bytes, CancellationToken ct)
    {
        await Gate.WaitAsync(ct);
        _received.Writer.TryWrite(message);
    }
}
