using System.Diagnostics;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Benchmarks.LogArchive;

/// <summary>The log archive: searches beside Swarm mode, shipping beside rsyslog, and its cost on an idle host.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class LogsBenchmark
{
    private const int LinesPerSecond = 20_000;

    private static readonly int Lines = BenchmarkSize.Of(10_000_000, smoke: 10_000);
    private static readonly int LoadSeconds = BenchmarkSize.Of(60, smoke: 2);
    private static readonly int IdleSeconds = BenchmarkSize.Of(120, smoke: 2);
    private static readonly int Repeats = BenchmarkSize.Of(5, smoke: 1);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(20);

    [Test]
    public async Task Searches()
    {
        double own;
        await using (var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 1))
        {
            await PrintAsync(cluster.Api, cluster.Lab, "small", Lines / 9);
            await SettleAsync(cluster);
            var small = await SearchAsync(cluster, "small");
            await PrintAsync(cluster.Api, cluster.Lab, "large", Lines);
            await SettleAsync(cluster);
            Figures.Report("logs.last_hour_in_tenfold_archive", await SearchAsync(cluster, "small") / small, "ratio");
            own = await SearchAsync(cluster, "large");
        }
        await using var lab = await Lab.UpAsync(1);
        await SwarmMode.StartAsync(lab, hosts: 1);
        using var engine = new ApiSocket(lab.Socket(1));
        await PrintAsync(engine, lab, "large", Lines);
        var peer = await Programs.RunAsync(
            new ProcessStartInfo("sh", ["-c", "\"$@\" docker 1 service logs --raw large | grep needle", "sh", .. lab.Command]), Patience);
        Assert.That(peer.Succeeded(), Is.EqualTo("needle"));
        Figures.Report("logs.swarmnet.search_s", own, "s");
        Figures.Report("logs.swarm.search_s", peer.Took.TotalSeconds, "s");
        Figures.Report("logs.search_speed_to_swarm", peer.Took.TotalSeconds / own, "ratio");
    }

    /// <summary>The archive's CPU is the difference that it makes to the worker's daemon and engine together.</summary>
    [Test]
    public async Task Shipping()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 2);
        int[] worker = [cluster.Daemon(2).Pid, cluster.Lab.EnginePid(2)];
        await StartLoadAsync(cluster, "plain", isArchived: false);
        var plain = await MeasureLoadAsync(cluster, "plain", worker);
        await StartLoadAsync(cluster, "archived", isArchived: true);
        var archived = await MeasureLoadAsync(cluster, "archived", worker);
        await SettleAsync(cluster);
        await cluster.MustAsync("service rm archived");
        var found = (await cluster.MustAsync("service logs --raw --since 1h --grep request archived")).Output.Count(c => c == '\n');
        Figures.Report("logs.lost_lines", (LoadSeconds * LinesPerSecond) - found, "lines");
        Figures.Report("logs.swarmnet.shipping_cpu", archived.Cpu - plain.Cpu, "% of a core");
        Figures.Report("logs.commit_latency_to_without", archived.CommitMs / plain.CommitMs, "ratio");

        Assert.That(Programs.Find("rsyslogd"), Is.Not.Null, "needs the packages rsyslog and rsyslog-gnutls");
        var files = await cluster.Lab.DockerAsync(2, "inspect", "-f", "{{.LogPath}}", await StartLoadAsync(cluster, "peer", false));
        const string tls = "StreamDriver.Name=\"gtls\" StreamDriver.Mode=\"1\" StreamDriver.AuthMode=\"anon\"";
        var received = Path.Combine(cluster.Lab.Directory, "received");
        using var receiver = await StartRsyslogAsync(cluster.Lab, 1,
            $"module(load=\"imtcp\" {tls}) input(type=\"imtcp\" port=\"6514\") action(type=\"omfile\" file=\"{received}\")");
        using var sender = await StartRsyslogAsync(cluster.Lab, 2,
            $"module(load=\"imfile\") input(type=\"imfile\" file=\"{files.Trim()}\" tag=\"task\") action(type=\"omfwd\" protocol=\"tcp\" "
            + "action.resumeRetryCount=\"-1\" action.resumeInterval=\"1\" "
            + $"target=\"{cluster.Lab.Address(1)}\" port=\"6514\" StreamDriver=\"gtls\" StreamDriverMode=\"1\" StreamDriverAuthMode=\"anon\")");
        await Eventually.True("a line forwarded by rsyslog", () => File.Exists(received));
        var peer = await MeasureLoadAsync(cluster, "peer", [sender.Id]);
        Figures.Report("logs.rsyslog.shipping_cpu", peer.Cpu, "% of a core");
        if (peer.Cpu > 0) // the kernel counts in steps of 10 ms, which a smoke run may not reach
            Figures.Report("logs.shipping_cpu_to_rsyslog", (archived.Cpu - plain.Cpu) / peer.Cpu, "ratio");
    }

    [Test]
    public async Task An_idle_host()
    {
        // At the same time, so that both share the machine's load and the pages of their programs.
        var (arrivals, met) = (new int[2], new TaskCompletionSource[] { new(), new() });
        var both = await Task.WhenAll(MeasureIdleAsync("0", MeetAsync), MeasureIdleAsync("14d", MeetAsync));
        var (without, with) = (both[0], both[1]);
        if (without.Cpu > 0)
            Figures.Report("logs.idle_cpu_to_without", with.Cpu / without.Cpu, "ratio");
        Figures.Report("logs.idle_memory_to_without", with.Memory / without.Memory, "ratio");

        Task MeetAsync(int point)
        {
            if (Interlocked.Increment(ref arrivals[point]) == 2)
                met[point].SetResult();
            return met[point].Task.WaitAsync(Patience);
        }
    }

    private static string Generator(int lines) =>
        $$"""awk 'BEGIN { for (n = 1; n <= {{lines}}; n++) printf "level=info msg=request id=%08x path=/api/orders/%d status=200 bytes=%d ms=%.2f\n", rand() * 2147483647, n, rand() * 9999, rand() * 99 }'""";

    private static JsonObject Script(string name, string script)
    {
        var service = ServiceSpecs.Service(name, 1, "busybox:local", "sh", "-c", $"{script}; trap 'exit 0' TERM; sleep 36000 & wait");
        service["Labels"] = new JsonObject { ["swarmnet.pull"] = "missing" };
        // The peers read the same files, so no rotation may take lines from them.
        service["TaskTemplate"]!["LogDriver"] = new JsonObject
        {
            ["Name"] = "json-file", ["Options"] = new JsonObject { ["max-size"] = "4g", ["max-file"] = "2" },
        };
        return service;
    }

    private static async Task PrintAsync(ApiSocket api, Lab lab, string name, int lines)
    {
        await api.CreateAsync(Script(name, $"{Generator(lines)}; echo needle"));
        var container = (await api.WaitRunningAsync(name, 1))[0].ContainerId;
        await Eventually.Get("the last line", () => lab.DockerAsync(1, "logs", "--tail", "1", container), last => last.Trim() == "needle", Patience, 250);
    }

    /// <summary>Waits until the archive has not grown for longer than a line takes to arrive.</summary>
    private static async Task SettleAsync(LabCluster cluster)
    {
        var archive = new DirectoryInfo(Path.Combine(cluster.Manager.DataDirectory, "log-archive"));
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(BenchmarkSize.Of(10, smoke: 4)));
        for (long size = -1; size != (size = archive.GetFiles().Sum(file => file.Length));)
            await timer.WaitForNextTickAsync();
    }

    private static async Task<double> SearchAsync(LabCluster cluster, string service)
    {
        List<double> seconds = [];
        while (seconds.Count < Repeats)
        {
            var search = await cluster.MustAsync($"service logs --raw --since 1h --grep needle {service}");
            Assert.That(search.Output.Trim(), Is.EqualTo("needle"));
            seconds.Add(search.Took.TotalSeconds);
        }
        return Figures.Median(seconds);
    }

    /// <returns>the container, which begins to print once it has the file /go</returns>
    private static async Task<string> StartLoadAsync(LabCluster cluster, string name, bool isArchived)
    {
        var service = Script(name, $"echo ready; {Generator(LinesPerSecond)} >/lines; until [ -e /go ]; do sleep 0.1; done; "
            + $"for n in $(seq {LoadSeconds}); do sleep 1 & cat /lines; wait; done; touch /done");
        service["Labels"]!["swarmnet.log-archive"] = isArchived ? "true" : "false";
        service["TaskTemplate"]!["Placement"] = new JsonObject { ["Constraints"] = new JsonArray("node.hostname==host2") };
        await cluster.Api.CreateAsync(service);
        return (await cluster.Api.WaitRunningAsync(name, 1))[0].ContainerId;
    }

    private static async Task<(double Cpu, double CommitMs)> MeasureLoadAsync(LabCluster cluster, string name, int[] processes)
    {
        var container = (await cluster.Api.WaitRunningAsync(name, 1))[0].ContainerId;
        var (start, before) = (Stopwatch.GetTimestamp(), processes.Sum(ProcessUsage.CpuSeconds));
        var load = cluster.Lab.DockerAsync(2, "exec", container, "sh", "-c", "touch /go; until [ -e /done ]; do sleep 0.2; done");
        List<double> commits = [];
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (!load.IsCompleted && await timer.WaitForNextTickAsync())
        {
            var begin = Stopwatch.GetTimestamp();
            (await cluster.Api.PostAsync("/configs/create", new JsonObject { ["Name"] = $"{name}{commits.Count}", ["Data"] = "eA==" })).Succeeded();
            commits.Add(Stopwatch.GetElapsedTime(begin).TotalMilliseconds);
        }
        await load;
        Assert.That(await cluster.Lab.DockerAsync(2, "exec", container, "sh", "-c", "wc -l </lines"), Is.EqualTo($"{LinesPerSecond}\n"));
        var cpu = 100 * (processes.Sum(ProcessUsage.CpuSeconds) - before) / Stopwatch.GetElapsedTime(start).TotalSeconds;
        return (cpu, Figures.Median(commits));
    }

    /// <summary>It ends with the lab.</summary>
    private static async Task<Process> StartRsyslogAsync(Lab lab, int host, string rules)
    {
        var folder = Directory.CreateDirectory(Path.Combine(lab.Directory, $"rsyslog{host}")).FullName;
        await File.WriteAllTextAsync($"{folder}/conf", $"global(workDirectory=\"{folder}\") {rules}\n");
        return lab.StartInHost(host, Programs.Find("rsyslogd")!, "-n", "-f", $"{folder}/conf", "-i", $"{folder}/pid");
    }

    private static async Task<(double Cpu, double Memory)> MeasureIdleAsync(string retention, Func<int, Task> meetAsync)
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 1);
        await cluster.MustAsync($"update --dispatcher-heartbeat 1s --log-retention {retention}");
        for (var index = 0; index < BenchmarkSize.Of(30, smoke: 2); index++)
        {
            await cluster.Api.CreateAsync(Script($"s{index}", "echo started"));
            await cluster.Api.WaitRunningAsync($"s{index}", 1);
        }
        int[] processes = [cluster.Manager.Pid, .. ProcessUsage.EngineOf(cluster.Lab, 1)];
        await meetAsync(0);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(IdleSeconds));
        await timer.WaitForNextTickAsync(); // the warm-up
        var before = processes.Sum(ProcessUsage.CpuSeconds);
        for (var period = 0; period < 4; period++) // one garbage collection of the engine is 5 % of a period's CPU time
            await timer.WaitForNextTickAsync();
        var usage = (processes.Sum(ProcessUsage.CpuSeconds) - before, processes.Sum(pid => ProcessUsage.Megabytes(pid, "Pss")));
        await meetAsync(1); // the end of one host would raise the other one's share of the pages
        return usage;
    }
}
