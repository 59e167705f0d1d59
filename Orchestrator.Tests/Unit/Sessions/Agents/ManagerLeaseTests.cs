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
    public void It_counts_from_the_question_and_not_from_its_answer()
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
    public void A_receipt_for_something_else_or_of_an_earlier_session_is_no_answer()
    {
        var lease = New();
        lease.Asked(3);
        Assert.That(lease.Answered(2), Is.False);
        lease.Restart();
        Assert.That(lease.Answered(3), Is.False);
        Assert.That(lease.IsOver);
    }

    [Test]
    public void A_daemon_that_starts_again_knows_the_last_answer_and_one_after_a_start_of_the_host_has_none()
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
    public void Managers_are_asked_four_times_within_it_and_only_where_somebody_needs_the_answers()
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
