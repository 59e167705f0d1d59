using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Networks;

namespace Orchestrator.Tests.Integration.Autoscaling;

[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class AutoscaleLabTests
{
    private const int WindowSeconds = 30;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    [Test]
    public async Task A_load_step_scales_up_and_back_without_a_failed_request_while_the_leader_is_killed()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, "process");
        await cluster.PromoteAllAsync();
        int[] hosts = [1, 2, 3];
        (await cluster.RunAsync(
        [
            "service", "create", "-d", "--name", "shop", "--env", "WHO={{.Task.Name}}", "--domain", "shop.test", "--domain-tls", "off",
            "--domain-port", "8080", "--ready-tcp", "8080", "--autoscale", $"min=2,max=4,rps=10,down-window={WindowSeconds}s",
            "--no-resolve-image", .. HttpBackend.Command,
        ])).Succeeded();
        await cluster.Api.WaitRunningAsync("shop", 2);
        await Task.WhenAll(hosts.Select(host => cluster.Lab.Client.WaitProxiedAsync(cluster.Lab.Address(host), "http://shop.test/")));
        await using var steady = SteadyLoad.StartKept(cluster.Lab.Client, hosts.Select(host => cluster.Lab.At(host, 80)), 6, host: "shop.test");
        await steady.AnsweredMoreAsync(40);

        var step = TimeProvider.System.GetUtcNow();
        await using var peak = SteadyLoad.Start(cluster.Lab.Client, hosts.Select(host => cluster.Lab.At(host, 80)), 60, host: "shop.test");
        await cluster.Api.WaitRunningAsync("shop", 4);
        await peak.AnsweredMoreAsync(200);
        var leader = (await cluster.Api.ReadAsync("/nodes")).AsArray().Single(node => (bool?)node!["ManagerStatus"]!["Leader"] == true)!;
        var host = hosts.Single(one => $"host{one}" == (string?)leader["Description"]!["Hostname"]);
        var killed = TimeProvider.System.GetUtcNow();
        await cluster.Daemon(host).Kill9Async();
        var peakResult = await peak.EndAsync();
        var survivor = cluster.Daemon((host % 3) + 1);
        await Eventually.Get("a new leader", () => survivor.Api.GetAsync("/nodes"), response => response.Status == 200, Patience);
        await cluster.Daemon(host).StartAgainAsync();

        var scaling = await Eventually.Get("the minimum again",
            async () => (await survivor.Api.ReadAsync("/swarmnet/v1/explain/services/shop"))["Autoscaling"]!, seen => (int)seen["Replicas"]! == 2, Patience);
        await survivor.Api.WaitRunningAsync("shop", 2);
        await steady.AnsweredMoreAsync(60);
        var steadyResult = await steady.EndAsync();

        var changes = scaling["Decisions"]!.AsArray().Where(one => (int)one!["From"]! != (int)one["To"]!).ToArray();
        await TestContext.Out.WriteLineAsync(string.Join('\n', changes.Select(one => $"{(At(one) - step).TotalSeconds:F1} s: {one!["Message"]}"))
            + $"\nleader killed at {(killed - step).TotalSeconds:F1} s; {steadyResult.Count + peakResult.Count} requests");
        Assert.That(steadyResult.Failures.Concat(peakResult.Failures), Is.Empty);
        Assert.That(steadyResult.Answers.Keys.Union(peakResult.Answers.Keys), Is.EqualTo(["ok"]));
        Assert.That(At(changes[0]) - step, Is.InRange(TimeSpan.Zero, TimeSpan.FromSeconds(10)));
        Assert.That(string.Concat(changes.Select(one => (int)one!["To"]! > (int)one["From"]! ? '+' : '-')), Does.Match(@"^\++-+$"));
        Assert.That(At(changes.First(one => (int)one!["To"]! < (int)one["From"]!)) - killed, Is.AtLeast(TimeSpan.FromSeconds(WindowSeconds)));
    }

    private static DateTimeOffset At(JsonNode? decision) => DateTimeOffset.Parse((string)decision!["At"]!, CultureInfo.InvariantCulture);
}
