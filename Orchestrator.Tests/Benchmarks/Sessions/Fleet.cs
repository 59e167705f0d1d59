using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Benchmarks.DaemonHost;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>
/// Three manager processes, and many simulated nodes in this process. This separates the managers' CPU time and memory
/// from that of the nodes.
/// </summary>
internal sealed class Fleet : IAsyncDisposable
{
    private const int Managers = 3;

    /// <summary>Kills the managers once a process exits. Arguments: its pid, then each <c>pid:path</c>.</summary>
    private const string CleanupScript = """
        trap '' INT TERM
        host=$1; shift
        while kill -0 "$host" 2>/dev/null; do sleep 1; done
        for manager; do kill -9 "${manager%%:*}" 2>/dev/null; rm -rf "${manager#*:}"; done
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly List<DaemonProcess> _managers;
    private readonly Process _guard;

    private Fleet(List<DaemonProcess> managers, Process guard, DaemonProcess leader, SimulatedNodes nodes) =>
        (_managers, _guard, Leader, Nodes) = (managers, guard, leader, nodes);

    public DaemonProcess Leader { get; }

    public SimulatedNodes Nodes { get; }

    /// <summary>The binary to compare with; null for none.</summary>
    public static string? Baseline =>
        Environment.GetEnvironmentVariable("SWARMNET_BENCH_BASELINE") is { Length: > 0 } path ? path : null;

    /// <param name="program">the managers' binary; null for the binary under test</param>
    public static async Task<Fleet> StartAsync(int nodes, CancellationToken ct, string? program = null)
    {
        // No manager runs in this process: it would raise the log format beyond that of an older SWARMNET_BINARY.
        var managers = new List<DaemonProcess>();
        Process? guard = null;
        try
        {
            var start = Stopwatch.GetTimestamp();
            while (managers.Count < Managers)
                managers.Add(await DaemonProcess.StartAsync(new DaemonSetup
                {
                    Program = program, Hostname = $"m{managers.Count + 1}", MoreArguments = ["--ui-addr", "127.0.0.1:0"],
                }));
            var first = await managers[0].InitAsync(spec: []);
            var tokens = (await managers[0].Api.ReadAsync("/swarm"))["JoinTokens"]!;
            var joined = await OfflineJoin.RunAsync(managers[0], first, nodes, ct);
            guard = Guard(managers); // after the restart, which changes a process id
            foreach (var manager in managers.Skip(1))
                (await manager.SwarmnetAsync("join", "--token", (string)tokens["Manager"]!, first)).Succeeded();
            var leader = await LeaderAsync(managers[0]);
            Say($"{managers[0].Program}: {nodes} nodes open their sessions after {Stopwatch.GetElapsedTime(start).TotalSeconds:0} s");
            var connected = await SimulatedNodes.ConnectAsync(joined, (string)leader["ManagerStatus"]!["Addr"]!, ct);
            Say($"all nodes are ready after {Stopwatch.GetElapsedTime(start).TotalSeconds:0} s");
            return new Fleet(
                managers,
                guard,
                managers.Single(daemon => daemon.Hostname == (string?)leader["Description"]!["Hostname"]),
                connected);
        }
        catch
        {
            await EndAsync(managers, guard);
            throw;
        }
    }

    /// <summary>Reads a size from an environment variable.</summary>
    public static int Setting(string variable, int usual) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : usual;

    /// <summary>Prints progress immediately, while the benchmark runs.</summary>
    public static void Say(string progress) => TestContext.Progress.WriteLine($"fleet: {progress}");

    /// <summary>The memory of each manager, the leader first.</summary>
    public ImmutableArray<double> Megabytes() =>
    [
        DaemonBenchmark.Megabytes(Leader.Pid),
        .. _managers.Where(daemon => daemon != Leader).Select(daemon => DaemonBenchmark.Megabytes(daemon.Pid)),
    ];

    /// <summary>The CPU time of the leader's process.</summary>
    public TimeSpan LeaderTime()
    {
        using var process = Process.GetProcessById(Leader.Pid);
        return process.TotalProcessorTime;
    }

    public static JsonObject Service(string name, int replicas)
    {
        var service = ServiceSpecs.Service(
            name, replicas, "registry.example.com/team/application:1.2.3", "serve", "--port", "8080");
        service["Labels"] = new JsonObject { ["com.example.team"] = "team1" };
        service["TaskTemplate"]!["ContainerSpec"]!["Env"] = new JsonArray("LOG_LEVEL=info", $"NAME={name}");
        // The managers' own agents would start real processes.
        service["TaskTemplate"]!["Placement"] = new JsonObject { ["Constraints"] = new JsonArray("node.role==worker") };
        return service;
    }

    /// <summary>Completes when that many tasks run and the leader has confirmed their statuses.</summary>
    public async Task RunAsync(int tasks, CancellationToken ct)
    {
        using var poll = new PeriodicTimer(PollInterval);
        while (Nodes.Confirmed < tasks)
            await poll.WaitForNextTickAsync(ct);
    }

    /// <summary>Running tasks, as the leader counts them.</summary>
    public async Task<int> RunningAsync() => (await Leader.Api.ReadAsync("/services?status=true")).AsArray()
        .Sum(service => (int)service!["ServiceStatus"]!["RunningTasks"]!);

    /// <summary>Fails if a node's session ends: that node gets no more updates, so the wait would hang.</summary>
    public async Task WhileAllListenAsync(Task work)
    {
        if (await Task.WhenAny(work, Nodes.Ended) != work)
            throw new AssertionException("a session ended, or another manager took over: the machine is too busy to measure");
        await work;
    }

    public async ValueTask DisposeAsync()
    {
        await Nodes.DisposeAsync();
        await EndAsync(_managers, _guard);
    }

    /// <summary>Cleans up the managers if this long-running benchmark is killed.</summary>
    private static Process Guard(IEnumerable<DaemonProcess> managers) => Process.Start("/bin/sh",
    [
        "-c", CleanupScript, "sh", $"{Environment.ProcessId}",
        .. managers.Select(manager => $"{manager.Pid}:{manager.Scratch}"),
    ]);

    private static async Task EndAsync(List<DaemonProcess> managers, Process? guard)
    {
        guard?.Kill(entireProcessTree: true);
        guard?.Dispose();
        foreach (var manager in managers)
            await manager.DisposeAsync();
    }

    /// <summary>Returns the leader once all managers have joined.</summary>
    private static async Task<JsonNode> LeaderAsync(DaemonProcess manager)
    {
        var url = $"/nodes?filters={Uri.EscapeDataString("""{"role":["manager"]}""")}";
        var managers = await Eventually.Get("three managers, one of which leads",
            async () => (await manager.Api.ReadAsync(url)).AsArray(),
            nodes => nodes.Count == Managers && nodes.Any(IsLeader));
        return managers.Single(IsLeader)!;
    }

    private static bool IsLeader(JsonNode? node) => (bool?)node!["ManagerStatus"]?[nameof(Leader)] == true;
}
