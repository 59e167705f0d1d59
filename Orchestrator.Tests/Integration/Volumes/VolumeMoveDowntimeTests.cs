using System.Globalization;

namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>Reports the downtime and the memory of a move of 2 GB, in which 1% of the files change after the copy.</summary>
[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class VolumeMoveDowntimeTests
{
    private const int Files = 10_000;
    private const int FileBytes = 200_000;

    /// <summary>The task changes the files when it receives SIGTERM, so that the final pass has to send them all.</summary>
    private const string Script = """
        trap 'for file in /data/*/0; do cat /data/new >$file; done; exit' TERM
        sleep 9999 & wait
        """;

    [Test]
    public async Task Moving_2_GB_sends_the_changed_files_during_the_downtime()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        (await cluster.RunAsync(
            "service", "create", "-d", "--no-resolve-image", "--pull", "never", "--name", "db", "--mount", "src=data,dst=/data",
            "busybox:local", "sh", "-c", Script)).Succeeded();
        var source = (await cluster.InDatabaseAsync("db", "true")).Host;
        var (random, data) = (new Random(1), new byte[FileBytes]);
        for (var file = 0; file <= Files; file++)
        {
            random.NextBytes(data);
            var path = file == Files ? $"{PathOn(source)}/new" : $"{PathOn(source)}/{file / 100}/{file % 100}";
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await File.WriteAllBytesAsync(path, data);
        }
        (await Programs.RunAsync("sync", "-f", PathOn(source))).Succeeded();
        var before = PeakMemory();

        await cluster.MustAsync($"volume move -d data host{3 - source}");
        var move = (await Eventually.Get(
            "the end of the move", () => cluster.Api.ReadAsync("/swarmnet/v1/volumes/data"),
            volume => volume["Move"]!["EndedAt"] is not null, TimeSpan.FromMinutes(15)))["Move"]!;

        Assert.That((string?)move["Phase"], Is.EqualTo("completed"), move.ToJsonString());
        var (copy, downtime) = (TimeOf("StoppedAt") - TimeOf("CreatedAt"), TimeOf("EndedAt") - TimeOf("StoppedAt"));
        await TestContext.Out.WriteLineAsync(
            $"copy {copy.TotalSeconds:0.0} s, downtime {downtime.TotalSeconds:0.0} s ({downtime / copy:P0}); "
            + $"peak RSS of manager and worker {before} before, {PeakMemory()} after; source host{source}");
        (await Programs.RunAsync("diff", "-rq", PathOn(1), PathOn(2))).Succeeded();
        Assert.That(await File.ReadAllBytesAsync($"{PathOn(3 - source)}/99/0"), Is.EqualTo(data));

        string PathOn(int host) => $"{cluster.Lab.Directory}/{host}/data/volumes/data/_data";

        DateTimeOffset TimeOf(string field) => DateTimeOffset.Parse((string)move[field]!, CultureInfo.InvariantCulture);

        string PeakMemory() => string.Join(" and ", Enumerable.Range(1, 2).Select(host => File.ReadLines($"/proc/{cluster.Daemon(host).Pid}/status")
            .Single(line => line.StartsWith("VmHWM:", StringComparison.Ordinal))["VmHWM:".Length..].Trim()));
    }
}
