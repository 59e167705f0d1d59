using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Networks;

/// <summary>One TCP stream between two lab endpoints. The servers run until the lab is disposed.</summary>
internal sealed class Iperf(string name, Func<string[], Task<ProgramResult>> client, string server) : IDisposable
{
    public const int Port = 5201;

    private const int Seconds = 2;

    private readonly List<double> _rates = [];
    private Process? _server;

    public string Name { get; } = name;

    /// <summary>Gbit/s</summary>
    public double Median => Figures.Median(_rates);

    /// <param name="start">starts a program at the server endpoint; null if a server already runs there</param>
    public async Task<Iperf> ReadyAsync(Func<string[], Process>? start)
    {
        _server = start?.Invoke(["iperf3", "-s"]);
        await Eventually.Get($"a server for {Name}", () => RunAsync("-n", "1K"), result => result.ExitCode == 0);
        return this;
    }

    public async Task MeasureAsync()
    {
        var result = JsonNode.Parse((await RunAsync("-t", $"{Seconds}")).Succeeded())!;
        _rates.Add((double)result["end"]!["sum_received"]!["bits_per_second"]! / 1e9);
        await TestContext.Out.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"{Name}: {_rates[^1]:0.00} Gbit/s"));
    }

    public void Dispose() => _server?.Dispose();

    private Task<ProgramResult> RunAsync(params string[] length) =>
        client(["iperf3", "-J", "-c", server, "-p", $"{Port}", .. length]);
}
