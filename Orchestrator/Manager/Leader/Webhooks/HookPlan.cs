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

    public HookProbing After(HookSend send, HookAnswer result, DateTimeOffset now) => send.Reason switch
    {
        HookReason.Next or HookReason.Probe when result.IsTaken => default,
        // Without a probe to send, the stuck event itself is retried on the probes' schedule.
        HookReason.Next when result.IsOutage => Failed(now) with { IsThrottled = result.Pause > TimeSpan.Zero },
        HookReason.Next => this with { FollowsRejection = true, IsThrottled = result.Pause > TimeSpan.Zero },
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
/// <param name="matches">the webhook's event filter</param>
internal sealed class HookPlan(EventLog log, Func<ClusterEvent, bool> matches)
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

    private static readonly TimeSpan MaxPause = TimeSpan.FromHours(1);

    private static readonly Backoff Pauses = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(10));

    /// <summary>Events by which the stored progress may lag. Far fewer than the event log retains.</summary>
    private const int MaxUnwritten = EventLog.Limit / 10;

    private static readonly TimeSpan MaxUnwrittenAge = TimeSpan.FromHours(1);

    /// <summary>Picks, in this order: a redelivery, the next event or a probe, and an event set aside.</summary>
    public HookStep Next(HookProgress progress, HookProbing probing, DateTimeOffset now)
    {
        foreach (var cursor in progress.Again)
            if (log.Find(cursor) is { } requested)
                return Send(progress, HookReason.Again, requested);
            else
                progress = progress with { Again = progress.Again.Remove(cursor) };
        var isStuck = progress.Stuck?.NextTry > now;
        if (!isStuck)
        {
            if (log.Forgotten.IsBehind(progress.Done))
                return Send(progress, HookReason.Next, Gap());
            foreach (var item in log.Behind(progress.Done))
                if (IsBlocked(progress.Aside, item) || !matches(item))
                    progress = progress with { Done = item.Place };
                else
                    return Send(progress, HookReason.Next, item);
            progress = progress with { Stuck = null };
        }
        else if (probing.NextTry <= now && ProbeOf(progress, probing.Tries) is { } other)
        {
            if (probing.FollowsRejection)
                return Send(progress, HookReason.Probe, other);
            if (!probing.IsThrottled)
                return Send(progress, HookReason.Next, log.Find(progress.Stuck!.Place)!);
        }
        return NextAside(progress, isStuck && probing.NextTry > now ? probing.NextTry : null, now);
    }

    /// <summary>Events that were set aside come last, because each may take a full response timeout.</summary>
    private HookStep NextAside(HookProgress progress, DateTimeOffset? probesAt, DateTimeOffset now)
    {
        while (progress.Aside.FirstOrDefault(item => item.NextTry <= now) is { } due)
            if (log.Find(due.Place) is { } waiting)
                return Send(progress, HookReason.Aside, waiting);
            else
                progress = AddToHistory(Released(progress, due, now), due with
                {
                    Outcome = HookOutcome.GivenUp, NextTry = null,
                    Error = $"the event is no longer retained; {due.Error}",
                });
        return new HookStep(progress, null, WakeAt(progress, probesAt));
    }

    /// <param name="chance">a random number in [0, 1)</param>
    public HookProgress After(
        HookProgress progress, HookSend send, HookAnswer result, DateTimeOffset now, double chance)
    {
        var cursor = send.Event.Place;
        var stuck = IsSame(progress.Stuck, send.Event) ? progress.Stuck : null;
        var before = send.Reason == HookReason.Aside ? progress.Aside.First(item => item.Place == cursor) : stuck;
        var isCrowded = send.Reason == HookReason.Aside && progress.Aside.Length >= ManyAside;
        var tried = RecordAttempt(before, send, result, now, isCrowded ? ShortRetryPeriod : RetryPeriod, chance);
        var isOver = tried.Outcome != HookOutcome.Waiting;
        return send.Reason switch
        {
            HookReason.Again => AddToHistory(progress with { Again = progress.Again.Remove(cursor) }, tried),
            HookReason.Aside => isOver
                ? AddToHistory(Released(progress, before!, now), tried)
                : progress with { Aside = progress.Aside.Replace(before!, tried) },
            HookReason.Probe when !result.IsTaken => progress,
            HookReason.Probe => AddToHistory(SetAside(progress, cursor, now), tried),
            HookReason.Next => isOver
                ? AddToHistory(progress with { Done = cursor, Stuck = null }, tried)
                : progress with { Stuck = tried },
        };
    }

    /// <summary>
    /// Progress past skipped events is written lazily, but before the log drops events that the next leader needs.
    /// </summary>
    public bool LagsTooFar(HookProgress written) => log.FirstBehind(written.Done) is { } first
        && (log.CountBehind(written.Done) > MaxUnwritten || log.NewestAt - first.At > MaxUnwrittenAge);

    private static HookStep Send(HookProgress progress, HookReason reason, ClusterEvent item) =>
        new(progress, new HookSend(reason, item), null);

    private static DateTimeOffset? WakeAt(HookProgress progress, DateTimeOffset? probe) =>
        progress.Aside.Select(item => item.NextTry).Append(progress.Stuck?.NextTry).Append(probe).Min();

    /// <summary>A placeholder for the events that are no longer retained.</summary>
    private ClusterEvent Gap() => new()
    {
        Place = log.Forgotten, At = log.ForgottenAt, Type = EventMapper.Daemon, Action = "history",
        Subject = "swarmnet",
    };

    private static bool IsGap(ClusterEvent item) => item.Type == EventMapper.Daemon;

    /// <summary>A gap is matched by name, because its cursor advances while it waits.</summary>
    private static bool IsSame(HookDelivery? before, ClusterEvent item) => before is not null
        && (IsGap(item) ? before.Event == NameOf(item) : before.Place == item.Place);

    private static bool IsBlocked(ImmutableArray<HookDelivery> aside, ClusterEvent item) =>
        aside.Any(first => first.Subject == item.Subject);

    /// <summary>
    /// Picks the first event of another object. A receiver may reject all events of one type, and those come in bursts.
    /// So the probes alternate between the next event in order and the newest event of another type.
    /// </summary>
    private ClusterEvent? ProbeOf(HookProgress progress, int tries)
    {
        var needed = progress.Aside.IsEmpty ? TriesBeforeProbe : 1;
        if (progress.Stuck is not { } stuck || stuck.Tries < needed || progress.Aside.Length >= MaxAside
            || log.Find(stuck.Place) is null)
            return null;
        var known = progress.Aside.Select(item => item.Subject).Append(stuck.Subject).ToHashSet(StringComparer.Ordinal);
        var others = new List<ClusterEvent>();
        foreach (var item in log.Behind(stuck.Place))
            if (!known.Contains(item.Subject) && matches(item))
            {
                known.Add(item.Subject);
                others.Add(item);
            }
        if (others.Count == 0)
            return null;
        var (round, parity) = Math.DivRem(tries, 2);
        return parity == 0
            ? others[round % others.Count]
            : others.FindLast(item => NameOf(item) != stuck.Event) ?? others[^1];
    }

    /// <summary>
    /// After a successful probe, sets aside the stuck event and the events that the probe skipped. If the limit is
    /// reached, the cursor stops there, and the probe's event is later sent again in order.
    /// </summary>
    private HookProgress SetAside(HookProgress progress, EventPlace taken, DateTimeOffset now)
    {
        var (aside, done) = (progress.Aside.Add(progress.Stuck!), progress.Stuck!.Place);
        foreach (var item in log.Behind(done).TakeWhile(item => !item.Place.IsBehind(taken)))
        {
            if (item.Place != taken && matches(item) && !IsBlocked(aside, item))
            {
                if (aside.Length == MaxAside)
                    break;
                aside = aside.Add(Due(item, now));
            }
            done = item.Place;
        }
        return progress with { Done = done, Stuck = null, Aside = aside };
    }

    /// <summary>Advances an object that was set aside to its next event, or removes it if none is left.</summary>
    private HookProgress Released(HookProgress progress, HookDelivery first, DateTimeOffset now)
    {
        var next = log.Behind(first.Place).TakeWhile(item => !item.Place.IsBehind(progress.Done))
            .FirstOrDefault(item => item.Subject == first.Subject && matches(item));
        return progress with
        {
            Aside = next is null
                ? progress.Aside.Remove(first)
                : progress.Aside.Replace(first, Due(next, now)),
        };
    }

    private static HookProgress AddToHistory(HookProgress progress, HookDelivery delivery)
    {
        var past = progress.Past.Add(delivery);
        if (past.Count(item => item.Outcome == delivery.Outcome) > MaxHistory)
            past = past.Remove(past.First(item => item.Outcome == delivery.Outcome));
        return progress with { Past = past };
    }

    private static HookDelivery RecordAttempt(
        HookDelivery? before, HookSend send, HookAnswer result, DateTimeOffset now, TimeSpan period, double chance)
    {
        var tries = (before?.Tries ?? 0) + 1;
        var first = before is { Tries: > 0 } ? before.FirstTry : now;
        var isLast = send.Reason == HookReason.Again || (!IsGap(send.Event) && now - first >= period);
        var onFailure = isLast ? HookOutcome.GivenUp : HookOutcome.Waiting;
        var outcome = result.IsTaken ? HookOutcome.Delivered : onFailure;
        var pause = Pauses.Delay(tries, chance);
        var requested = result.Pause < MaxPause ? result.Pause : MaxPause;
        return Of(send.Event) with
        {
            Outcome = outcome,
            Tries = tries,
            FirstTry = first,
            LastTry = now,
            NextTry = outcome == HookOutcome.Waiting ? now + (requested > pause ? requested : pause) : null,
            Status = result.Status,
            Error = result.Error,
        };
    }

    private static HookDelivery Due(ClusterEvent item, DateTimeOffset now) =>
        Of(item) with { FirstTry = now, LastTry = now, NextTry = now };

    private static HookDelivery Of(ClusterEvent item) => new()
    {
        Place = item.Place, Event = NameOf(item), Subject = item.Subject,
        Name = item.Attributes.GetValueOrDefault("name", ""),
    };

    private static string NameOf(ClusterEvent item) => $"{item.Type}.{item.Action}";
}
