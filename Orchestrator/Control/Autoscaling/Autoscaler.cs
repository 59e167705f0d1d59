using Orchestrator.Core.Options;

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
/// The algorithm of Kubernetes' HorizontalPodAutoscaler for one service and one policy. It remembers recent
/// recommendations and changes. A new instance does not scale down before it has seen a whole window of data.
/// </summary>
public sealed class Autoscaler(AutoscalePolicy policy)
{
    /// <summary>Data that is missing for this long restarts the window for scaling down.</summary>
    private static readonly TimeSpan LongGap = TimeSpan.FromSeconds(15);

    private readonly SlidingMaximum _highestRecommendation = new(policy.Down.Window);

    /// <summary>The lowest recommendation in the scale-up window, stored as negated counts.</summary>
    private readonly SlidingMaximum _negatedLowestRecommendation = new(policy.Up.Window);

    private readonly ScalingRates _rateLimits = new(policy);
    private ScalingInput? _last;

    /// <summary>Null while there is data. MinValue (at startup and at zero replicas) counts as a long gap.</summary>
    private DateTimeOffset? _dataMissingSince = DateTimeOffset.MinValue;

    /// <summary>Counts a decision of an earlier instance against the rate limits. Replay the oldest first.</summary>
    public void Replay(ScalingDecision decision) => _rateLimits.Add(decision.At, decision.To - decision.From);

    /// <summary>Time must not go back. Rate limits count observed changes, so the result may be ignored.</summary>
    public ScalingDecision Decide(ScalingInput input)
    {
        if (_last is not null)
            _rateLimits.Add(_last.Now, input.Current - _last.Current);
        else if (policy.Up.Window > TimeSpan.Zero)
            _negatedLowestRecommendation.Add(input.Now, -input.Current); // at first, scaling up waits a whole window
        _last = input;
        var decision = input.Current == 0 ? FromZero(input) : FromMetrics(input);
        if (decision.To > policy.Max)
            return decision with { To = policy.Max, Limit = ScalingLimit.Maximum };
        return decision.To < policy.Min ? decision with { To = policy.Min, Limit = ScalingLimit.Minimum } : decision;
    }

    private ScalingDecision FromZero(ScalingInput input)
    {
        _dataMissingSince = DateTimeOffset.MinValue;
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
        var stable = Stabilize(input, measured, lacksData);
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
        AdjustTo(Math.Max(decision.To, Math.Max(policy.Min, 1)), ScalingLimit.Minimum);
        AdjustTo(Math.Min(decision.To, policy.Max), ScalingLimit.Maximum);
        if (lacksData && decision.Desired <= current)
            return decision with { To = current, Limit = ScalingLimit.MissingData };
        var stabilized = decision.To > current
            ? Math.Min(decision.To, stable)
            : Math.Max(decision.To, Math.Min(stable, current));
        AdjustTo(stabilized, ScalingLimit.Stabilization);
        if (input.IsUpdating)
            AdjustTo(Math.Max(decision.To, current), ScalingLimit.Update);
        var rules = decision.To > current ? policy.Up : policy.Down;
        if (rules.Select == RateSelection.Disabled)
            AdjustTo(current, ScalingLimit.Disabled);
        AdjustTo(_rateLimits.Limit(now, current, decision.To), ScalingLimit.Rate);
        return decision;

        void AdjustTo(int count, ScalingLimit limit) =>
            decision = count == decision.To ? decision : decision with { To = count, Limit = limit };
    }

    /// <summary>The count nearest to the current one that all recommendations within the windows agree on.</summary>
    private int Stabilize(ScalingInput input, int measured, bool lacksData)
    {
        var (now, current) = (input.Now, input.Current);
        if (now - _dataMissingSince >= LongGap)
            _highestRecommendation.Add(now, current);
        _dataMissingSince = lacksData ? _dataMissingSince ?? now : null;
        // A metric without data recommends the current count, which is no evidence that so many tasks are needed.
        if (!lacksData || measured > current)
            _highestRecommendation.Add(now, measured);
        // A forecast that adds tasks holds them for a whole window. One that only prevents a scale-down does not.
        _highestRecommendation.Add(now, input.ForecastMinimum > current ? input.ForecastMinimum : 0);
        _negatedLowestRecommendation.Add(now, -measured);
        var raised = Math.Max(current, -_negatedLowestRecommendation.At(now));
        return Math.Max(Math.Min(raised, _highestRecommendation.At(now)), input.ForecastMinimum);
    }
}
