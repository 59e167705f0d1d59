using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Benchmarks.Stacks;

/// <summary>
/// Deploys a large stack to a drained node, with the client and daemon of this version and of the previous
/// release. The rounds alternate, and each has a new daemon.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class StackDeployBenchmark
{
    private static readonly int Services = BenchmarkSize.Of(300, smoke: 3);
    private static readonly int Rounds = BenchmarkSize.Of(5, smoke: 1);
    private static readonly (string Name, int Version)[] Steps = [("create", 1), ("unchanged", 1), ("update", 2)];

    [TestCase("compose"), TestCase("manifests")]
    public async Task Deployments_beside_the_released_version(string format)
    {
        // The cached release is a managed build, which would lose against a native one.
        var (baseline, program) = Environment.GetEnvironmentVariable("SWARMNET_BENCH_BASELINE") is { } given
            ? (given, Programs.Swarmnet)
            : (ReleasedVersion.Require(ReleasedVersion.Previous), Path.Combine(AppContext.BaseDirectory, "swarmnet"));
        Func<int, string> file = format == "compose" ? Compose : Manifests;
        List<List<double>> released = [], current = [];
        for (var round = 0; round < Rounds; round++)
        {
            released.Add(await MeasureAsync(baseline, file));
            current.Add(await MeasureAsync(program, file));
        }
        foreach (var (index, step) in Steps.Index())
        {
            Figures.Report($"stack.{format}_{step.Name}_s", Figures.Median(current.Select(times => times[index])), "s");
            Figures.Report($"stack.{format}_{step.Name}_baseline_s", Figures.Median(released.Select(times => times[index])), "s");
        }
    }

    /// <returns>the seconds of each step</returns>
    private static async Task<List<double>> MeasureAsync(string program, Func<int, string> file)
    {
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup { Program = program });
        await daemon.InitAsync();
        (await daemon.SwarmnetAsync("node", "update", "--availability", "drain", "self")).Succeeded();
        var path = Path.Combine(daemon.Scratch, "stack.yaml");
        var times = new List<double>();
        foreach (var step in Steps)
        {
            await File.WriteAllTextAsync(path, file(step.Version));
            var result = await Programs.RunAsync(
                program, "-H", $"unix://{daemon.Socket}", "stack", "deploy", "-d", "--resolve-image", "never", "-c", path, "bench");
            result.Succeeded();
            times.Add(result.Took.TotalSeconds);
            // The leader continues a detached deployment, which would count against the next step.
            await Eventually.Get(
                "all services", async () => (await daemon.Api.ReadAsync("/services")).AsArray().Count(
                    service => (string?)service!["Spec"]!["TaskTemplate"]!["ContainerSpec"]!["Image"] == $"app:{step.Version}"),
                count => count == Services);
        }
        return times;
    }

    private static string Compose(int version) =>
        "services:\n" + Each(name => $"  {name}: {{ image: 'app:{version}', configs: [{name}] }}")
        + "configs:\n" + Each(name => $"  {name}: {{ content: text }}");

    private static string Manifests(int version) => Each(name => $$"""
        ---
        { apiVersion: v1, kind: ConfigMap, metadata: { name: {{name}} }, data: { KEY: text } }
        ---
        { apiVersion: v1, kind: Service, metadata: { name: {{name}} }, spec: { selector: { app: {{name}} }, ports: [{ port: 80 }] } }
        ---
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: {{name}} }
        spec:
          selector: { matchLabels: { app: {{name}} } }
          template:
            metadata: { labels: { app: {{name}} } }
            spec: { containers: [{ name: app, image: 'app:{{version}}', envFrom: [{ configMapRef: { name: {{name}} } }] }] }
        """);

    private static string Each(Func<string, string> text) =>
        string.Concat(Enumerable.Range(0, Services).Select(index => text($"s{index}") + "\n"));
}
