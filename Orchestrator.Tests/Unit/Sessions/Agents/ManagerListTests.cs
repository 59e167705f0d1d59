using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.Tests.Unit.Sessions.Agents;

[TestFixture]
internal sealed class ManagerListTests
{
    [Test]
    public void Delays_double_from_100_ms_to_8_s()
    {
        var roster = WithLongHeartbeat("a:1");

        var delays = Enumerable.Range(0, 9).Select(_ => roster.RecordFailure(0).TotalMilliseconds);

        Assert.That(delays, Is.EqualTo(new[] { 100, 200, 400, 800, 1600, 3200, 6400, 8000, 8000 }));
    }

    [Test]
    public void A_suggested_manager_is_tried_once_and_kept_only_if_it_takes_the_session()
    {
        var roster = new ManagerList(["a:1"]);

        roster.Suggest("b:1");
        Assert.That((roster.RecordFailure(0), roster.Current), Is.EqualTo((TimeSpan.Zero, "b:1")));
        roster.RecordFailure(0);
        Assert.That((roster.Current, roster.HasSession), Is.EqualTo(("a:1", false)));

        roster.Suggest("c:1");
        roster.RecordFailure(0);
        roster.RecordSuccess();
        Assert.That((string.Join(' ', roster.Known), roster.HasSession), Is.EqualTo(("c:1 a:1", true)));
    }

    [Test]
    public void A_ping_and_its_timeout_fit_into_one_heartbeat_period()
    {
        var roster = new ManagerList(["a:1"]);
        roster.Update(new SessionSettings { HeartbeatPeriod = TimeSpan.FromSeconds(5) });

        Assert.That(roster.PingInterval, Is.EqualTo(TimeSpan.FromSeconds(2.5)));
    }

    [Test]
    public void The_reconnect_delay_is_capped_at_the_heartbeat_period()
    {
        var roster = new ManagerList(["a:1"]);
        roster.Update(new SessionSettings { HeartbeatPeriod = TimeSpan.FromSeconds(1) });

        var delays = Enumerable.Range(0, 6).Select(_ => roster.RecordFailure(0).TotalMilliseconds);

        Assert.That(delays, Is.EqualTo(new[] { 100, 200, 400, 800, 1000, 1000 }));
    }

    [Test]
    public void The_other_managers_are_tried_before_the_pause_grows()
    {
        var roster = new ManagerList(["a:1", "b:1", "c:1"]);

        var tries = Enumerable.Range(0, 6).Select(_ => $"{roster.Current} {roster.RecordFailure(0).TotalMilliseconds}");

        Assert.That(tries, Is.EqualTo(new[] { "a:1 100", "b:1 100", "c:1 100", "a:1 100", "b:1 100", "c:1 200" }));
    }

    [Test]
    public void Managers_are_ordered_last_connected_then_learned_then_configured()
    {
        var roster = new ManagerList(["old:1", "b:1"]);
        roster.RecordFailure(0);
        roster.RecordSuccess();
        roster.Update(new SessionSettings { Managers = ["gone:1", "b:1"] });

        roster.Update(new SessionSettings { Managers = ["a:1", "b:1"] });

        Assert.That(NextOf(roster, 4), Is.EqualTo(new[] { "b:1", "a:1", "old:1", "b:1" }));
    }

    [Test]
    public void After_a_start_the_configured_managers_come_first()
    {
        var roster = new ManagerList(["own:1"]);

        roster.Update(new SessionSettings { Managers = ["a:1", "b:1"] });

        Assert.That(NextOf(roster, 4), Is.EqualTo(new[] { "own:1", "a:1", "b:1", "own:1" }));
    }

    [Test]
    public void Previously_known_managers_are_tried_until_a_session_lists_others()
    {
        var roster = new ManagerList(["own:1"], "own:1", "a:1");

        Assert.That(NextOf(roster, 3), Is.EqualTo(new[] { "own:1", "a:1", "own:1" }));

        roster.Update(new SessionSettings { Managers = ["b:1"] });
        Assert.That(NextOf(roster, 3), Is.EqualTo(new[] { "own:1", "b:1", "own:1" }));
    }

    [Test]
    public void The_manager_that_leads_is_tried_at_once_when_it_is_named()
    {
        var roster = new ManagerList(["a:1", "b:1", "c:1"]);
        roster.RecordRedirect("new:1");

        Assert.That((roster.RecordFailure(0), roster.Current), Is.EqualTo((TimeSpan.Zero, "new:1")));
        roster.RecordSuccess();

        Assert.That(NextOf(roster, 5), Is.EqualTo(new[] { "new:1", "b:1", "c:1", "a:1", "new:1" }));
    }

