using System.Diagnostics;
using System.Globalization;
using Orchestrator.Tests.Benchmarks.DaemonHost;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>Time and memory used up to one point of a run.</summary>
/// <param name="Tasks">running tasks</param>
/// <param name="Managers">memory of each manager in MB, the leader first</param>
/// <param name="Nodes">memory of this process, which hosts all nodes, in MB</param>
/// <param name="LeaderSeconds">the leader's CPU time</param>
internal sealed record FleetReading(
    long Tasks, double Seconds, ImmutableArray<double> Managers, double Nodes, double LeaderSeconds)
{
    /// <param name="start">a timestamp</param>
    public static FleetReading Of(Fleet fleet, long start) => new(
        fleet.Nodes.Confirmed, Stopwatch.GetElapsedTime(start).TotalSeconds, fleet.Megabytes(),
        DaemonBenchmark.Megabytes(Environment.ProcessId), fleet.LeaderTime().TotalSeconds);

    /// <summary>The memory available on this machine.</summary>
    public static double FreeMegabytes()
    {
        var line = File.ReadLines("/proc/meminfo").Single(line => line.StartsWith("MemAvailable:"));
        return double.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture) / 1024;
    }

    public override string ToString() =>
        $"{Tasks} tasks run after {Seconds:0.0} s; managers {string.Join(", ", Managers.Select(each => $"{each:0}"))} MB, "
        + $"nodes {Nodes:0} MB, {FreeMegabytes():0} MB free; the leader had {LeaderSeconds:0.0} s of a processor";
}
