using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Support.Harness;

/// <summary>The startup options of a test daemon.</summary>
internal sealed record DaemonSetup
{
    /// <summary>A wrapper command that execs the daemon in another environment, keeping the process ID.</summary>
    public ImmutableArray<string> Prefix { get; init; } = [];

    /// <summary>Null means the binary under test.</summary>
    public string? Program { get; init; }

    public string Runtime { get; init; } = "process";

    public string Listen { get; init; } = "127.0.0.1:0";

    public string? Hostname { get; init; }

    /// <summary>Null means a private temporary directory.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>Null means a private socket.</summary>
    public string? Socket { get; init; }

    public ImmutableArray<string> MoreArguments { get; init; } = [];

    public ImmutableSortedDictionary<string, string> Environment { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>
    /// Lengthens the election timeout, so that other clusters on the same cores cannot depose a leader. A leader that
    /// has exited is still replaced sooner. Tests that run alone keep the default, and a flag overrides both.
    /// </summary>
    public DaemonSetup ForSharedCores() =>
        TestContext.CurrentContext.Test.AllCategories().Any(category => category is "Quiet" or "Benchmark")
            ? this
            : this with { Environment = Environment.SetItem("SWARMNET_RAFT_ELECTION", "4s") };
}

/// <summary>A real daemon process with its own directories and ports. Disposal also kills its tasks.</summary>
internal sealed class DaemonProcess : IAsyncDisposable
{
    private readonly DaemonSetup _setup;
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("swarmnet-e2e-");
    private Process? _process;

    private DaemonProcess(DaemonSetup setup)
    {
        // A manager stores its port, and binds it again after a restart. A wrapper may enter another network namespace.
        _setup = setup.Prefix.IsEmpty && setup.Listen.EndsWith(":0", StringComparison.Ordinal)
            ? setup with { Listen = $"{setup.Listen[..^1]}{ReservedPort.Next()}" }
            : setup;
        Program = setup.Program ?? Programs.Swarmnet;
        DataDirectory = setup.DataDirectory ?? Path.Combine(_root.FullName, "data");
        Socket = setup.Socket ?? Path.Combine(_root.FullName, "s.sock");
        Api = new ApiSocket(Socket);
        Log = Path.Combine(_root.FullName, "log");
    }

    /// <summary>The binary for the next start.</summary>
    public string Program { get; set; }

    public string Hostname => _setup.Hostname ?? "";

    public string DataDirectory { get; }

    public string Socket { get; }

    public ApiSocket Api { get; }

    /// <summary>A directory for the test's own files.</summary>
    public string Scratch => _root.FullName;

    public int Pid => _process!.Id;

    public bool HasEnded => _process!.HasExited;

    public string Log { get; }

