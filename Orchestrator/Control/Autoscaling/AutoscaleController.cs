using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Autoscaling;

/// <summary>Evaluates each autoscaled service once a second, like a HorizontalPodAutoscaler. It stores a decision when
/// the replica count changes, and when a lasting problem begins or ends: the replica limit, a quota or missing metrics.
/// The stabilization windows are kept in memory, so they restart with each leader.</summary>
public sealed class AutoscaleController : IController
{
    /// <summary>After a scale-down, the samples need this many usage reports to show the new load per task.</summary>
    private const int SettlingReports = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MinProblemDuration = TimeSpan.FromSeconds(30);

    /// <summary>After a longer pause, or a jump of the clock, the windows lack data and restart.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, ScalingState> _tracked = new(StringComparer.Ordinal);

    public string Name => "autoscaler";

    public TableSet Watches { get; } = new(Table.Services, Table.Autoscalers);

    /// <summary>The highest replica count that the quota of a service's namespace allows.</summary>
    public Func<StateSnapshot, Service, int> Quota { get; init; } = static (_, _) => int.MaxValue;

    /// <summary>The latest result of a service's custom metric query. It must not block.</summary>
    public Func<Service, QueryResult> Query { get; init; } = static _ => QueryResult.Failed("queries are not run");

    /// <summary>The replicas that the forecast requires now, or 0. Called only with <c>predict=true</c>.</summary>
    public Func<ReconcileContext, Service, int> ForecastMinimum { get; init; } = static (_, _) => 0;

    /// <summary>The forecast's numbers for a decision's message. Called only with <c>predict=true</c>.</summary>
    public Func<ReconcileContext, Service, string> ForecastText { get; init; } = static (_, _) => "no forecast";

