using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>A restartable manager, wired as in the daemon, with a real clock, disk and TLS.</summary>
internal sealed class ManagerHost(NodeIdentity identity, string directory) : IAsyncDisposable
{
    private readonly LiveIdentity _identity = new(identity);
    private CancellationTokenSource _stop = new();
    private WebApplication? _app;
    private PeerTransport? _transport;
    private PeerReceiver? _receiver;
    private GroupAdmission? _admission;
    private Task _loops = Task.CompletedTask;

    public NodeId NodeId => identity.NodeId;

    /// <summary>The newest log format that this host supports. Takes effect at the next start.</summary>
    public int Format { get; set; } = Transaction.CurrentFormat;

    public RaftNode Node { get; private set; } = null!;

    public MemberId Member => Node.Status.Self;

    public StateStore Store { get; private set; } = null!;

    public IPEndPoint EndPoint { get; private set; } = new(IPAddress.Loopback, 0);

    public string Address => EndPoint.ToString();

    public ClusterConnector Connector => ClusterConnector.ForNode(_identity, TimeProvider.System);

    public GroupClient Client => new(Connector, TimeProvider.System) { TotalTimeout = TimeSpan.FromSeconds(60) };

    /// <summary>True when this host has learned that it was removed.</summary>
    public Task<bool> Removed { get; private set; } = Task.FromResult(false);

    /// <summary>Bootstraps a new Raft group.</summary>
    public async Task FoundAsync()
    {
        await ListenAsync(port: 0);
        Open(ifNew: null, []);
        await Node.AwaitLeadershipAsync(_stop.Token);
    }

    /// <summary>Joins as a new manager, or restarts as the existing member.</summary>
    /// <param name="managers">the managers to contact</param>
    /// <param name="port">0: any</param>
    /// <param name="joins">false: sends no join request, as if the host stopped before that</param>
    public async Task StartAsync(ManagerHost[] managers, int port = 0, bool joins = true)
    {
        var known = managers.Select(manager => manager.Address).ToArray();
        await ListenAsync(port);
        var ifNew = await GroupStart.PrepareAsync(directory, Client, known, IdSource.Secure, default);
        var entry = Open(ifNew, joins ? known : []);
        if (ifNew is not null && joins)
            await entry.JoinAsync(default);
    }

    /// <summary>Opens the cluster port without starting Raft.</summary>
    public async Task ListenAsync(int port)
    {
        EndPoint = new IPEndPoint(IPAddress.Loopback, port == 0 ? ReservedPort.Next() : port);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(options => options.Listen(EndPoint,
            listen => ClusterPort.Listen(listen, _identity, TimeProvider.System, NullLogger.Instance)));
        builder.Services.AddRoutingCore();
        builder.Services.AddAccessControl(new ClusterAuthenticator());
        _app = builder.Build();
        ClusterCall.UsePipeline(_app);
        PeerEndpoint.Map(_app, () => _receiver, NullLogger.Instance);
        GroupEndpoints.Map(_app, () => _admission);
        await _app.StartAsync();
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await ((Task)Removed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _loops;
        (_receiver, _admission) = (null, null);
        if (_transport is not null)
        {
            await Node.DisposeAsync();
            await _transport.DisposeAsync();
            _transport = null;
        }
        if (_app is not null)
        {
            await _app.StopAsync(_stop.Token);
            await _app.DisposeAsync();
            _app = null;
            await ReservedPort.UntilClosedAsync(EndPoint.Port);
        }
        _stop.Dispose();
        _stop = new CancellationTokenSource();
    }

    public void Wipe() => Directory.Delete(directory, recursive: true);

    /// <summary>Proposes a change based on the latest state, and retries on conflict.</summary>
    public async Task ChangeAsync(Func<StateSnapshot, Change> decide)
    {
        while (true)
        {
            await Node.ReadBarrierAsync(default);
            if ((await Node.ProposeAsync(Transaction.Of(decide(Store.Current)) with { Format = Format }, default)).Accepted)
                return;
        }
    }

    public Task AddRowAsync(NodeId id, NodeRole role = NodeRole.Manager) => ChangeAsync(_ => Change.Create(new Node
    {
        Id = id, Meta = ObjectMeta.New(default), Spec = new NodeSpec { Role = role },
    }));

    public Task SetRoleAsync(NodeId id, NodeRole role) => ChangeAsync(state => Change.Update(state.Node(id)! with
    {
        Spec = state.Node(id)!.Spec with { Role = role },
    }));

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
        identity.Dispose();
    }

    private GroupJoiner Open(NewMember? ifNew, string[] known)
    {
        Store = new StateStore();
        _transport = new PeerTransport(new PeerContext(Connector, TimeProvider.System, NullLogger.Instance)
        {
            Address = Address, Options = new PeerOptions { Retry = new Backoff(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(200)) },
        });
        var options = new RaftNodeOptions { Directory = directory, Node = NodeId.Value };
        Node = RaftNode.Open(options, new RaftContext(Store, NullLogger.Instance, TimeProvider.System)
        {
            Transport = _transport, InitialMember = ifNew, Format = Format,
        });
        _receiver = new PeerReceiver(() => Node.Status, Node.ReceiveAsync, new PeerOptions())
        {
            AddressAnnounced = _transport.AddAddress,
            Connected = _transport.Connect,
            IsManager = peer => ManagerRecognition.IsManager(Node.Status, Store.Current, peer.NodeId),
        };
        _admission = new GroupAdmission(Node, Store, Connector, NullLogger.Instance);
        var entry = new GroupJoiner(Node, Client, EndPoint, () => known, NullLogger.Instance);
        _loops = Task.WhenAll(Node.RunAsync(_stop.Token), DecideAsync(_stop.Token));
        Removed = entry.RunUntilRemovedAsync(_stop.Token);
        return entry;
    }

    private async Task DecideAsync(CancellationToken ct)
    {
        try
        {
            while (await Node.AwaitLeadershipAsync(ct) is { } leadership)
            {
                using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, leadership.Lost);
                try
                {
                    var proposer = new FencedProposer(Node, leadership);
                    var formatUpgrade = new FormatUpgradeLoop(
                        Node, Store, proposer, (_, level) => new Transaction { Format = level }, NullLogger.Instance);
                    await Task.WhenAll(
                        new ManagerLoop(Node, Store, new InFormat(Store, proposer), NullLogger.Instance).RunAsync(either.Token),
                        formatUpgrade.RunAsync(either.Token));
                }
                catch (OperationCanceledException) when (leadership.Lost.IsCancellationRequested)
                {
                    // Leadership was lost; wait for the next term.
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException
            or ProposalException { Failure: ProposalFailure.ShuttingDown })
        {
            // The host is stopping.
        }
    }

    /// <summary>Writes in the cluster's format, as a manager of that release would.</summary>
    private sealed class InFormat(StateStore store, IProposer proposer) : IProposer
    {
        public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct) => proposer.ProposeAsync(
            RecordSerializer.Deserialize<Transaction>(command) with { Format = store.Current.Format }, ct);

        public ValueTask ReadBarrierAsync(CancellationToken ct) => proposer.ReadBarrierAsync(ct);
    }
}
