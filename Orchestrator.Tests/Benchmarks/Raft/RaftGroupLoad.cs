using System.Diagnostics;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>The result of a load run with sequential clients.</summary>
/// <param name="Milliseconds">the duration of each call</param>
internal sealed record RaftGroupLoad(double Seconds, ImmutableArray<double> Milliseconds)
{
    public double PerSecond => Milliseconds.Length / Seconds;

    public double Median => Figures.Median(Milliseconds);

    /// <param name="call">one call of the client with that number</param>
    public static Task<RaftGroupLoad> RunAsync(int clients, TimeSpan time, Func<int, Task> call) =>
        RunAsync(clients, elapsed => elapsed < time, _ => call);

    /// <summary>Limits the total call rate of all clients.</summary>
    /// <param name="runWhile">evaluated before each call with the elapsed time</param>
    public static Task<RaftGroupLoad> RunAsync(
        int clients, double perSecond, Func<TimeSpan, bool> runWhile, Func<int, Task> call) =>
        RunAsync(clients, runWhile, pace => async client =>
        {
            await pace.WaitForNextTickAsync();
            await call(client);
        }, TimeSpan.FromSeconds(clients / perSecond));

    private static async Task<RaftGroupLoad> RunAsync(
        int clients, Func<TimeSpan, bool> runWhile, Func<PeriodicTimer, Func<int, Task>> calls, TimeSpan? pause = null)
    {
        var start = Stopwatch.GetTimestamp();
        var each = await Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(async () =>
        {
            using var pace = new PeriodicTimer(pause ?? Timeout.InfiniteTimeSpan);
            var call = calls(pace);
            return await ClientAsync(() => runWhile(Stopwatch.GetElapsedTime(start)), () => call(client));
        })));
        return new RaftGroupLoad(
            Stopwatch.GetElapsedTime(start).TotalSeconds, [.. each.SelectMany(milliseconds => milliseconds)]);
    }

    private static async Task<List<double>> ClientAsync(Func<bool> runWhile, Func<Task> call)
    {
        var milliseconds = new List<double>();
        while (runWhile())
        {
            var start = Stopwatch.GetTimestamp();
            await call();
            milliseconds.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
        return milliseconds;
    }
}
