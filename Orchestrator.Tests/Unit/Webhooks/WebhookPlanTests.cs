using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader.Webhooks;

namespace Orchestrator.Tests.Unit.Webhooks;

/// <summary>The order and timing of webhook deliveries and retries, depending on the responses.</summary>
public sealed class WebhookPlanTests
{
    private static readonly DateTimeOffset Start = new(2026, 11, 20, 17, 0, 0, TimeSpan.Zero);
    private static readonly WebhookResult Accepted = new(200, "");
    private static readonly WebhookResult Unreachable = new(0, "connection refused");
    private static readonly WebhookResult Refused = new(500, "it refuses");

    private readonly List<string> sent = [];
    private EventLog log = EventLog.Empty;
    private WebhookProgress progress = new();
    private ProbeState probing;
    private DateTimeOffset? wakeAt;
    private DateTimeOffset now;

    /// <summary>The receiver's response for each event cursor.</summary>
    private Func<string, WebhookResult> answer = null!;

    [SetUp]
    public void Begin()
    {
        sent.Clear();
        (log, progress, probing, now) = (EventLog.Empty, new WebhookProgress(), default, Start);
        answer = _ => Accepted;
    }

    [Test]
    public void Matching_events_are_delivered_in_order()
    {
        AddEvents("a", "b", "other", "a");
        Assert.That(Run(), Is.EqualTo("1-0 2-0 4-0"));
        Assert.That(progress.Cursor.ToString(), Is.EqualTo("4-0"));
        Assert.That(progress.History.Select(one => $"{one.Cursor} {one.Outcome} {one.Attempts}"),
            Is.EqualTo(new[] { "1-0 Delivered 1", "2-0 Delivered 1", "4-0 Delivered 1" }));
        Assert.That(Run(), Is.Empty);
    }

    [Test]
    public void During_an_outage_the_first_event_is_retried_with_backoff_and_the_rest_follow_in_order()
    {
        AddEvents("a", "b", "a", "c");
        answer = _ => Unreachable;
        Run();
        var pauses = new List<double>();
        for (var i = 0; i < 12; i++)
        {
            pauses.Add((progress.Blocking!.NextAttempt!.Value - now).TotalSeconds);
            now = progress.Blocking.NextAttempt.Value;
            Run();
        }
        Assert.That(pauses, Is.EqualTo(new[] { 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600 }));
        Assert.That(progress.Deferred, Is.Empty, "the address is away, not one event bad");
        answer = _ => Accepted;
        now = progress.Blocking!.NextAttempt!.Value;
        Assert.That(Run(), Is.EqualTo("1-0 2-0 3-0 4-0"));
        Assert.That(progress.History[0].Attempts, Is.EqualTo(14));
    }

    [Test]
    public void No_event_overtakes_another_after_a_known_outage([Range(1, 12)] int failures)
    {
        AddEvents("a", "b", "c");
        var accepted = new List<string>();
        answer = place =>
        {
            if (failures-- > 0)
                return WebhookResult.Outage("connection refused");
            accepted.Add(place);
            return Accepted;
        };
        for (Run(); wakeAt is { } next; Run())
        {
            Assert.That(next - now, Is.InRange(TimeSpan.FromTicks(1), TimeSpan.FromMinutes(1)));
            now = next;
        }
        Assert.That(string.Join(' ', accepted), Is.EqualTo("1-0 2-0 3-0"));
    }

    [Test]
    public void A_throttled_receiver_gets_no_request_before_its_time()
    {
        AddEvents("a", "b", "c");
        answer = _ => new WebhookResult(429, "slow down") { IsOutage = true, RetryAfter = TimeSpan.FromMinutes(30) };
        var requests = new List<double>();
        for (; requests.Count < 6; now = wakeAt!.Value)
            requests.AddRange(Run().Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(_ => (now - Start).TotalMinutes));
        Assert.That(string.Join(' ', requests), Is.EqualTo("0 30 60 90 120 150"));
    }

    [Test]
    public void The_backlog_keeps_its_order_whenever_an_outage_ends([Range(1, 40)] int attempts)
    {
        AddEvents("a", "b", "a", "c");
        answer = _ => Unreachable;
        for (Run(); attempts > 1; attempts--, Run())
            now = wakeAt!.Value;
        answer = _ => Accepted;
        now = wakeAt!.Value;
        Assert.That(Run(), Is.EqualTo("1-0 2-0 3-0 4-0"));
    }

    [Test]
    public void A_new_event_does_not_overtake_the_backlog_of_an_outage()
    {
        AddEvents("a");
        answer = _ => Unreachable;
        Run();
        RunLater();
        RunLater();
        answer = _ => Accepted;
        AddEvents("b");
        Assert.That(Run(), Is.EqualTo("1-0 2-0"));
    }

