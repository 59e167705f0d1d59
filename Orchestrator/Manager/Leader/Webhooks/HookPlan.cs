using Orchestrator.Control.Store;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Why an event is sent now.</summary>
internal enum HookReason
{
    /// <summary>The next event in order.</summary>
    Next,

    /// <summary>Tests whether the receiver accepts events other than the stuck one.</summary>
    Probe,

    /// <summary>The oldest event of an object that was set aside, so that it does not block other objects.</summary>
    Aside,

    /// <summary>A user requested redelivery.</summary>
    Again,
}

internal sealed record HookSend(HookReason Reason, ClusterEvent Event);

/// <param name="Progress">advanced past the events that need no delivery</param>
/// <param name="Send">null if nothing is due</param>
/// <param name="WakeAt">when to plan again even without new events; null: never</param>
internal sealed record HookStep(HookProgress Progress, HookSend? Send, DateTimeOffset? WakeAt);

/// <summary>Tracks the probes for an event that the receiver accepts while another event is stuck.</summary>
/// <param name="Tries">the number of failed probes</param>
/// <param name="NextTry">the earliest time for the next probe</param>
internal readonly record struct HookProbing(int Tries, DateTimeOffset NextTry)
{
    /// <summary>Shorter than an event's retry backoff, because all other events are waiting.</summary>
    private static readonly Backoff Pauses = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    /// <summary>
    /// The stuck event was rejected a moment ago. Only then may a probe overtake it: otherwise the first probe after
    /// an outage would be accepted, and the receiver would get its backlog out of order.
    /// </summary>
    public bool FollowsRejection { get; init; }

    /// <summary>The receiver sent <c>Retry-After</c>, so the stuck event is not retried early.</summary>
    public bool IsThrottled { get; init; }

    /// <summary>The header is not stored, so it is assumed for the statuses that usually carry it.</summary>
    public static HookProbing Resuming(HookProgress stored) =>
        new() { IsThrottled = stored.Stuck?.Status is 429 or 503 };

    public HookProbing After(HookSend send, HookAnswer answer, DateTimeOffset now) => send.Reason switch
    {
        HookReason.Next or HookReason.Probe when answer.IsTaken => default,
        // Without a probe to send, the stuck event itself is retried on the probes' schedule.
        HookReason.Next when answer.IsOutage => Failed(now) with { IsThrottled = answer.Pause > TimeSpan.Zero },
        HookReason.Next => this with { FollowsRejection = true, IsThrottled = answer.Pause > TimeSpan.Zero },
        HookReason.Probe => Failed(now),
        HookReason.Aside or HookReason.Again => this with { FollowsRejection = false },
    };

    private HookProbing Failed(DateTimeOffset now) => this with
    {
        Tries = Tries + 1, NextTry = now + Pauses.Delay(Tries + 1, chance: 0), FollowsRejection = false,
    };
}

/// <param name="Status">the HTTP status; 0 if there was no response</param>
/// <param name="Error">empty if the event was accepted</param>
internal sealed record HookAnswer(int Status, string Error)
{
    private const int MaxLength = 200;

    public bool IsTaken => Error.Length == 0;

    /// <summary>The minimum retry delay that the receiver requested.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>The failure is known to concern the receiver and not the event, so no event may overtake it.</summary>
    public bool IsOutage { get; init; }

    public static HookAnswer Outage(string error) => new(0, Shortened(error)) { IsOutage = true };

    /// <summary>Errors are stored, so text from a receiver must be bounded.</summary>
    public static string Shortened(string error) => error.Length > MaxLength ? $"{error[..MaxLength]}…" : error;
}

/// <summary>
/// Decides what a webhook sends next, and updates its progress from the response. Events are sent in order. An event
/// that is rejected repeatedly while others are accepted is set aside, and blocks only its own object. Pure.
/// </summary>
/// <param name="log">the retained events</param>
/// <param name="fits">the webhook's event filter</param>
internal sealed class HookPlan(EventLog log, Func<ClusterEvent, bool> fits)
{
    /// <summary>Deliveries kept in the history, per outcome.</summary>
    private const int MaxHistory = 20;

    /// <summary>Objects that can be set aside. Each adds about 130 bytes to every write of the webhook.</summary>
    private const int MaxAside = 1000;

    /// <summary>From this count on, events that were set aside expire sooner, to make room for others.</summary>
    private const int ManyAside = MaxAside / 2;

    /// <summary>
    /// Attempts for one event before probing with others. One attempt suffices while objects are set aside, because
    /// the receiver is then known to accept other events.
    /// </summary>
    private const int TriesBeforeProbe = 3;

    /// <summary>How long an event is retried.</summary>
    private static readonly TimeSpan RetryPeriod = TimeSpan.FromHours(24);

