using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Executable.Clustering;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Membership = Orchestrator.Raft.Algorithm.Membership;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>A manager whose certificate expired while it was down issues itself a new one.</summary>
public sealed class ManagerCertificateTests
{
    private const string Address = "10.0.0.1:2377";

    private readonly FakeTimeProvider _time = new();
    private TemporaryDirectory _directory = null!;
    private HostContext _context = null!;
    private ClusterBootstrap _founder = null!;

    [SetUp]
    public void SetUp()
    {
        _directory = new TemporaryDirectory();
        _context = new HostContext(
            new DaemonOptions { DataDirectory = _directory.Path }, _time, NullLoggerFactory.Instance);
        _founder = ClusterBootstrap.Create(new ClusterSpec(), _context);
    }

    [TearDown]
    public void TearDown()
    {
        _founder.Dispose();
        _directory.Dispose();
    }

    [Test]
    public void An_isolated_manager_without_a_snapshot_renews_with_the_CA_key_in_its_log()
    {
        WriteLog();
        var identity = new LiveIdentity(_founder.Identity);

        Assert.That(Renew(identity), Is.False, "it is good");
        _time.Advance(Defaults.CertificateLifetime + TimeSpan.FromDays(1));
        Assert.That(Renew(identity), Is.True);

        Assert.That(identity.Current.Peer, Is.EqualTo(_founder.Identity.Peer));
        Assert.That(identity.Current.Validity.NotAfter, Is.GreaterThan(_time.GetUtcNow().AddDays(80)));
        Assert.That(identity.Current.CaPem, Is.EqualTo(_founder.Identity.CaPem));
        Assert.That(Renew(identity), Is.False, "once is enough");
    }

    [TestCase(100, true)]
    [TestCase(-10_000, false)]
    public void A_certificate_from_the_future_is_renewed_unless_the_clock_is_before_the_CA(int daysOff, bool isRenewed)
    {
        WriteLog();
        var identity = new LiveIdentity(_founder.Identity);
        _time.Set(TimeSpan.FromDays(daysOff));
        Assert.That(Renew(identity), Is.EqualTo(isRenewed));

        _time.Set(TimeSpan.FromDays(-daysOff));

        Assert.That(Renew(identity), Is.EqualTo(isRenewed));
        Assert.That(identity.Current.Validity.Contains(_context.Now), Is.True);
    }

    [Test]
    public void A_worker_and_a_manager_whose_log_is_gone_cannot_renew_themselves()
    {
        var identity = new LiveIdentity(_founder.Identity);
        _time.Advance(Defaults.CertificateLifetime + TimeSpan.FromDays(1));
        Assert.That(Renew(identity), Is.False);
        WriteLog();
        Assert.That(Renew(identity, isManager: false), Is.False);
    }

    private bool Renew(LiveIdentity identity, bool isManager = true) => ManagerCertificate.RenewInvalid(
        new() { NodeId = identity.Current.NodeId.Value, AdvertiseAddress = Address, Manager = isManager }, identity,
        _context);

    /// <summary>Writes the cluster's first command as a follower has it: durable, not known to be committed.</summary>
    private void WriteLog()
    {
        var node = _founder.Identity.NodeId;
        var options = new RaftStorageOptions
        {
            Directory = new DataPaths(_directory.Path).Log,
            Node = node.Value,
            InitialMember = new NewMember(new MemberId(1), new Membership
            {
                Incarnation = 7,
                Members = [.. Enumerable.Range(1, 3).Select(id => new Member(
                    new MemberId((ulong)id), id == 1 ? node.Value : $"node-{id}", $"10.0.0.{id}:2377", IsVoter: true))],
            }),
        };
        var command = RecordSerializer.Serialize(_founder.FirstTransaction(
            new() { ListenAddress = "", AdvertiseAddress = "", Spec = new ClusterSpec() }, Address, "process", _context));
        using var storage = RaftStorage.Open(
            options, new PosixDisk(), IdSource.Secure.Fill, NullLogger.Instance).Storage;
        storage.Save(new Flush { Entries = [new LogEntry(1, 1, EntryKind.Command, command)] });
    }
}
