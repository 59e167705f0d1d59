using System.Globalization;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>The event log. It is recorded only when a failed seed is run again.</summary>
/// <param name="unit">The unit of simulated time in which timestamps are printed.</param>
internal sealed class Trace(Timeline time, long unit = Timeline.Tick)
{
    private readonly List<string> _lines = [];

    public void Add(FormattableString what) => _lines.Add(string.Create(CultureInfo.InvariantCulture,
        $"{(double)time.Now / unit,9:F3} {FormattableString.Invariant(what)}"));

    public string Last(int count) => string.Join('\n', _lines.TakeLast(count));
}
