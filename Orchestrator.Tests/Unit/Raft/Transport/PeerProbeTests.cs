using Orchestrator.Raft;
using Orchestrator.Raft.Transport;
using Orchestrator.Tests.Support.Security;

namespace Orchestrator.Tests.Unit.Raft.Transport;

/// <summary>One manager probes another over real TLS on loopback.</summary>
[CancelAfter(60_000)]
public sealed class PeerProbeTests
{
    private TestPki _pki = null!;
    private PeerHost _target = null!;
    private PeerHost _prober = null!;

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    [SetUp]
    public async Task SetUp()
    {
        _pki = new TestPki(Now.AddDays(-1));
        _prober = new PeerHost(0xA, _pki.Manager(Now));
        _target = new PeerHost(0xB, _pki.Manager(Now)) { Clock = new StoppedClock(Now.AddHours(1)) };
        await _target.ListenAsync();
    }

    [TearDown]
    public async Task TearDown()
    {
        await _target.DisposeAsync();
        await _prober.DisposeAsync();
        _pki.Dispose();
    }

    [Test]
    public async Task A_manager_reports_its_reachable_peers_and_its_clock(CancellationToken ct)
    {
        _target.Status = _target.Status with
        {
            Peers =
            [
                new PeerStatus(_prober.AsMember, 0, IsReachable: true, ""),
                new PeerStatus(_prober.AsMember with { Id = new(0xC) }, 0, IsReachable: false, "cut"),
            ],
        };
        var answer = await AskAsync(_prober, ct);
        Assert.That(answer!.Links.Reached, Is.EqualTo((ulong[])[0xA]));
        Assert.That(answer.ClockOffset, Is.EqualTo(TimeSpan.FromHours(1)).Within(TimeSpan.FromMinutes(2)));
        Assert.That(answer.RoundTrip, Is.GreaterThan(TimeSpan.Zero));
    }

    [Test]
    public async Task A_probe_from_a_non_manager_is_rejected(CancellationToken ct)
    {
        await using var worker = new PeerHost(0xC, _pki.Node(NodeRole.Worker, Now));
        Assert.That(await AskAsync(worker, ct), Is.Null);
        _target.IsManager = peer => peer.NodeId.Value != _prober.AsMember.Node;
        Assert.That(await AskAsync(_prober, ct), Is.Null);
    }

    [Test]
    public async Task Probing_a_host_that_is_down_or_not_in_Raft_returns_null(CancellationToken ct)
    {
        _target.Receiver = null;
        Assert.That(await AskAsync(_prober, ct), Is.Null);
        await _target.CloseAsync();
        Assert.That(await AskAsync(_prober, ct), Is.Null);
        Assert.That(await new PeerProbe(_prober.Connector, TimeProvider.System).QueryAsync("", ct), Is.Null);
    }

    private Task<ProbedPeer?> AskAsync(PeerHost from, CancellationToken ct) =>
        new PeerProbe(from.Connector, TimeProvider.System).QueryAsync(_target.Address, ct);
}
