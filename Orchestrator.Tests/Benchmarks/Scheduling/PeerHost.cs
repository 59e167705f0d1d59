using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Scheduling;

/// <summary>What the benchmarks beside other orchestrators share.</summary>
internal static class PeerHost
{
    /// <summary>Starts a server that ends with the lab.</summary>
    /// <returns>its process id</returns>
    public static int Start(Lab lab, int host, string program, params string[] arguments)
    {
        var log = $"{lab.Directory}/{Path.GetFileName(program)}{host}.log";
        using var process = lab.StartInHost(host, "sh", ["-c", $"exec \"$@\" >'{log}' 2>&1 </dev/null", "sh", program, .. arguments]);
        return process.Id;
    }

    public static async Task<JsonNode> ReadAsync(this HttpClient api, string path) => JsonNode.Parse(await api.GetStringAsync(path))!;

    public static async Task CreateAsync(this HttpClient api, string path, JsonNode body)
    {
        using var response = await api.PostAsJsonAsync(path, body);
        Assert.That(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Reports the medians of rounds in which the sides take turns, after one round that warms both up.</summary>
    /// <param name="ours">gets the number of the round, and returns the time that counts</param>
    public static async Task CompareAsync(string figure, int rounds, Func<int, Task<TimeSpan>> ours, Func<int, Task<TimeSpan>> peer)
    {
        (List<double> Times, Func<int, Task<TimeSpan>> Run)[] sides = [([], ours), ([], peer)];
        for (var round = 0; round <= BenchmarkSize.Of(rounds, smoke: 1); round++)
            foreach (var (times, run) in round % 2 == 0 ? sides : sides.AsEnumerable().Reverse())
                times.Add((await run(round)).TotalMilliseconds);
        var (own, other) = (Figures.Median(sides[0].Times.Skip(1)), Figures.Median(sides[1].Times.Skip(1)));
        Figures.Report($"{figure}.swarmnet_ms", own, "ms");
        Figures.Report($"{figure}.peer_ms", other, "ms");
        Figures.Report($"{figure}.ratio", own / other, "ratio");
    }

    public static async Task<TimeSpan> TimeAsync(Func<Task> work)
    {
        var start = Stopwatch.GetTimestamp();
        await work();
        return Stopwatch.GetElapsedTime(start);
    }
}