    [Test]
    public void Nothing_is_sent_before_the_time_in_Retry_After()
    {
        AddEvents("a", "b");
        var requests = new List<double>();
        answer = _ =>
        {
            requests.Add((now - Start).TotalSeconds);
            return Refused with { Status = 429, RetryAfter = TimeSpan.FromSeconds(90) };
        };
        for (Run(); now - Start < TimeSpan.FromSeconds(360); Run())
            now = wakeAt!.Value;
        Assert.That(requests.Distinct(), Is.EqualTo(new[] { 0, 90, 180, 270, 360 }));
        probing = ProbeState.Resuming(progress);
        Assert.That(Run(), Is.Empty, "nor by a new leader");
    }

    [Test]
    public void A_single_rejected_event_blocks_only_its_own_object()
    {
        AddEvents("bad", "a", "bad", "b");
        answer = place => place == "1-0" ? Refused : Accepted;
        Assert.That(Run(), Is.EqualTo("1-0"));
        Assert.That(RunLater(), Is.EqualTo("1-0"));
        Assert.That(RunLater(), Is.EqualTo("1-0 2-0 4-0"), "after three tries the others are tried");
        Assert.That(progress.Deferred.Single(), Has.Property("Subject").EqualTo("bad").And.Property("Attempts").EqualTo(3));

        AddEvents("bad", "a");
        Assert.That(Run(), Is.EqualTo("6-0"), "what is of the same object waits");
        answer = _ => Accepted;
        now = progress.Deferred.Single().NextAttempt!.Value;
        Assert.That(Run(), Is.EqualTo("1-0 3-0 5-0"), "in its order");
        Assert.That(progress.Deferred, Is.Empty);
        AddEvents("bad");
        Assert.That(Run(), Is.EqualTo("7-0"));
    }

