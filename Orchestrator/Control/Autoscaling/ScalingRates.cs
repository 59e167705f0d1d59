namespace Orchestrator.Control.Autoscaling;

/// <summary>Limits how fast a replica count changes, like the scaling policies of a HorizontalPodAutoscaler.</summary>
internal sealed class ScalingRates(AutoscalePolicy policy)
{
    private readonly TimeSpan _retention = policy.Up.Rates.Concat(policy.Down.Rates).Max(rate => rate.Period);
    private readonly Queue<(DateTimeOffset At, int Added)> _changes = [];

    public void Add(DateTimeOffset at, int added)
    {
        while (_changes.TryPeek(out var oldest) && at - oldest.At >= _retention)
            _changes.Dequeue();
        if (added != 0)
            _changes.Enqueue((at, added));
    }

    /// <returns>the count between the current and the desired one that the rates allow now</returns>
    public int Limit(DateTimeOffset now, int current, int desired)
    {
        if (desired == current)
            return current;
        var sign = Math.Sign(desired - current);
        var rules = sign > 0 ? policy.Up : policy.Down;
        var steps = rules.Rates.Select(RemainingChange);
        var maxStep = rules.Select == RateSelection.Min ? steps.Min() : steps.Max();
        return current + sign * (int)Math.Clamp(maxStep, 0, Math.Abs(desired - current));

        long RemainingChange(ScalingRate rate)
        {
            var added = _changes.Where(change => now - change.At < rate.Period).Sum(change => (long)change.Added);
            var countAtPeriodStart = current - added;
            // A percentage of zero replicas would allow nothing.
            var allowed = rate.IsPercent ? (Math.Max(countAtPeriodStart, 1) * rate.Amount + 99) / 100 : rate.Amount;
            return allowed - sign * added;
        }
    }
}
