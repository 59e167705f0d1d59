using System.Globalization;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>All that happened. Kept only when a seed that failed is run again to be looked at.</summary>
/// <param name="unit">of simulated time, in which it is told</param>
internal sealed class Trace(Timeline time, long unit = Timeline.Tick)
{
    private readonly List<string> _lines = [];

    public void Add(FormattableString what) => _lines.Add(string.Create(CultureInfo.InvariantCulture,
        $"{(double)time.Now / unit,9:F3} {FormattableString.Invariant(what)}"));

    public string Last(int count) => string.Join('\n', _lines.TakeLast(count));
}
