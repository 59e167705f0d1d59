using System.Globalization;

namespace Orchestrator.Tests.Integration.Logs;

[Category("Lab"), Category("Long")]
internal sealed class ArchiveLabTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    /// <summary>The engine's own stream silently skips the files that are rotated before it reaches them.</summary>
    [Test]
    public async Task A_burst_is_archived_except_for_reported_gaps([Values("json-file", "local")] string driver)
    {
        const int Lines = 100_000;
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 1);
        (await cluster.RunAsync(
            "service", "create", "-q", "--no-resolve-image", "--init", "--name", "burst", "--log-driver", driver, "--log-opt", "max-size=2m",
            "--log-opt", "max-file=3", "busybox:local", "sh", "-c",
            $"echo 0; until [ -e /go ]; do sleep 0.1; done; seq {Lines} | sed \"s/$/ $(printf %0500d 0)/\"; touch /done; sleep 999")).Succeeded();
        (await cluster.RunAsync("exec", "burst", "sh", "-c", "touch /go; until [ -e /done ]; do sleep 0.1; done")).Succeeded();
        (await cluster.RunAsync("service", "rm", "burst")).Succeeded();
        var log = await Eventually.Get(
            "the last line", () => cluster.RunAsync("service", "logs", "--raw", "--since", "1h", "burst"),
            seen => seen.Output.Contains($"\n{Lines} "), Patience);
        int[] numbers =
            [.. log.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => int.Parse(line.Split(' ')[0], CultureInfo.InvariantCulture))];
        var holes = numbers.Zip(numbers.Skip(1)).Count(pair => pair.Second != pair.First + 1);
        await TestContext.Out.WriteLineAsync($"{numbers.Length} lines, {holes} holes");
        Assert.That(numbers, Is.Ordered.And.Unique);
        Assert.That(log.Errors.Split('\n').Count(line => line.Contains("the log was rotated")), Is.AtLeast(holes));
    }

    /// <summary>Hosts 1 to 3 are managers, and host 4 runs the task.</summary>
    [Test]
    public async Task Numbered_lines_survive_kills_a_partition_a_full_disk_and_the_replacement_of_managers()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 5, runtime: "process");
        await RunAsync(1, "node", "promote", "host2", "host3");
        await cluster.Daemon(3).WaitReachableAsync(3);
        var (gate, count) = (Path.Combine(cluster.Lab.Directory, "gate"), Path.Combine(cluster.Lab.Directory, "count"));
        await RunAsync(
            1, "service", "create", "-q", "--name", "counter", "--constraint", "node.hostname==host4", "--reschedule", "never",
            "sh", "-c", $"n=0; until [ -e {gate} ]; do n=$((n+1)); echo $n; sleep 0.02; done; echo $n >{count}; exec sleep 999");
        await RunAsync(1, "config", "create", "evidence", "/etc/hostname");

        foreach (var host in (int[])[4, 1])
        {
            await cluster.Daemon(host).Kill9Async();
            await cluster.Daemon(host).StartAgainAsync();
            await PrintsAsync(2);
        }

        await cluster.Lab.Cut(4);
        await cluster.WaitNodeAsync(4, "down");
        await cluster.Lab.Heal(4);
        await cluster.WaitNodeAsync(4, "ready");

        // Host 3 loses its archive to a small disk, which is full.
        var disk = Path.Combine(cluster.Daemon(3).DataDirectory, "log-archive");
        await cluster.Daemon(3).Kill9Async();
        await ShellAsync(3, $"mount -t tmpfs -o size=16m tmpfs {disk} && ! cat /dev/zero >{disk}/filler");
        await cluster.Daemon(3).StartAgainAsync();
        await Eventually.Get("the warning", () => LogAsync(3), log => log.Errors.Contains("cannot write its log archive"), Patience);
        await ShellAsync(3, $"rm {disk}/filler");

        await RunAsync(2, "node", "promote", "host5");
        await cluster.Daemon(5).WaitReachableAsync(4);
        await RunAsync(2, "node", "demote", "host1");
        await cluster.Daemon(1).Kill9Async();
        await PrintsAsync(5);

        await File.WriteAllTextAsync(gate, "");
        await Eventually.True("the end of the count", () => File.Exists(count) && File.ReadAllText(count).EndsWith('\n'));
        await RunAsync(2, "service", "rm", "counter");
        var lines = Enumerable.Range(1, int.Parse(await File.ReadAllTextAsync(count), CultureInfo.InvariantCulture));
        foreach (var host in (int[])[2, 3, 5])
        {
            var log = await Eventually.Get(
                $"the whole log on host{host}", () => LogAsync(host),
                seen => seen.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries) is [var only] && only.Contains("the oldest line"),
                Patience);
            Assert.That(log.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries), Is.EqualTo(lines.Select(line => $"{line}")));
            Assert.That(await RunAsync(host, "audit", "--search", "evidence", "--format", "{{.Node}}"), Is.EqualTo("host1"));
        }

        async Task<string> RunAsync(int host, params string[] arguments) =>
            (await cluster.Daemon(host).SwarmnetAsync(arguments)).Succeeded();

        Task<ProgramResult> LogAsync(int host) =>
            cluster.Daemon(host).SwarmnetAsync("service", "logs", "--raw", "--since", "1h", "counter");

        async Task PrintsAsync(int host)
        {
            var before = (await LogAsync(host)).Output.Length;
            await Eventually.Get("more lines", () => LogAsync(host), log => log.Output.Length > before + 500, Patience);
        }

        async Task ShellAsync(int host, string script)
        {
            var prefix = cluster.Lab.RunIn(host);
            (await Programs.RunAsync(prefix[0], [.. prefix[1..], "sh", "-c", script])).Succeeded();
        }
    }
}
