using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Doctor;

public sealed class DiagnosisTests
{
    private const long GiB = 1024L * 1024 * 1024;

    private static readonly DateTimeOffset Now = new(2026, 11, 21, 12, 0, 0, TimeSpan.Zero);

    private static readonly HostDiagnostics Healthy = new()
    {
        Now = Now,
        Node = new LocalNodeStatus { Role = LocalNodeRole.Manager, NodeId = new NodeId("n1") },
        Disk = new DiskDiagnostics
        {
            Directory = "/data", FreeBytes = 50 * GiB, TotalBytes = 100 * GiB, Flush = TimeSpan.FromMilliseconds(1),
        },
        Engine = new EngineDiagnostics { Runtime = "docker", CgroupVersion = 2, OpenFiles = 65_536 },
        Certificate = new CertificateDiagnostics(Now.AddDays(-45), Now.AddDays(45)),
        Group = new GroupDiagnostics
        {
            Voters = 3,
            Reachable = 3,
            HasLeader = true,
            Peers = [Peer("10.0.0.2:2377"), Peer("10.0.0.3:2377")],
        },
    };

    [Test]
    public void A_healthy_manager_has_findings_and_all_of_them_are_ok()
    {
        var findings = Diagnosis.Of(Healthy);
        Assert.That(findings.Select(finding => finding.Severity), Has.All.EqualTo(Severity.Ok));
        Assert.That(findings.Select(finding => finding.Check), Is.EqualTo((string[])
            ["node", "quorum", "link", "link", "clock", "clock", "flush", "space", "certificate", "engine"]));
        Assert.That(findings[1].Summary, Is.EqualTo("3 managers, 3 reachable: 1 may fail"));
    }

    [Test]
    public void A_host_without_a_cluster_gets_only_local_checks()
    {
        var findings = Diagnosis.Of(Healthy with { Node = new LocalNodeStatus(), Certificate = null, Group = null });
        Assert.That(findings.Select(finding => $"{finding.Severity} {finding.Check}"), Is.EqualTo(
            (string[])["Ok node", "Ok flush", "Ok space", "Ok engine"]));
    }

    [TestCase(3, 3, true, Severity.Ok, "3 managers, 3 reachable: 1 may fail")]
    [TestCase(5, 4, true, Severity.Warn, "5 managers, 4 reachable: 1 may fail")]
    [TestCase(3, 2, true, Severity.Warn, "3 managers, 2 reachable: none may fail")]
    [TestCase(1, 1, true, Severity.Warn, "1 manager, 1 reachable: none may fail")]
    [TestCase(3, 3, false, Severity.Error, "3 managers, 3 reachable: there is no leader")]
    [TestCase(3, 1, false, Severity.Error, "3 managers, 1 reachable: 2 are needed for a quorum")]
    public void The_quorum_margin_is_reported(int voters, int reachable, bool leads, Severity severity, string what)
    {
        var group = Healthy.Group! with { Voters = voters, Reachable = reachable, HasLeader = leads };
        var finding = Of(Healthy with { Group = group }, "quorum");
        Assert.That((finding.Severity, finding.Summary), Is.EqualTo((severity, what)));
    }

    [Test]
    public void A_stalled_manager_is_an_error_that_points_to_its_disk()
    {
        var peer = Of(WithPeer(Peer("10.0.0.2:2377") with { IsReachable = false, IsStalled = true }), "link");
        Assert.That((peer.Severity, peer.Summary),
            Is.EqualTo((Severity.Error, "the manager at 10.0.0.2:2377 is connected, but does not store changes")));
        var own = Of(Healthy with { Group = Healthy.Group! with { IsStalled = true } }, "log");
        Assert.That((own.Severity, own.Summary), Is.EqualTo((Severity.Error, "the disk of this manager does not finish writes")));
    }

    [Test]
    public void A_one_way_partition_is_distinguished_from_a_full_one()
    {
        var oneWay = WithPeer(Peer("10.0.0.2:2377") with { Probe = new PeerProbeResult(false, default, default) });
        Assert.That(Of(oneWay, "link").Summary, Is.EqualTo("the manager at 10.0.0.2:2377 is reachable, but cannot reach this manager"));
        var cut = WithPeer(Peer("10.0.0.2:2377") with { IsReachable = false, Problem = "connection refused", Probe = null });
        Assert.That(Of(cut, "link").Summary, Is.EqualTo("the manager at 10.0.0.2:2377 is unreachable from this host: connection refused"));
        Assert.That((Of(oneWay, "link").Severity, Of(cut, "link").Severity), Is.EqualTo((Severity.Error, Severity.Error)));
    }

