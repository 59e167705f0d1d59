namespace Orchestrator.Control.Autoscaling;

/// <summary>The maximum over a sliding time window. It keeps only values that can still become the maximum.</summary>
internal sealed class SlidingMaximum(TimeSpan window)
{
    /// <summary>Oldest and largest first.</summary>
    private readonly List<(DateTimeOffset At, int Value)> _values = [];

    public void Add(DateTimeOffset now, int value)
    {
        while (_values.Count > 0 && _values[^1].Value <= value)
            _values.RemoveAt(_values.Count - 1);
        _values.Add((now, value));
    }

    /// <summary>Call <see cref="Add"/> with the same time first. Values of that time never count as expired.</summary>
    public int At(DateTimeOffset now)
    {
        while (_values[0].At < now && now - _values[0].At >= window)
            _values.RemoveAt(0);
        return _values[0].Value;
    }
}