    [Test]
    public void A_new_event_probes_the_receiver_while_another_is_stuck()
    {
        AddEvents("bad");
        answer = place => place == "1-0" ? Refused : Accepted;
        Run();
        RunLater();
        RunLater();
        Assert.That(progress.Blocking!.Attempts, Is.EqualTo(3));
        AddEvents("a");
        Assert.That(Run(), Is.EqualTo("1-0 2-0"), "at once, not at the next try of the other");
        Assert.That(progress.Deferred, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_receiver_that_rejects_some_events_gets_the_others()
    {
        AddEvents("bad", "worse", "a", "worse", "b");
        answer = place => place is "1-0" or "2-0" ? Refused : Accepted;
        Run();
        RunLater();
        Assert.That(RunLater(), Is.EqualTo("1-0"), "the second one was refused too");
        Assert.That(RunLater(), Is.EqualTo("1-0 5-0 2-0 3-0"));
        Assert.That(progress.Deferred.Select(one => $"{one.Subject} {one.Cursor}"), Is.EqualTo(new[] { "bad 1-0", "worse 2-0" }));
    }

    [Test]
    public void Once_events_are_set_aside_another_rejection_blocks_no_other_event()
    {
        AddEvents("bad", "a");
        answer = place => place is "1-0" or "3-0" ? Refused : Accepted;
        Run();
        RunLater();
        RunLater();
        AddEvents("worse", "b");
        Assert.That(Run(), Is.EqualTo("3-0 4-0"));
    }

    [Test]
    public void Many_consecutive_rejections_delay_other_events_only_by_seconds()
    {
        string[] bad = [.. Enumerable.Range(0, 200).Select(number => $"bad{number}")];
        AddEvents([.. bad, "good", .. bad.Select(name => $"{name}too")]);
        answer = place => place == "201-0" ? Accepted : Refused;
        for (Run(); progress.Cursor.Index < 201; Run())
            now = wakeAt!.Value;
        Assert.That(now - Start, Is.EqualTo(TimeSpan.FromSeconds(4)));
        Assert.That(progress.Deferred, Has.Length.EqualTo(200));
    }

    [Test]
    public void An_event_that_comes_long_after_many_were_refused_waits_for_minutes_only()
    {
        AddEvents([.. Enumerable.Range(0, 20).Select(number => $"bad{number}")]);
        answer = _ => Refused;
        for (Run(); now - Start < TimeSpan.FromHours(2); Run())
            now = wakeAt!.Value;
        var came = now;
        AddEvents("good");
        answer = place => place == "21-0" ? Accepted : Refused;
        for (Run(); progress.Cursor.Index < 21; Run())
            now = wakeAt!.Value;
        Assert.That(now - came, Is.LessThanOrEqualTo(TimeSpan.FromMinutes(2)));
    }

    [Test]
    public void Rejected_events_are_given_up_sooner_when_too_many_are_pending()
    {
        AddEvents([.. Enumerable.Range(0, 1020).Select(number => $"bad{number}"), "good"]);
        answer = place => place == "1021-0" ? Accepted : Refused;
        for (Run(); progress.Cursor.Index < 1021; Run())
            now = wakeAt!.Value;
        Assert.That(now - Start, Is.InRange(TimeSpan.FromMinutes(15), TimeSpan.FromMinutes(45)));
        Assert.That(progress.History.Where(one => one.Outcome == WebhookOutcome.GivenUp).Select(one => one.Attempts), Has.All.GreaterThan(5));
    }

    [Test]
    public void Retry_After_is_capped_at_one_hour()
    {
        AddEvents("a");
        answer = _ => Refused with { RetryAfter = TimeSpan.FromSeconds(90) };
        Run();
        Assert.That(progress.Blocking!.NextAttempt - now, Is.EqualTo(TimeSpan.FromSeconds(90)));
        answer = _ => Refused with { RetryAfter = TimeSpan.FromDays(3) };
        RunLater();
        Assert.That(progress.Blocking!.NextAttempt - now, Is.EqualTo(TimeSpan.FromHours(1)));
    }

    [Test]
    public void After_a_day_an_event_is_given_up_and_the_next_one_has_its_turn()
    {
        AddEvents("a", "a");
        answer = place => place == "1-0" ? Refused : Accepted;
        for (Run(); progress.Blocking is { } stuck; Run())
            now = stuck.NextAttempt!.Value;
        Assert.That(now - Start, Is.InRange(TimeSpan.FromHours(24), TimeSpan.FromHours(24.2)));
        Assert.That(progress.History.Select(one => $"{one.Cursor} {one.Outcome} {one.Status} {one.Error}"),
            Is.EqualTo(new[] { "1-0 GivenUp 500 it refuses", "2-0 Delivered 200 " }));
    }

    [Test]
    public void Expired_events_are_replaced_by_one_history_event()
    {
        AddEvents("a", "a");
        answer = _ => Unreachable;
        Run();
        now += TimeSpan.FromHours(30);
        AddEvents("b", "c");
        Run();
        Assert.That(progress.Blocking!.Event, Is.EqualTo("daemon.history"));
        answer = _ => Accepted;
        Assert.That(RunLater(), Is.EqualTo("2-0 3-0 4-0"), "2-0 stands for all until there");
        Assert.That(progress.History.Select(one => one.Event),
            Is.EqualTo(new[] { "daemon.history", "task.failed", "task.failed" }));
    }

    [Test]
    public void A_redelivery_is_attempted_only_once()
    {
        AddEvents("a", "b");
        Run();
        progress = progress with { Redeliveries = [new EventCursor { Index = 1 }, new EventCursor { Index = 77 }] };
        answer = _ => Unreachable;
        Assert.That(Run(), Is.EqualTo("1-0"));
        Assert.That(progress.History[^1], Has.Property("Outcome").EqualTo(WebhookOutcome.GivenUp));
        Assert.That(progress.Redeliveries, Is.Empty);
    }

    [Test]
    public void The_last_failures_are_kept_beside_many_successes()
    {
        AddEvents("a");
        Run();
        progress = progress with { Redeliveries = [new EventCursor { Index = 1 }] };
        answer = _ => Refused;
        Run();
        answer = _ => Accepted;
        AddEvents([.. Enumerable.Repeat("b", 50)]);
        Run();
        Assert.That(progress.History, Has.Length.EqualTo(21));
        Assert.That(progress.History[0].Outcome, Is.EqualTo(WebhookOutcome.GivenUp));
    }

    [Test]
    public void The_cursor_is_stored_before_skipped_events_expire()
    {
        AddEvents("other");
        var plan = new WebhookPlan(log, Matches);
        Assert.That(plan.LagsTooFar(new WebhookProgress()), Is.False);
        now += TimeSpan.FromHours(2);
        AddEvents("other");
        Assert.That(new WebhookPlan(log, Matches).LagsTooFar(new WebhookProgress()), Is.True);
        Assert.That(new WebhookPlan(log, Matches).LagsTooFar(new WebhookProgress { Cursor = new EventCursor { Index = 2 } }), Is.False);
    }

    private static bool Matches(ClusterEvent one) => one.Subject != "other";

    /// <summary>Adds an event for each subject: "running" for <c>good</c>, "failed" for all others.</summary>
    private void AddEvents(params string[] subjects)
    {
        foreach (var subject in subjects)
            log = log.With([new ClusterEvent
            {
                Cursor = new EventCursor { Index = (log.After(EventCursor.Start).LastOrDefault()?.Cursor.Index ?? 0) + 1 },
                At = now, Type = "task", Action = subject == "good" ? "running" : "failed", Subject = subject,
            }]);
    }

    private string RunLater()
    {
        now = progress.Blocking!.NextAttempt!.Value;
        return Run();
    }

    /// <summary>Sends everything that is due now.</summary>
    /// <returns>The cursors in the order in which they were attempted.</returns>
    private string Run()
    {
        sent.Clear();
        probing = probing with { FollowsRejection = false };
        var plan = new WebhookPlan(log, Matches);
        while (true)
        {
            var step = plan.Next(progress, probing, now);
            (progress, wakeAt) = (step.Progress, step.RequeueAt);
            if (step.Send is not { } send)
                return string.Join(' ', sent);
            var place = send.Event.Cursor.ToString();
            var response = answer(place);
            if (send.Reason != DeliveryReason.Probe || response.IsAccepted)
                sent.Add(place);
            probing = probing.AfterAttempt(send, response, now);
            progress = plan.AfterAttempt(progress, send, response, now, random: 0);
        }
    }
}