    [TestCase(0.4, 0.1, Severity.Ok)]
    [TestCase(1.4, 1.0, Severity.Ok)] // the round trip may explain the skew
    [TestCase(-2.0, 0.1, Severity.Warn)]
    [TestCase(400.0, 0.1, Severity.Error)]
    public void Clock_skew_is_rated_after_allowing_for_the_round_trip(double ahead, double trip, Severity severity)
    {
        var answer = new PeerProbeResult(true, TimeSpan.FromSeconds(ahead), TimeSpan.FromSeconds(trip));
        Assert.That(Of(WithPeer(Peer("a") with { Probe = answer }), "clock").Severity, Is.EqualTo(severity));
    }

    [TestCase(2, Severity.Ok), TestCase(60, Severity.Warn), TestCase(900, Severity.Error)]
    public void A_slow_disk_is_reported(int milliseconds, Severity severity)
    {
        var disk = Healthy.Disk with { Flush = TimeSpan.FromMilliseconds(milliseconds) };
        Assert.That(Of(Healthy with { Disk = disk }, "flush").Severity, Is.EqualTo(severity));
    }

    [Test]
    public void A_failed_flush_is_an_error_with_its_reason()
    {
        var finding = Of(Healthy with { Disk = Healthy.Disk with { Flush = null, Error = "fsync failed: EIO" } }, "flush");
        Assert.That((finding.Severity, finding.Summary), Is.EqualTo((Severity.Error, "cannot write durably to /data: fsync failed: EIO")));
    }

    [TestCase(50 * GiB, 100 * GiB, Severity.Ok)]
    [TestCase(9 * GiB, 100 * GiB, Severity.Warn)]
    [TestCase(GiB / 2, GiB, Severity.Warn)]
    [TestCase(GiB / 5, GiB, Severity.Error)]
    public void Low_disk_space_is_reported(long free, long total, Severity severity)
    {
        var disk = Healthy.Disk with { FreeBytes = free, TotalBytes = total };
        Assert.That(Of(Healthy with { Disk = disk }, "space").Severity, Is.EqualTo(severity));
    }

    [TestCase(-45, 45, Severity.Ok)]
    [TestCase(-70, 20, Severity.Ok)]
    [TestCase(-75, 15, Severity.Warn)]
    [TestCase(-91, -1, Severity.Error)]
    [TestCase(1, 90, Severity.Error)]
    public void An_overdue_certificate_renewal_is_reported(int from, int to, Severity severity)
    {
        var certificate = new CertificateDiagnostics(Now.AddDays(from), Now.AddDays(to));
        Assert.That(Of(Healthy with { Certificate = certificate }, "certificate").Severity, Is.EqualTo(severity));
    }

    [Test]
    public void Every_problem_has_an_explanation_and_a_fix()
    {
        var findings = Diagnosis.Of(new HostDiagnostics
        {
            Now = Now,
            Node = new LocalNodeStatus { Role = LocalNodeRole.Manager, Error = "no leader" },
            Disk = new DiskDiagnostics { Directory = "/data", TotalBytes = 1, Error = "Input/output error" },
            Engine = new EngineDiagnostics { Runtime = "docker", Error = "no answer", CgroupVersion = 1, OpenFiles = 1024 },
            Certificate = new CertificateDiagnostics(Now.AddDays(-91), Now.AddDays(-1)),
            Group = new GroupDiagnostics { Voters = 3, Reachable = 1, LostData = "index 7", Peers = [new PeerDiagnostics { Address = "a" }] },
        });
        Assert.That(findings.Select(finding => finding.Severity), Has.None.EqualTo(Severity.Ok));
        Assert.That(findings.Select(finding => finding.Check), Is.EqualTo((string[])
            ["node", "quorum", "log", "link", "flush", "space", "certificate", "engine", "cgroups", "files"]));
        Assert.That(findings.Select(finding => finding.Detail), Has.None.Empty);
        Assert.That(findings.Select(finding => finding.Fix), Has.None.Empty);
    }

    private static Finding Of(HostDiagnostics facts, string check) =>
        Diagnosis.Of(facts).First(finding => finding.Check == check);

    private static HostDiagnostics WithPeer(PeerDiagnostics peer) => Healthy with { Group = Healthy.Group! with { Peers = [peer] } };

    private static PeerDiagnostics Peer(string address) => new()
    {
        Address = address,
        IsReachable = true,
        Probe = new PeerProbeResult(true, TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(2)),
    };
}
