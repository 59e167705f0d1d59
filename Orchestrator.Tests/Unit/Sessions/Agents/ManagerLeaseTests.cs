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
        Assert.That(lease.IsExpired, "nobody has answered yet");
        lease.OnRenewalSent(1);
        Pass(9);
        Assert.That(lease.Acknowledge(1));
        Assert.That(lease.IsExpired, Is.False);
        Pass(1);
        Assert.That(lease.IsExpired);
    }

    [Test]
    public void An_unrelated_or_stale_receipt_does_not_renew_the_lease()
    {
        var lease = New();
        lease.OnRenewalSent(3);
        Assert.That(lease.Acknowledge(2), Is.False);
        lease.Restart();
        Assert.That(lease.Acknowledge(3), Is.False);
        Assert.That(lease.IsExpired);
    }

    [Test]
    public void The_lease_survives_a_daemon_restart_but_not_a_reboot()
    {
        var first = New();
        first.OnRenewalSent(1);
        first.Acknowledge(1);
        Pass(6);
        Assert.That(New().IsExpired, Is.False);
        Pass(4);
        Assert.That(New().IsExpired);
        _now = new HostUptime("another boot", TimeSpan.FromHours(1));
        Assert.That(New().IsExpired);
    }

    [Test]
    public void The_lease_is_renewed_four_times_per_period_and_only_while_needed()
    {
        var lease = New();
        Assert.That(lease.DueIn(), Is.Null);
        lease.SetNeeded(true);
        Assert.That(lease.DueIn(), Is.EqualTo(TimeSpan.Zero));
        lease.OnRenewalSent(1);
        Pass(1);
        Assert.That(lease.DueIn(), Is.EqualTo(TimeSpan.FromSeconds(1.5)));
        lease.SetNeeded(false);
        Assert.That(lease.DueIn(), Is.Null);
    }

    private ManagerLease New() => new(_path, () => _now, NullLogger.Instance);

    private void Pass(double seconds) => _now = _now with { Time = _now.Time + TimeSpan.FromSeconds(seconds) };
}
