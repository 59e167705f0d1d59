namespace Orchestrator.Tests.Support.Autoscaling.Forecasting;

/// <summary>
/// The algorithm and default behavior in Kubernetes' page "Horizontal Pod Autoscaling", for one CPU target. It shares
/// no code with the product.
/// </summary>
internal sealed class ReferenceHpa
{
    private const double Tolerance = 0.1;
    private static readonly TimeSpan DownscaleStabilization = TimeSpan.FromMinutes(5);
    private readonly Queue<(TimeSpan At, int Replicas)> _recommendations = new();

    public int Scale(ReplaySample sample)
    {
        var recommended = Recommend(sample);
        _recommendations.Enqueue((sample.At, recommended));
        while (sample.At - _recommendations.Peek().At >= DownscaleStabilization)
            _recommendations.Dequeue();
        // The scale-up policies allow 100 % or 4 pods per 15 s, which is one sampling period.
        var replicas = recommended > sample.Replicas
            ? Math.Min(recommended, Math.Max(2 * sample.Replicas, sample.Replicas + 4))
            : Math.Min(sample.Replicas, _recommendations.Max(earlier => earlier.Replicas));
        return Math.Clamp(replicas, LoadReplay.Min, LoadReplay.Max);
    }

    private static int Recommend(ReplaySample sample)
    {
        var ratio = sample.CpuPerTask / LoadReplay.Target;
        if (ratio <= 1)
            return ratio >= 1 - Tolerance ? sample.Replicas : (int)Math.Ceiling(ratio * sample.Ready);
        // Pods that are not ready count as idle. No action follows if that reverses the direction.
        var dampened = ratio * sample.Ready / sample.Replicas;
        return dampened <= 1 + Tolerance ? sample.Replicas : (int)Math.Ceiling(dampened * sample.Replicas);
    }
}
