namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>Reports the results of one binary.</summary>
/// <param name="ours">for a baseline: the results of the binary under test, which are also reported relative to these</param>
internal sealed class FleetFigures(string prefix, FleetFigures? ours = null)
{
    private readonly Dictionary<string, double> _values = [];

    public void Report(string name, double value, string unit)
    {
        _values[name] = value;
        Figures.Report($"{prefix}.{name}", value, unit);
        if (ours is not null && ours._values.TryGetValue(name, out var own) && value > 0)
            Figures.Report($"fleet.ratio.{name}", own / value, "x");
    }
}