    [Test]
    public void Managers_that_name_each_other_do_not_make_the_agent_spin()
    {
        var roster = new ManagerList(["a:1", "b:1"]);
        var pauses = new List<double>();
        for (var time = 0; time < 6; time++)
        {
            roster.RecordRedirect(roster.Current == "a:1" ? "b:1" : "a:1");
            pauses.Add(roster.RecordFailure(0).TotalMilliseconds);
        }

        Assert.That(pauses.Where((_, time) => time % 2 == 1), Is.All.GreaterThanOrEqualTo(100));
    }

    [Test]
    public void A_manager_that_names_itself_is_not_followed()
    {
        var roster = new ManagerList(["a:1", "b:1"]);
        roster.RecordRedirect("a:1");

        Assert.That((roster.RecordFailure(0).TotalMilliseconds, roster.Current), Is.EqualTo((100, "b:1")));
    }

    [Test]
    public void An_unreachable_leader_hint_is_dropped()
    {
        var roster = new ManagerList(["a:1", "b:1"]);
        roster.RecordRedirect("dead:1");
        roster.RecordFailure(0);

        Assert.That((roster.RecordFailure(0).TotalMilliseconds, roster.Current), Is.EqualTo((100, "b:1")));
    }

    [Test]
    public void Backoff_grows_slowly_while_managers_report_no_leader()
    {
        var roster = WithLongHeartbeat("a:1", "b:1", "dead:1");
        var pauses = new List<double>();
        for (var time = 0; time < 200; time++)
        {
            if (roster.Current != "dead:1")
                roster.RecordRedirect("");
            pauses.Add(roster.RecordFailure(0).TotalMilliseconds);
        }

        Assert.That(pauses[0], Is.EqualTo(100));
        Assert.That(pauses[..19], Is.All.LessThanOrEqualTo(300));
        Assert.That(pauses[19..39], Is.All.LessThanOrEqualTo(600));
        Assert.That(pauses[^1], Is.EqualTo(3000));
    }

    [Test]
    public void Backoff_is_long_when_no_manager_responds()
    {
        var roster = WithLongHeartbeat("a:1");
        roster.RecordRedirect("");
        for (var time = 0; time < 10; time++)
            roster.RecordFailure(0);

        Assert.That(roster.RecordFailure(0), Is.EqualTo(TimeSpan.FromSeconds(8)));
    }

    [Test]
    public void The_connect_timeout_starts_at_half_a_second_with_several_managers()
    {
        var alone = new ManagerList(["a:1"]);
        var roster = new ManagerList(["a:1", "b:1"]);

        Assert.That(alone.ConnectTimeout.TotalSeconds, Is.EqualTo(4));
        var limits = new List<double>();
        for (var time = 0; time < 10; time++)
        {
            limits.Add(roster.ConnectTimeout.TotalSeconds);
            roster.RecordFailure(0);
        }
        Assert.That(limits, Is.EqualTo(new[] { 0.5, 0.5, 1, 1, 2, 2, 4, 4, 4, 4 }));
    }

    [Test]
    public void A_successful_connection_resets_the_backoff()
    {
        var roster = new ManagerList(["a:1"]);
        for (var time = 0; time < 8; time++)
            roster.RecordFailure(0);

        roster.RecordSuccess();

        Assert.That(roster.RecordFailure(0).TotalMilliseconds, Is.EqualTo(100));
    }

    [TestCase(7UL, 5UL, false)]
    [TestCase(7UL, 6UL, false)]
    [TestCase(7UL, 4UL, true)]
    [TestCase(8UL, 1UL, false)]
    [TestCase(0UL, 0UL, false)]
    public void A_former_leader_is_recognized_by_its_term(ulong incarnation, ulong term, bool isFormer)
    {
        var roster = new ManagerList(["a:1"]);
        roster.Update(new SessionSettings { Incarnation = 7, Term = 5 });

        Assert.That(
            roster.IsStale(new SessionSettings { Incarnation = incarnation, Term = term }), Is.EqualTo(isFormer));
    }

    [Test]
    public void Without_any_manager_there_is_none_to_try()
    {
        var roster = new ManagerList([]);

        Assert.That(roster.Current, Is.Null);
        Assert.That(roster.RecordFailure(0.5), Is.GreaterThan(TimeSpan.Zero));
    }

    private static ManagerList WithLongHeartbeat(params ImmutableArray<string> managers)
    {
        var roster = new ManagerList(managers);
        roster.Update(new SessionSettings { HeartbeatPeriod = TimeSpan.FromSeconds(30) });
        return roster;
    }

    private static List<string?> NextOf(ManagerList roster, int count)
    {
        var next = new List<string?>();
        for (var time = 0; time < count; time++)
        {
            next.Add(roster.Current);
            roster.RecordFailure(0);
        }
        return next;
    }
}
