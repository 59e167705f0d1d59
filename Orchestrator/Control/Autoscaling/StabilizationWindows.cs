namespace Orchestrator.Control.Autoscaling;

/// <summary>Keeps the replica count from flapping, as in a HorizontalPodAutoscaler. A recommendation is the count that
/// the metrics call for at one moment. The count rises only to the lowest recommendation of the scale-up window, and
/// falls only to the highest of the scale-down window.</summary>
internal sealed class StabilizationWindows(AutoscalePolicy policy)
{
    /// <summary>Data that is missing for this long restarts the window for scaling down.</summary>
    private static readonly TimeSpan LongGap = TimeSpan.FromSeconds(15);

    private readonly SlidingExtreme _lowestForScaleUp = new(policy.Up.Window, Math.Min);
    private readonly SlidingExtreme _highestForScaleDown = new(policy.Down.Window, Math.Max);
    private bool _hasSeenData; // since the start, or since the service last had no replicas
    private DateTimeOffset? _dataMissingSince;

    /// <summary>Makes the first scale-up wait for a whole window.</summary>
    public void Start(DateTimeOffset now, int current)
    {
        if (policy.Up.Window > TimeSpan.Zero)
            _lowestForScaleUp.Add(now, current);
    }

    public void RecordZeroReplicas() => _hasSeenData = false;

    /// <summary>Records a recommendation. Returns the count nearest to the current one that the windows allow, but at
    /// least the forecast's minimum.</summary>
    public int Stabilize(ScalingInput input, int recommended, bool lacksData)
    {
        var (now, current) = (input.Now, input.Current);
        _lowestForScaleUp.Add(now, recommended);
        // After a long gap, the first sample must not decide alone, so the current count stays for a whole window.
        if (!_hasSeenData || now - _dataMissingSince >= LongGap)
            _highestForScaleDown.Add(now, current);
        _hasSeenData |= !lacksData;
        _dataMissingSince = lacksData ? _dataMissingSince ?? now : null;
        // A metric without data recommends the current count, which is no evidence that so many tasks are needed.
        if (!lacksData || recommended > current)
            _highestForScaleDown.Add(now, recommended);
        // A forecast that adds tasks holds them for a whole window. One that only prevents a scale-down does not.
        _highestForScaleDown.Add(now, input.ForecastMinimum > current ? input.ForecastMinimum : 0);

        var afterScaleUp = Math.Max(current, _lowestForScaleUp.At(now));
        var afterScaleDown = Math.Min(afterScaleUp, _highestForScaleDown.At(now));
        return Math.Max(afterScaleDown, input.ForecastMinimum);
    }

    /// <summary>The minimum or maximum over a sliding time window. It keeps only values that can still win.</summary>
    private sealed class SlidingExtreme(TimeSpan window, Func<int, int, int> winnerOf)
    {
        private readonly List<(DateTimeOffset At, int Value)> _values = []; // the oldest is the current extreme

        public void Add(DateTimeOffset now, int value)
        {
            while (_values.Count > 0 && winnerOf(_values[^1].Value, value) == value)
                _values.RemoveAt(_values.Count - 1);
            _values.Add((now, value));
        }

        /// <summary>Call <see cref="Add"/> with the same time first. Values of that time never expire.</summary>
        public int At(DateTimeOffset now)
        {
            while (_values[0].At < now && now - _values[0].At >= window)
                _values.RemoveAt(0);
            return _values[0].Value;
        }
    }
}
