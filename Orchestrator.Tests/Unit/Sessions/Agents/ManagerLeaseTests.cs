using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Sessions.Agents;

internal sealed class ManagerLeaseTests
{
    private string _path = "";
    private HostUptime _now;

    [SetUp]
    public void SetUp()
    {
        _path = Path.Combine(TestContext.CurrentContext.WorkDirectory, $"lease-{Guid.NewGuid():N}");
        _now = new HostUptime("boot", TimeSpan.FromHours(1));
    }

    [TearDown]
    public void TearDown() => File.Delete(_path);

    [Test]
    public void The_lease_counts_from_the_request_and_not_from_the_response()
    {
        var lease = New();
        Assert.That(lease.IsOver, "nobody has answered yet");
        lease.Asked(1);
        Pass(9);
        Assert.That(lease.Answered(1));
        Assert.That(lease.IsOver, Is.False);
        Pass(1);
        Assert.That(lease.IsOver);
    }

    [Test]
    public void An_unrelated_or_stale_receipt_does_not_renew_the_lease()
    {
        var lease = New();
        lease.Asked(3);
        Assert.That(lease.Answered(2), Is.False);
        lease.Restart();
        Assert.That(lease.Answered(3), Is.False);
        Assert.That(lease.IsOver);
    }

    [Test]
    public void The_lease_survives_a_daemon_restart_but_not_a_reboot()
    {
        var first = New();
        first.Asked(1);
        first.Answered(1);
        Pass(6);
        Assert.That(New().IsOver, Is.False);
        Pass(4);
        Assert.That(New().IsOver);
        _now = new HostUptime("another boot", TimeSpan.FromHours(1));
        Assert.That(New().IsOver);
    }

    [Test]
    public void The_lease_is_renewed_four_times_per_period_and_only_while_needed()
    {
        var lease = New();
        Assert.That(lease.DueIn(), Is.Null);
        lease.Need(true);
        Assert.That(lease.DueIn(), Is.EqualTo(TimeSpan.Zero));
        lease.Asked(1);
        Pass(1);
        Assert.That(lease.DueIn(), Is.EqualTo(TimeSpan.FromSeconds(1.5)));
        lease.Need(false);
        Assert.That(lease.DueIn(), Is.Null);
    }

    private ManagerLease New() => new(_path, () => _now, NullLogger.Instance);

    private void Pass(double seconds) => _now = _now with { Time = _now.Time + TimeSpan.FromSeconds(seconds) };
}