    /// <summary>How long an event that was set aside is retried, while many are set aside.</summary>
    private static readonly TimeSpan ShortRetryPeriod = TimeSpan.FromMinutes(15);

    /// <summary>Caps the retry delay that the receiver requests.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromHours(1);

    private static readonly Backoff Pauses = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(10));

    /// <summary>Events by which the stored progress may lag. Far fewer than the event log retains.</summary>
    private const int MaxUnwritten = EventLog.Limit / 10;

    private static readonly TimeSpan MaxUnwrittenAge = TimeSpan.FromHours(1);

    public HookStep Next(HookProgress progress, HookProbing probing, DateTimeOffset now)
    {
        foreach (var place in progress.Again)
            if (log.Find(place) is { } requested)
                return Send(progress, HookReason.Again, requested);
            else
                progress = progress with { Again = progress.Again.Remove(place) };
        var isStuck = progress.Stuck?.NextTry > now;
        if (!isStuck)
        {
            if (log.Forgotten.IsBehind(progress.Done))
                return Send(progress, HookReason.Next, Gap());
            foreach (var one in log.Behind(progress.Done))
                if (Waits(progress.Aside, one) || !fits(one))
                    progress = progress with { Done = one.Place };
                else
                    return Send(progress, HookReason.Next, one);
            progress = progress with { Stuck = null };
        }
        else if (probing.NextTry <= now && ProbeOf(progress, probing.Tries) is { } other)
        {
            if (probing.FollowsRejection)
                return Send(progress, HookReason.Probe, other);
            if (!probing.IsThrottled)
                return Send(progress, HookReason.Next, log.Find(progress.Stuck!.Place)!);
        }
        // Events that were set aside come last: each may take a full response timeout.
        while (progress.Aside.FirstOrDefault(one => one.NextTry <= now) is { } due)
            if (log.Find(due.Place) is { } waiting)
                return Send(progress, HookReason.Aside, waiting);
            else
                progress = Ended(Released(progress, due, now), due with
                {
                    Outcome = HookOutcome.GivenUp, NextTry = null,
                    Error = $"the event is no longer retained; {due.Error}",
                });
        var probesAt = isStuck && probing.NextTry > now ? probing.NextTry : (DateTimeOffset?)null;
        return new HookStep(progress, null, WakeAt(progress, probesAt));
    }

    /// <param name="chance">a random number in [0, 1)</param>
    public HookProgress After(
        HookProgress progress, HookSend send, HookAnswer answer, DateTimeOffset now, double chance)
    {
        var place = send.Event.Place;
        var before = send.Reason == HookReason.Aside
            ? progress.Aside.First(one => one.Place == place)
            : IsSame(progress.Stuck, send.Event) ? progress.Stuck : null;
        var isCrowded = send.Reason == HookReason.Aside && progress.Aside.Length >= ManyAside;
        var tried = Tried(before, send, answer, now, isCrowded ? ShortRetryPeriod : RetryPeriod, chance);
        var isOver = tried.Outcome != HookOutcome.Waiting;
        return send.Reason switch
        {
            HookReason.Again => Ended(progress with { Again = progress.Again.Remove(place) }, tried),
            HookReason.Aside => isOver
                ? Ended(Released(progress, before!, now), tried)
                : progress with { Aside = progress.Aside.Replace(before!, tried) },
            HookReason.Probe when !answer.IsTaken => progress,
            HookReason.Probe => Ended(Overtaken(progress, place, now), tried),
            HookReason.Next => isOver
                ? Ended(progress with { Done = place, Stuck = null }, tried)
                : progress with { Stuck = tried },
        };
    }

    /// <summary>
    /// Progress past skipped events is written lazily, but before the log drops events that the next leader needs.
    /// </summary>
    public bool IsFarBehind(HookProgress written) => log.FirstBehind(written.Done) is { } first
        && (log.CountBehind(written.Done) > MaxUnwritten || log.NewestAt - first.At > MaxUnwrittenAge);

    private static HookStep Send(HookProgress progress, HookReason reason, ClusterEvent one) =>
        new(progress, new HookSend(reason, one), null);

    private static DateTimeOffset? WakeAt(HookProgress progress, DateTimeOffset? probe) =>
        progress.Aside.Select(one => one.NextTry).Append(progress.Stuck?.NextTry).Append(probe).Min();

    /// <summary>A placeholder for the events that are no longer retained.</summary>
    private ClusterEvent Gap() => new()
    {
        Place = log.Forgotten, At = log.ForgottenAt, Type = EventMapper.Daemon, Action = "history",
        Subject = "swarmnet",
    };

    private static bool IsGap(ClusterEvent one) => one.Type == EventMapper.Daemon;

    /// <summary>A gap is matched by name, because its cursor advances while it waits.</summary>
    private static bool IsSame(HookDelivery? before, ClusterEvent one) => before is not null
        && (IsGap(one) ? before.Event == NameOf(one) : before.Place == one.Place);

    private static bool Waits(ImmutableArray<HookDelivery> aside, ClusterEvent one) =>
        aside.Any(first => first.Subject == one.Subject);

    /// <summary>
    /// Picks the first event of another object. A receiver may reject all events of one type, and those come in bursts.
    /// So the probes alternate between the next event in order and the newest event of another type.
    /// </summary>
    /// <param name="tries">the number of probes so far</param>
    private ClusterEvent? ProbeOf(HookProgress progress, int tries)
    {
        var needed = progress.Aside.IsEmpty ? TriesBeforeProbe : 1;
        if (progress.Stuck is not { } stuck || stuck.Tries < needed || progress.Aside.Length >= MaxAside
            || log.Find(stuck.Place) is null)
            return null;
        var known = progress.Aside.Select(one => one.Subject).Append(stuck.Subject).ToHashSet(StringComparer.Ordinal);
        var others = new List<ClusterEvent>();
        foreach (var one in log.Behind(stuck.Place))
            if (!known.Contains(one.Subject) && fits(one))
            {
                known.Add(one.Subject);
                others.Add(one);
            }
        var (turn, half) = Math.DivRem(tries, 2);
        return others.Count == 0 ? null
            : half == 0 ? others[turn % others.Count]
            : others.FindLast(one => NameOf(one) != stuck.Event) ?? others[^1];
    }

    /// <summary>
    /// After a successful probe, sets aside the stuck event and the events that the probe skipped. If the limit is
    /// reached, the cursor stops there, and the probe's event is later sent again in order.
    /// </summary>
    private HookProgress Overtaken(HookProgress progress, EventPlace taken, DateTimeOffset now)
    {
        var (aside, done) = (progress.Aside.Add(progress.Stuck!), progress.Stuck!.Place);
        foreach (var one in log.Behind(done).TakeWhile(one => !one.Place.IsBehind(taken)))
        {
            if (one.Place != taken && fits(one) && !Waits(aside, one))
            {
                if (aside.Length == MaxAside)
                    break;
                aside = aside.Add(Due(one, now));
            }
            done = one.Place;
        }
        return progress with { Done = done, Stuck = null, Aside = aside };
    }

    /// <summary>Advances an object that was set aside to its next event, or removes it if none is left.</summary>
    private HookProgress Released(HookProgress progress, HookDelivery first, DateTimeOffset now)
    {
        var next = log.Behind(first.Place).TakeWhile(one => !one.Place.IsBehind(progress.Done))
            .FirstOrDefault(one => one.Subject == first.Subject && fits(one));
        return progress with
        {
            Aside = next is null
                ? progress.Aside.Remove(first)
                : progress.Aside.Replace(first, Due(next, now)),
        };
    }

    private static HookProgress Ended(HookProgress progress, HookDelivery delivery)
    {
        var past = progress.Past.Add(delivery);
        if (past.Count(one => one.Outcome == delivery.Outcome) > MaxHistory)
            past = past.Remove(past.First(one => one.Outcome == delivery.Outcome));
        return progress with { Past = past };
    }

    private static HookDelivery Tried(
        HookDelivery? before, HookSend send, HookAnswer answer, DateTimeOffset now, TimeSpan patience, double chance)
    {
        var tries = (before?.Tries ?? 0) + 1;
        var first = before is { Tries: > 0 } ? before.FirstTry : now;
        var isLast = send.Reason == HookReason.Again || (!IsGap(send.Event) && now - first >= patience);
        var outcome = answer.IsTaken ? HookOutcome.Delivered : isLast ? HookOutcome.GivenUp : HookOutcome.Waiting;
        var pause = Pauses.Delay(tries, chance);
        var requested = answer.Pause < MaxPause ? answer.Pause : MaxPause;
        return Of(send.Event) with
        {
            Outcome = outcome,
            Tries = tries,
            FirstTry = first,
            LastTry = now,
            NextTry = outcome == HookOutcome.Waiting ? now + (requested > pause ? requested : pause) : null,
            Status = answer.Status,
            Error = answer.Error,
        };
    }

    private static HookDelivery Due(ClusterEvent one, DateTimeOffset now) =>
        Of(one) with { FirstTry = now, LastTry = now, NextTry = now };

    private static HookDelivery Of(ClusterEvent one) => new()
    {
        Place = one.Place, Event = NameOf(one), Subject = one.Subject,
        Name = one.Attributes.GetValueOrDefault("name", ""),
    };

    private static string NameOf(ClusterEvent one) => $"{one.Type}.{one.Action}";
}
