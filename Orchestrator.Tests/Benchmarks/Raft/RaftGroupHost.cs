using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Clustering;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>
/// A cluster whose leader runs in this process, built from the daemon's components. The other managers are daemons.
/// Commands can be proposed without the API and then take the production code path.
/// </summary>
internal sealed class RaftGroupHost : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<DaemonProcess> _daemons = [];
    private readonly List<DistantSocket> _relays = [];
    private readonly TimeSpan _roundTrip;
    private readonly LocalNode _node;

    private RaftGroupHost(TimeSpan roundTrip)
    {
        _roundTrip = roundTrip;
        var port = ReservedPort.Next();
        var options = new DaemonOptions
        {
            DataDirectory = DataPaths.Create(_directory.Child("data")), Hostname = "bench", Runtime = RuntimeChoice.Process,
            Listen = new IPEndPoint(IPAddress.Loopback, port), Advertise = Advertise(port),
        };
        _node = new LocalNode(new HostContext(options, TimeProvider.System, NullLoggerFactory.Instance));
    }

    public ManagerContext Manager => _node.Api.Manager!;

    public StateStore Store => Manager.Store;

    public IReadOnlyList<DaemonProcess> Daemons => _daemons;

    /// <summary>On an overloaded machine another manager may have become leader.</summary>
    public bool Leads => Manager.Group.Status.Leader == Self;

    /// <summary>The node ID of the in-process manager.</summary>
    public NodeId Self => _node.Status.NodeId!.Value;

    /// <summary>The cluster address of the in-process manager, <c>ip:port</c>.</summary>
    public string Address => Store.Current.Node(Self)!.ManagerAddress;

    private int Voters => Manager.Group.Status.Voters;

    /// <summary>A directory on the disk that is measured.</summary>
    public string Scratch => _directory.Path;

    /// <param name="daemons">number of managers besides the in-process one</param>
    /// <param name="roundTrip">between any two managers</param>
    public static async Task<RaftGroupHost> StartAsync(int daemons, TimeSpan roundTrip = default)
    {
        var host = new RaftGroupHost(roundTrip);
        try
        {
            await host._node.InitAsync(new InitCommand(), CancellationToken.None);
            for (var i = 0; i < daemons; i++)
                await host.AddDaemonAsync();
            return host;
        }
        catch
        {
            await host.DisposeAsync();
            throw;
        }
    }

    /// <summary>Completes when the daemon is a voter.</summary>
    public async Task<DaemonProcess> AddDaemonAsync()
    {
        var daemon = await StartDaemonAsync();
        await JoinAsync(daemon);
        return daemon;
    }

    /// <summary>Starts a daemon without joining it.</summary>
    public async Task<DaemonProcess> StartDaemonAsync()
    {
        _daemons.Add(await DaemonProcess.StartAsync(new DaemonSetup
        {
            Hostname = $"m{_daemons.Count + 1}", MoreArguments = ["--ui-addr", "127.0.0.1:0"], // the usual port is of one host
        }));
        return _daemons[^1];
    }

    /// <summary>Completes when the daemon is a voter. The leader promotes it once it has nearly caught up.</summary>
    public async Task JoinAsync(DaemonProcess daemon)
    {
        var voters = Voters;
        var token = Store.Current.Cluster!.ManagerToken;
        var port = ReservedPort.Next();
        (await daemon.SwarmnetAsync(
            "join", "--token", token, "--listen-addr", $"127.0.0.1:{port}", "--advertise-addr", Advertise(port), Address)).Succeeded();
        await Eventually.True("a vote for the new manager", () => Voters > voters);
    }

    /// <summary>Makes the in-process manager leave, so one of the daemons becomes leader.</summary>
    public Task LeaveAsync() => _node.LeaveAsync(force: true, CancellationToken.None);

    /// <summary>Issues a certificate from the cluster's CA.</summary>
    public NodeIdentity Issue(NodeId node, NodeRole role)
    {
        var cluster = Store.Current.Cluster!;
        using var ca = CertificateAuthority.FromPem(cluster.CaCertificate, cluster.CaKey);
        using var key = new KeyAndRequest();
        var peer = new PeerIdentity(node, role, cluster.Id);
        return key.Complete(
            ca.Issue(peer, key.RequestPem, TimeProvider.System.GetUtcNow(), TimeSpan.FromHours(1)), ca.CertificatePem);
    }

    public async Task ProposeAsync(params Change[] changes)
    {
        var applied = await Manager.Proposer.ProposeAsync(Transaction.Of(changes), CancellationToken.None);
        if (applied.Rejection is { } refusal)
            throw new AssertionException($"refused: {refusal}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var daemon in _daemons)
            await daemon.DisposeAsync();
        await _node.DisposeAsync();
        foreach (var relay in _relays)
            await relay.DisposeAsync();
        _directory.Dispose();
    }

    /// <returns>the address at which the other managers reach this port</returns>
    private string Advertise(int port)
    {
        if (_roundTrip == TimeSpan.Zero)
            return $"127.0.0.1:{port}";
        var relay = ReservedPort.Next();
        _relays.Add(new DistantSocket(relay, port, _roundTrip));
        return $"127.0.0.1:{relay}";
    }
}
