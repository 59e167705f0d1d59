using System.Diagnostics;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Integration.Soak;

/// <summary>A manager and a worker under everyday work for 40 minutes.</summary>
[Category("Lab"), Category("Quiet"), Category("Long")]
internal sealed class SoakTests
{
    private const string Create = "service create --quiet --no-resolve-image --pull never --network net --init";
    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(40);

    [Test]
    public async Task No_resource_grows_after_the_warm_up()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        // Snapshots compact the Raft log within the run. With the default interval, that would take hours.
        await cluster.MustAsync("update --snapshot-interval 300");
        await cluster.MustAsync("network create -d overlay net");
        (await cluster.RunAsync(
        [
            .. $"{Create} --name web --replicas 2 --domain web.test --domain-port 80 --domain-tls internal".Split(' '),
            "busybox:local", "sh", "-c", "echo started | tee /index.html; exec httpd -f -v -h /",
        ])).Succeeded();
        (await cluster.RunAsync(
            [.. $"{Create} -d --name cron --mode global-job --schedule".Split(' '), "* * * * *", "busybox:local", "date"])).Succeeded();

        var readings = new List<HostReading>();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(15));
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < Duration;)
        {
            await WorkAsync(cluster);
            await timer.WaitForNextTickAsync();
            readings.AddRange([.. await HostReading.OfAsync(cluster, 1), .. await HostReading.OfAsync(cluster, 2)]);
        }

        Assert.That((await cluster.MustAsync("service ps cron")).All, Does.Contain("Complete"));
        using var all = Assert.EnterMultipleScope();
        foreach (var series in readings.GroupBy(reading => (reading.Name, reading.Tolerance), reading => reading.Value))
        {
            // Minima leave out garbage and tasks in transition. The first two fifths are the warm-up.
            double[] minima = [.. series.Chunk((series.Count() + 4) / 5).Select(fifth => Math.Round(fifth.Min(), 1))];
            await TestContext.Out.WriteLineAsync($"{series.Key.Name}: {string.Join(", ", minima)}");
            Assert.That(minima[^1], Is.InRange(0.1, minima[2] + series.Key.Tolerance), series.Key.Name);
        }
    }

    private static async Task WorkAsync(LabCluster cluster)
    {
        using var logs = Process.Start(new ProcessStartInfo(
            Programs.Swarmnet, ["-H", $"unix://{cluster.Manager.Socket}", "service", "logs", "--follow", "web"])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var output = Task.WhenAll(logs.StandardOutput.ReadToEndAsync(), logs.StandardError.ReadToEndAsync());
        try
        {
            await cluster.MustAsync("service update --quiet --force web");
            for (var index = 1; index <= 2; index++)
            {
                Assert.That((await cluster.MustAsync($"exec web.{index} cat /index.html")).All, Does.Contain("started"));
                (await cluster.Lab.ClientAsync(
                    "curl", "-fsSkm30", "--fail-early", "--noproxy", "*", "--connect-to", $"::{cluster.Lab.Address(index)}:",
                    "https://web.test/index.html?[1-50]")).Succeeded();
            }
        }
        finally
        {
            logs.Kill();
        }
        Assert.That((await output)[0], Does.Contain("started"));
    }
}
