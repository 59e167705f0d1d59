using Orchestrator.Tests.Integration.Autoscaling;
using static Orchestrator.Tests.Integration.Gateway.GatewayLab;

namespace Orchestrator.Tests.Benchmarks.Autoscaling;

/// <summary>The first response of a service at zero, beside the start time of the task that sends it.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class ActivationBenchmark
{
    private static readonly int Rounds = BenchmarkSize.Of(5, smoke: 1);

    [Test]
    public async Task First_response_from_zero()
    {
        (string Name, int Host, string[] Flags)[] services =
        [
            ("container", DockerHost, ["--domain-port", "8080"]),
            ("process", ProcessHost, ["--domain-port", "8080"]),
            ("detected", ProcessHost, []),
            ("slow", ProcessHost, ["--domain-port", "8080", "--env", "DELAY=6", "--ready-http", ":8080/ok"]),
        ];
        await using var gateway = await StartAsync();
        foreach (var (name, host, flags) in services)
            await gateway.CreateScalingToZeroAsync(name, host, flags);
        var times = services.ToDictionary(service => service.Name, _ => new List<WakeTimes>());
        for (var round = 0; round < Rounds; round++)
            foreach (var (name, host, _) in services)
            {
                await gateway.WaitAtZeroAsync(name);
                times[name].Add(await gateway.WakeAsync(name, Hosts.Single(other => other != host)));
            }
        foreach (var (name, wakes) in times)
        {
            var overheads = wakes.ConvertAll(wake => (wake.Response - wake.Start).TotalSeconds);
            Figures.Report($"activation.{name}.response_s", Figures.Median(wakes.Select(wake => wake.Response.TotalSeconds)), "s");
            Figures.Report($"activation.{name}.task_start_s", Figures.Median(wakes.Select(wake => wake.Start.TotalSeconds)), "s");
            Figures.Report($"activation.{name}.overhead_s", Figures.Median(overheads), "s");
            Figures.Report($"activation.{name}.worst_overhead_s", overheads.Max(), "s");
        }
    }
}
