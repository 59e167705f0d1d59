using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Metrics;

/// <summary>The real Prometheus with the alerts of the samples, in a directory of the test's own.</summary>
internal sealed class PrometheusServer : IAsyncDisposable
{
    public const string Program = "/usr/bin/prometheus";

    private readonly Process _process;
    private readonly HttpClient _client;

    private PrometheusServer(Process process, HttpClient client) => (_process, _client) = (process, client);

    public string Url => _client.BaseAddress!.AbsoluteUri;

    /// <param name="targets"><c>ip:port</c> of daemons</param>
    public static async Task<PrometheusServer> StartAsync(string directory, params string[] targets)
    {
        var (settings, log) = (Path.Combine(directory, "prometheus.yml"), Path.Combine(directory, "prometheus.log"));
        var rules = Path.Combine(Programs.RepositoryRoot, "samples", "metrics", "alerts.yml");
        await File.WriteAllTextAsync(settings, $$"""
            global: { scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s }
            rule_files: ["{{rules}}"]
            scrape_configs:
              - job_name: swarmnet
                static_configs: [{ targets: ["{{string.Join("\", \"", targets)}}"] }]
            """);
        var process = Process.Start(new ProcessStartInfo("/bin/sh",
        [
            "-c", $"exec \"$@\" >'{log}' 2>&1 </dev/null", "sh", Program, "--config.file", settings,
            "--storage.tsdb.path", Path.Combine(directory, "prometheus"), "--web.listen-address", "127.0.0.1:0",
        ]))!;
        var address = await Eventually.Get("the address of Prometheus",
            async () => Regex.Match(File.Exists(log) ? await File.ReadAllTextAsync(log) : "", "\"Listening on\" address=(\\S+)"),
            found => found.Success);
        return new PrometheusServer(process, new HttpClient { BaseAddress = new Uri($"http://{address.Groups[1].Value}") });
    }

    /// <summary>Values of an expression, by the value of a label.</summary>
    public async Task<Dictionary<string, string>> QueryAsync(string expression, string label)
    {
        var answer = await ReadAsync($"/api/v1/query?query={Uri.EscapeDataString(expression)}");
        return answer["result"]!.AsArray().ToDictionary(
            one => (string?)one!["metric"]![label] ?? "", one => (string)one!["value"]![1]!);
    }

    /// <summary>Names of the alerts that fire, each with the node or service that it is about.</summary>
    public async Task<string[]> FiringAsync() =>
    [
        .. (await ReadAsync("/api/v1/alerts"))["alerts"]!.AsArray()
            .Where(alert => (string?)alert!["state"] == "firing")
            .Select(alert => alert!["labels"]!)
            .Select(labels => $"{labels["alertname"]} {labels["node"] ?? labels["service"]}".TrimEnd()),
    ];

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        Programs.Kill(_process.Id);
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private async Task<JsonNode> ReadAsync(string path) =>
        JsonNode.Parse(await _client.GetStringAsync(path))!["data"]!;
}