    public static async Task<DaemonProcess> StartAsync(DaemonSetup? setup = null)
    {
        var daemon = Prepare(setup);
        try
        {
            await daemon.StartAgainAsync();
            return daemon;
        }
        catch
        {
            await daemon.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates the directories without starting the daemon.</summary>
    public static DaemonProcess Prepare(DaemonSetup? setup = null) => new(setup ?? new DaemonSetup());

    /// <summary>Completes when the API responds.</summary>
    public async Task StartAgainAsync()
    {
        Launch();
        await Eventually.Get("an answer of the daemon to /_ping", PingAsync, answered => answered);
    }

    /// <summary>Starts a daemon that is expected to exit by itself, and returns its exit code.</summary>
    public async Task<int> RunToEndAsync()
    {
        Launch();
        return await ExitCodeAsync();
    }

    public async Task Kill9Async()
    {
        Programs.Kill(Pid);
        await ExitCodeAsync();
        // A child that the daemon was starting holds its locks until it calls exec.
        foreach (var path in new[] { $"{DataDirectory}/lock", $"{DataDirectory}/raft/lock" }.Where(File.Exists))
            (await Programs.RunAsync("flock", "--shared", "--timeout", "30", path, "true")).Succeeded();
    }

    public Task<int> TerminateAsync()
    {
        Programs.Kill(Pid, "TERM");
        return ExitCodeAsync();
    }

    public async Task<int> ExitCodeAsync()
    {
        using var limit = new CancellationTokenSource(Eventually.Patience);
        try
        {
            await _process!.WaitForExitAsync(limit.Token);
            return _process.ExitCode;
        }
        catch (OperationCanceledException)
        {
            throw new AssertionException($"the daemon did not end within {Eventually.Patience.TotalSeconds} s: {ReadLog()}");
        }
    }

    /// <summary>The files in the data directory, except the audit log and the node ids, which outlive a membership.</summary>
    public string[] StateFiles() =>
    [
        .. Directory.EnumerateFiles(DataDirectory, "*", SearchOption.AllDirectories)
            .Where(path => path != Path.Combine(DataDirectory, "node-ids"))
            .Where(path => !path.StartsWith(Path.Combine(DataDirectory, "audit/"), StringComparison.Ordinal)).Order(),
    ];

    public string ReadLog() => File.Exists(Log) ? File.ReadAllText(Log) : "";

    /// <summary>The stock docker client against this daemon.</summary>
    public Task<ProgramResult> DockerAsync(params string[] arguments) =>
        Programs.RunAsync("docker", ["-H", $"unix://{Socket}", .. arguments]);

    /// <summary>The product's own client against this daemon.</summary>
    public Task<ProgramResult> SwarmnetAsync(params string[] arguments) =>
        Programs.RunAsync(new ProcessStartInfo(Program, ["--host", $"unix://{Socket}", .. arguments])
        {
            Environment = { ["SWARMNET_HOST"] = $"unix://{Socket}" }, // so suggested commands need no -H
        });

    /// <summary>Initializes a cluster on this node and returns the manager's address.</summary>
    /// <param name="spec">the cluster spec; null for a heartbeat period that tolerates a busy machine</param>
    public async Task<string> InitAsync(string advertise = "127.0.0.1", JsonObject? spec = null)
    {
        (await Api.PostAsync("/swarm/init", new JsonObject
        {
            ["ListenAddr"] = _setup.Listen, ["AdvertiseAddr"] = advertise, ["Spec"] = spec ?? TolerantSpec(),
        })).Succeeded();
        return (string)(await Api.ReadAsync("/info"))["Swarm"]!["RemoteManagers"]![0]!["Addr"]!;
    }

    private static JsonObject TolerantSpec() => new() { ["Dispatcher"] = new JsonObject { ["HeartbeatPeriod"] = 5_000_000_000 } };

    /// <summary>Ids of the supervisors of this daemon's tasks.</summary>
    public ImmutableArray<int> Shims() => Programs.With($"task-shim {DataDirectory}");

    /// <summary>Ids of the tasks' own processes.</summary>
    public ImmutableArray<int> TaskProcesses() => [.. Shims().SelectMany(shim => Programs.ChildrenOf(shim))];

    public async ValueTask DisposeAsync()
    {
        Api.Dispose();
        if (_process is { HasExited: false })
            await Kill9Async();
        _process?.Dispose();
        if (TestContext.CurrentContext.Result.Outcome.Status == NUnit.Framework.Interfaces.TestStatus.Failed)
            TestContext.Out.WriteLine($"--- log of {_setup.Hostname ?? DataDirectory}\n{ReadLog()}");
        await EndTasksAsync();
        DeleteRoot(retries: 3);
    }

    /// <summary>The network helper outlives the daemon, and recreates a folder if it is starting the proxy.</summary>
    private void DeleteRoot(int retries)
    {
        try
        {
            _root.Delete(recursive: true);
        }
        catch (IOException) when (retries > 0)
        {
            DeleteRoot(retries - 1);
        }
    }

    private async Task<bool> PingAsync()
    {
        if (_process!.HasExited)
            throw new AssertionException($"the daemon ended with exit code {_process.ExitCode}: {ReadLog()}");
        return (await Api.GetAsync("/_ping")).Status == 200;
    }

    private void Launch()
    {
        _process?.Dispose();
        // The shell redirects output to a file and execs, so tasks that outlive the daemon hold no pipe of the test.
        var start = new ProcessStartInfo("/bin/sh",
        [
            "-c", $"exec \"$@\" >>'{Log}' 2>&1 </dev/null", "sh", .. _setup.Prefix, Program, "daemon",
            "--data-dir", DataDirectory, "--socket", Socket, .. Arguments(),
        ]);
        start.Environment.TryAdd("SWARMNET_ALLOW_PLAIN_OVERLAY", "true"); // the kernel may lack WireGuard
        foreach (var (name, value) in _setup.Environment)
            start.Environment[name] = value;
        _process = Process.Start(start)!;
    }

    private IEnumerable<string> Arguments() =>
    [
        .. Option("--runtime", _setup.Runtime), .. Option("--listen-addr", _setup.Listen),
        .. Option("--hostname", _setup.Hostname), .. _setup.MoreArguments,
    ];

    private static string[] Option(string name, string? value) => value is { Length: > 0 } ? [name, value] : [];

    /// <summary>Kills the tasks, so that their supervisors clean up and exit.</summary>
    private async Task EndTasksAsync()
    {
        try
        {
            await Eventually.True("the end of all supervisors", () =>
            {
                // On every pass: a supervisor that was just launched starts its task later.
                foreach (var pid in TaskProcesses())
                    Programs.Kill(pid);
                return Shims().IsEmpty;
            }, TimeSpan.FromSeconds(10));
        }
        catch (AssertionException)
        {
            foreach (var pid in Shims())
                Programs.Kill(pid);
            throw;
        }
    }
}
