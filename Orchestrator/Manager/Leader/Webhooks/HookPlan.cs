using Orchestrator.Control.Store;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Why an event is sent now.</summary>
internal enum HookReason
{
    /// <summary>All before it are through.</summary>
    Next,

    /// <summary>To find out whether the address takes others than the one that is stuck.</summary>
    Probe,

    /// <summary>It is the first of an object that the others do not wait for.</summary>
    Aside,

    /// <summary>Somebody wants it once more.</summary>
    Again,
}

internal sealed record HookSend(HookReason Reason, ClusterEvent Event);

/// <param name="Progress">with what needs no sending behind it</param>
/// <param name="Send">null: nothing now</param>
/// <param name="WakeAt">when to look again although nothing happens; null: never</param>
internal sealed record HookStep(HookProgress Progress, HookSend? Send, DateTimeOffset? WakeAt);

/// <summary>Looks for an event that the address takes while another one is stuck.</summary>
/// <param name="Tries">in vain</param>
/// <param name="NextTry">not before that</param>
internal readonly record struct HookProbing(int Tries, DateTimeOffset NextTry)
{
    /// <summary>Shorter than those of one event: all others wait for this.</summary>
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

/// <param name="Status">of HTTP; 0: no answer came</param>
/// <param name="Error">empty when the event was taken</param>
internal sealed record HookAnswer(int Status, string Error)
{
    private const int LongestError = 200;

    public bool IsTaken => Error.Length == 0;

    /// <summary>The address wants no other try before that.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>The failure is known to concern the receiver and not the event, so no event may overtake it.</summary>
    public bool IsOutage { get; init; }

    public static HookAnswer Outage(string error) => new(0, Shortened(error)) { IsOutage = true };

    /// <summary>Errors are stored, so text from a receiver must be bounded.</summary>
    public static string Shortened(string error) => error.Length > LongestError ? $"{error[..LongestError]}…" : error;
}

/// <summary>
/// What a hook sends next, and what follows from the answer. Events go out in their order. One that is refused again
/// and again while others are taken holds up its own object only. Pure.
/// </summary>
/// <param name="log">what has happened</param>
/// <param name="fits">which events the hook wants</param>
internal sealed class HookPlan(EventLog log, Func<ClusterEvent, bool> fits)
{
    /// <summary>Of deliveries that came through, and of those that did not.</summary>
    private const int MostPast = 20;

    /// <summary>Objects that others do not wait for. Each write of the hook has some 130 bytes of each.</summary>
    private const int MostAside = 1000;

    /// <summary>From here on their events are given up sooner, so that there is room for others.</summary>
    private const int ManyAside = MostAside / 2;

    /// <summary>
    /// Of one event, before it is found out whether others are taken. Once is enough while some wait aside: that the
    /// address takes others is known.
    /// </summary>
    private const int TriesBeforeProbe = 3;

    /// <summary>As long as an event is tried.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromHours(24);

    /// <summary>The same for those aside, while they are many.</summary>
    private static readonly TimeSpan CrowdedPatience = TimeSpan.FromMinutes(15);

    /// <summary>However long the address wants to be left alone.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromHours(1);

    private static readonly Backoff Pauses = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(10));

    /// <summary>How far what is written may be behind: much less than the log forgets.</summary>
    private const int MostUnwritten = EventLog.Limit / 10;

    private static readonly TimeSpan LongestUnwritten = TimeSpan.FromHours(1);

    public HookStep Next(HookProgress progress, HookProbing probing, DateTimeOffset now)
    {
        foreach (var place in progress.Again)
            if (log.Find(place) is { } asked)
                return Send(progress, HookReason.Again, asked);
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
        // Behind the others: each of these may cost as long as an answer is waited for.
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
        var tried = Tried(before, send, answer, now, isCrowded ? CrowdedPatience : Patience, chance);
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
    /// What was only passed over need not be written at once, but the next leader must find all that is behind it.
    /// </summary>
    public bool IsFarBehind(HookProgress written) => log.FirstBehind(written.Done) is { } first
        && (log.CountBehind(written.Done) > MostUnwritten || log.NewestAt - first.At > LongestUnwritten);

    private static HookStep Send(HookProgress progress, HookReason reason, ClusterEvent one) =>
        new(progress, new HookSend(reason, one), null);

    private static DateTimeOffset? WakeAt(HookProgress progress, DateTimeOffset? probe) =>
        progress.Aside.Select(one => one.NextTry).Append(progress.Stuck?.NextTry).Append(probe).Min();

    /// <summary>Stands for all that is not kept any more.</summary>
    private ClusterEvent Gap() => new()
    {
        Place = log.Forgotten, At = log.ForgottenAt, Type = EventMapper.Daemon, Action = "history",
        Subject = "swarmnet",
    };

    private static bool IsGap(ClusterEvent one) => one.Type == EventMapper.Daemon;

    /// <summary>A gap grows while it waits.</summary>
    private static bool IsSame(HookDelivery? before, ClusterEvent one) => before is not null
        && (IsGap(one) ? before.Event == NameOf(one) : before.Place == one.Place);

    private static bool Waits(ImmutableArray<HookDelivery> aside, ClusterEvent one) =>
        aside.Any(first => first.Subject == one.Subject);

    /// <summary>
    /// The first event of another object. Whoever refuses one may refuse all of its kind, and many of a kind happen at
    /// once: so at each try it is another one, by turns the next in their order and the newest of another kind.
    /// </summary>
    /// <param name="tries">of other events so far</param>
    private ClusterEvent? ProbeOf(HookProgress progress, int tries)
    {
        var needed = progress.Aside.IsEmpty ? TriesBeforeProbe : 1;
        if (progress.Stuck is not { } stuck || stuck.Tries < needed || progress.Aside.Length >= MostAside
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
    /// The address takes events, but not the one that is stuck: nobody waits for that, nor for those that were passed
    /// over. Where there is no room for these the way ends, and the one that was taken comes once more in its turn.
    /// </summary>
    private HookProgress Overtaken(HookProgress progress, EventPlace taken, DateTimeOffset now)
    {
        var (aside, done) = (progress.Aside.Add(progress.Stuck!), progress.Stuck!.Place);
        foreach (var one in log.Behind(done).TakeWhile(one => !one.Place.IsBehind(taken)))
        {
            if (one.Place != taken && fits(one) && !Waits(aside, one))
            {
                if (aside.Length == MostAside)
                    break;
                aside = aside.Add(Due(one, now));
            }
            done = one.Place;
        }
        return progress with { Done = done, Stuck = null, Aside = aside };
    }

    /// <summary>The next event of that object is its first one now, or nothing of it is left to wait.</summary>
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
        if (past.Count(one => one.Outcome == delivery.Outcome) > MostPast)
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
        var asked = answer.Pause < LongestPause ? answer.Pause : LongestPause;
        return Of(send.Event) with
        {
            Outcome = outcome,
            Tries = tries,
            FirstTry = first,
            LastTry = now,
            NextTry = outcome == HookOutcome.Waiting ? now + (asked > pause ? asked : pause) : null,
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
