namespace Orchestrator.Control.Autoscaling;

/// <param name="Current">the count in effect, with tasks that are not ready yet</param>
/// <param name="Readings">one for each target of the policy</param>
public sealed record ScalingInput(DateTimeOffset Now, int Current, ImmutableArray<MetricReading> Readings)
{
    /// <summary>The minimum replicas that a load forecast (predictive scaling) requires now; 0 without one.</summary>
    public int ForecastMinimum { get; init; }

    /// <summary>Tasks are being replaced, which holds back scaling down.</summary>
    public bool IsUpdating { get; init; }

    /// <summary>Only read with a minimum of 0.</summary>
    public TrafficDemand Traffic { get; init; }
}

/// <summary>Whether the request traffic allows a service with a minimum of 0 to scale to zero.</summary>
public enum TrafficDemand
{
    /// <summary>A service at zero stays there, and any other keeps at least one task.</summary>
    None,

    /// <summary>The service may go to zero now.</summary>
    Idle,

    /// <summary>The service must have a task now.</summary>
    Wanted,
}

/// <summary>
/// The algorithm of Kubernetes' HorizontalPodAutoscaler for one service and one policy. The metric that needs the most
/// replicas sets the desired count. The policy's range, stabilization windows and rate limits then restrict it. A new
/// instance does not scale down before it has seen a whole window of data.
/// </summary>
public sealed class Autoscaler(AutoscalePolicy policy)
{
    private readonly StabilizationWindows _windows = new(policy);
    private readonly ScalingRates _rateLimits = new(policy);
    private ScalingInput? _last;

    /// <summary>Counts a decision of an earlier instance against the rate limits. Replay the oldest first.</summary>
    public void Replay(ScalingDecision decision) => _rateLimits.Add(decision.At, decision.To - decision.From);

    /// <summary>Time must not go back. The caller need not apply the decision, because the rate limits count only the
    /// changes of <see cref="ScalingInput.Current"/> between calls.</summary>
    public ScalingDecision Decide(ScalingInput input)
    {
        if (_last is null)
            _windows.Start(input.Now, input.Current);
        else
            _rateLimits.Add(_last.Now, input.Current - _last.Current);
        _last = input;
        var decision = input.Current == 0 ? FromZero(input) : FromMetrics(input);
        return decision.To > policy.Max
            ? AtMost(decision, policy.Max, ScalingLimit.Maximum)
            : AtLeast(decision, policy.Min, ScalingLimit.Minimum);
    }

    private ScalingDecision FromZero(ScalingInput input)
    {
        _windows.RecordZeroReplicas();
        var (cause, desired) = input switch
        {
            { ForecastMinimum: > 0 } => (ScalingCause.Forecast, input.ForecastMinimum),
            { Traffic: TrafficDemand.Wanted } => (ScalingCause.Request, 1),
            _ => (ScalingCause.Idle, 0),
        };
        var (allowed, limit) = policy.Up.Select == RateSelection.Disabled
            ? (0, ScalingLimit.Disabled)
            : (_rateLimits.Limit(input.Now, 0, desired), ScalingLimit.Rate);
        // The first task is never held back, because requests wait for it.
        var to = Math.Min(desired, Math.Max(allowed, 1));
        return new()
        {
            At = input.Now, To = to, Desired = desired, Cause = cause, Limit = to < desired ? limit : ScalingLimit.None,
        };
    }

    private ScalingDecision FromMetrics(ScalingInput input)
    {
        var (now, current) = (input.Now, input.Current);
        ImmutableArray<MetricVerdict> metrics =
            [.. input.Readings.Select(reading => reading.Evaluate(policy, current))];
        var measured = metrics.Select(metric => metric.Replicas).DefaultIfEmpty().Max();
        var lacksData = metrics.Any(metric => metric.Problem.Length > 0);
        var decision = new ScalingDecision
        {
            At = now, From = current, Metrics = metrics, Desired = Math.Max(measured, input.ForecastMinimum),
            Cause = input.ForecastMinimum > measured ? ScalingCause.Forecast : ScalingCause.Metrics,
        };
        var stable = _windows.Stabilize(input, measured, lacksData);
        var mayScaleToZero = policy.Min == 0 && policy.Down.Select != RateSelection.Disabled;
        var isIdle = input is { Traffic: TrafficDemand.Idle, ForecastMinimum: 0, IsUpdating: false } && measured <= 1;
        if (mayScaleToZero && isIdle && !lacksData)
            return decision with { To = 0, Desired = 0, Cause = ScalingCause.Idle };
        return ApplyLimits(decision with { To = decision.Desired }, input, stable, lacksData);
    }

    /// <summary>Each limit may override the earlier ones. The decision reports the last that changed it.</summary>
    private ScalingDecision ApplyLimits(ScalingDecision decision, ScalingInput input, int stable, bool lacksData)
    {
        var (now, current) = (input.Now, input.Current);
        decision = AtLeast(decision, Math.Max(policy.Min, 1), ScalingLimit.Minimum);
        decision = AtMost(decision, policy.Max, ScalingLimit.Maximum);
        if (lacksData && decision.Desired <= current)
            return decision with { To = current, Limit = ScalingLimit.MissingData };
        decision = decision.To > current
            ? AtMost(decision, stable, ScalingLimit.Stabilization)
            : AtLeast(decision, Math.Min(stable, current), ScalingLimit.Stabilization);
        if (input.IsUpdating)
            decision = AtLeast(decision, current, ScalingLimit.Update);
        var rules = decision.To > current ? policy.Up : policy.Down;
        if (rules.Select == RateSelection.Disabled)
            decision = Exactly(decision, current, ScalingLimit.Disabled);
        return Exactly(decision, _rateLimits.Limit(now, current, decision.To), ScalingLimit.Rate);
    }

    private static ScalingDecision AtLeast(ScalingDecision decision, int count, ScalingLimit limit) =>
        Exactly(decision, Math.Max(decision.To, count), limit);

    private static ScalingDecision AtMost(ScalingDecision decision, int count, ScalingLimit limit) =>
        Exactly(decision, Math.Min(decision.To, count), limit);

    private static ScalingDecision Exactly(ScalingDecision decision, int count, ScalingLimit limit) =>
        count == decision.To ? decision : decision with { To = count, Limit = limit };
}