    /// <summary>Scale from zero: records that a node's proxy needs a task. Used only with <c>min=0</c>.</summary>
    public void Request(string key) => _tracked.GetValueOrDefault(key)?.Idle.Activate();

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var state = change.Snapshot;
        var changed = change.Keys is { } keys
            ? keys.Select(key => key.Key)
            : state.Services.Keys.Concat(state.All(StoredKinds.Autoscalers).Keys);
        return changed.Where(key => _tracked.ContainsKey(key) || state.AutoscalerOf(new(key)) is not null
            || (state.Service(new(key)) is { } service && AutoscaleOptions.Of(service.Spec) is not null));
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var (state, now) = (context.State, context.Now);
        var (service, record) = (state.Service(new(key)), state.AutoscalerOf(new(key)));
        if (service is null || AutoscaleOptions.Of(service.Spec) is not { } policy)
        {
            _tracked.Remove(key);
            Change[] conditions = service is null ? [] : [Change.Precondition(service)];
            return new(record is null ? [] : [Transaction.Of([.. conditions, Change.Delete(record)])], null);
        }
        var stored = record?.Replicas ?? (int)service.Spec.Mode.Replicas;
        var current = (int)state.ReplicasOf(service);
        var tracked = StateOf(service, policy, record, now);
        // The two differ if the stored count is outside the policy's range. That correction is recorded first.
        var decision = stored == current
            ? Evaluate(context, service, policy, tracked, current)
            : new() { At = now, From = stored, To = current, Desired = current, Cause = ScalingCause.Bounds };
        var hasProblemChanged = TrackProblem(tracked, ProblemOf(decision), record, now);
        if (decision.To == decision.From && !hasProblemChanged)
            return new([], now + Interval);
        var message = ScalingText.Of(decision, policy) + (policy.Predicts ? $"; {ForecastText(context, service)}" : "");
        // An update of a service at zero starts one task to test the new template, although no request has arrived.
        if (decision is { Cause: ScalingCause.Request, To: > 0 } && state.AwaitsVerification(service))
            message = "scaled from 0 to 1: an update is verified with one task";
        return new([TransactionFor(state, service, record, decision with { Message = message })], now + Interval);
    }

    /// <returns>whether the problem differs from the stored one, and has lasted long enough to be stored</returns>
    private static bool TrackProblem(ScalingState tracked, string problem, AutoscaleRecord? old, DateTimeOffset now)
    {
        if (problem != tracked.Problem)
            (tracked.Problem, tracked.ProblemSince) = (problem, now);
        return problem != ProblemOf(old?.Decisions.LastOrDefault())
            && now - tracked.ProblemSince >= MinProblemDuration;
    }

    private ScalingDecision Evaluate(
        ReconcileContext context, Service service, AutoscalePolicy policy, ScalingState tracked, int current)
    {
        var (state, now) = (context.State, context.Now);
        var query = policy.HasQuery ? Query(service) : QueryResult.Failed("");
        var readings = ServiceReadings.Of(state, service, context.Usage, query, now);
        var decision = tracked.Scaler.Decide(new(now, current, readings)
        {
            ForecastMinimum = policy.Predicts ? ForecastMinimum(context, service) : 0,
            IsUpdating = service.UpdateStatus is { IsInProgress: true },
            Traffic = policy.Min > 0 ? TrafficDemand.None : tracked.Idle.Next(state, service, context.Usage, now),
        });
        if (decision.To > 0 && decision.To < current && HasJustScaledDown(context, service))
            return decision with { To = current, Limit = ScalingLimit.Stabilization };
        if (decision.To <= current)
            return decision;
        var allowed = Math.Max(Quota(state, service), current);
        return allowed < decision.To ? decision with { To = allowed, Limit = ScalingLimit.Quota } : decision;
    }

    /// <summary>Whether the samples may still predate the last scale-down. With a short stabilization window, they
    /// would otherwise cause another scale-down every second.</summary>
    private static bool HasJustScaledDown(ReconcileContext context, Service service) =>
        context.State.AutoscalerOf(service.Id)?.Decisions.LastOrDefault(past => past.To < past.From) is { } last
        && (context.Now - last.At).Duration() < SettlingReports * context.Usage.Period;

    private ScalingState StateOf(Service service, AutoscalePolicy policy, AutoscaleRecord? record, DateTimeOffset now)
    {
        var policyText = AutoscaleOptions.Policy.TextIn(service.Spec)!;
        if (!_tracked.TryGetValue(service.Key, out var tracked) || tracked.Policy != policyText
            || now < tracked.EvaluatedAt || now - tracked.EvaluatedAt > MaxPause)
        {
            _tracked[service.Key] = tracked = new(policyText, new Autoscaler(policy)) { ProblemSince = now };
            // Another leader's clock may have been ahead.
            foreach (var decision in (record?.Decisions ?? []).Where(decision => decision.At <= now))
                tracked.Scaler.Replay(decision);
        }
        tracked.EvaluatedAt = now;
        return tracked;
    }

    /// <summary>A key that identifies the decision's problem, to detect changes; empty if it has none.</summary>
    private static string ProblemOf(ScalingDecision? decision)
    {
        if (decision is null)
            return "";
        var limit = decision.Limit is ScalingLimit.Maximum or ScalingLimit.Quota ? decision.Limit.ToString() : "";
        return limit + string.Concat(decision.Metrics.Select(metric => metric.Problem));
    }

    private static Transaction TransactionFor(
        StateSnapshot state, Service service, AutoscaleRecord? old, ScalingDecision decision)
    {
        // A decision without a change only reports a problem, which the new decision supersedes.
        var earlier = (old?.Decisions ?? []).Where(past => past.From != past.To);
        var record = new AutoscaleRecord
        {
            ServiceId = service.Id,
            Meta = old?.Meta.Touched(decision.At) ?? ObjectMeta.New(decision.At),
            Namespace = service.Namespace,
            Replicas = decision.To,
            StartTime = TaskStartTime.Of(state, service.Id),
            Port = decision is { From: > 0, To: 0 } ? TargetPorts.PortToCache(state, service) : old?.Port,
            Decisions = [.. earlier.Append(decision).TakeLast(AutoscaleRecord.KeptDecisions)],
        };
        List<Change> changes =
            [Change.Precondition(service), old is null ? Change.Create(record) : Change.Update(record)];
        // Updating the namespace serializes this write with others that consume its quota.
        if (decision.To > decision.From
            && state.All(StoredKinds.Namespaces).TryGetValue(Namespaces.FromStored(service.Namespace), out var ns))
            changes.Add(ns.Quota.IsUnlimited ? Change.Precondition(ns) : Change.Update(ns));
        return new Transaction { Changes = [.. changes], At = decision.At };
    }

    private sealed record ScalingState(string Policy, Autoscaler Scaler)
    {
        public IdleTimer Idle { get; } = new();

        public DateTimeOffset EvaluatedAt { get; set; }

        public string Problem { get; set; } = "";

        public DateTimeOffset ProblemSince { get; set; }
    }
}
