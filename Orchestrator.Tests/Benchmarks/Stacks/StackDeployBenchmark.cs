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

    private static string Release =>
        Environment.GetEnvironmentVariable("SWARMNET_BENCH_RELEASE") ?? ReleasedVersion.Require(ReleasedVersion.Previous);

    [TestCase("compose"), TestCase("manifests")]
    public async Task Deployments_beside_the_released_version(string format)
    {
        Func<int, string> file = format == "compose" ? Compose : Manifests;
        List<List<double>> released = [], current = [];
        for (var round = 0; round < Rounds; round++)
        {
            released.Add(await MeasureAsync(Release, file));
            current.Add(await MeasureAsync(Programs.Swarmnet, file));
        }
        foreach (var (index, step) in Steps.Index())
        {
            Figures.Report($"stack.{format}_{step.Name}_s", Figures.Median(current.Select(times => times[index])), "s");
            Figures.Report($"stack.{format}_{step.Name}_baseline_s", Figures.Median(released.Select(times => times[index])), "s");
        }
    }

    /// <summary>The command waits for its outcome. The services have no replicas, so no engine is needed.</summary>
    [TestCase(1), TestCase(10)]
    public async Task An_unchanged_deployment_from_a_distant_client(int services)
    {
        var (released, current) = (await MeasureDistantAsync(Release, services), await MeasureDistantAsync(Programs.Swarmnet, services));
        Figures.Report($"stack.distant_{services}_unchanged_s", current, "s");
        Figures.Report($"stack.distant_{services}_unchanged_baseline_s", released, "s");
        Figures.Report($"stack.distant_{services}_unchanged_to_baseline", current / released, "ratio");
    }

    /// <returns>the median, in seconds</returns>
    private static async Task<double> MeasureDistantAsync(string program, int services)
    {
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup { Program = program });
        await daemon.InitAsync();
        var (path, socket) = (Path.Combine(daemon.Scratch, "compose.yaml"), Path.Combine(daemon.Scratch, "distant.sock"));
        await using var distant = new DistantSocket(socket, daemon.Socket, roundTrip: TimeSpan.FromMilliseconds(100));
        await File.WriteAllTextAsync(path, "secrets: { key: { file: compose.yaml } }\nservices:\n" + string.Concat(
            Enumerable.Range(0, services).Select(index => $"  s{index}: {{ image: app, secrets: [key], deploy: {{ replicas: 0 }} }}\n")));
        var times = new List<double>();
        for (var round = 0; round <= Rounds; round++)
        {
            var result = await Programs.RunAsync(program, "-H", $"unix://{socket}", "stack", "deploy", "-c", path, "bench");
            result.Succeeded();
            times.Add(result.Took.TotalSeconds);
        }
        return Figures.Median(times.Skip(1));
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
