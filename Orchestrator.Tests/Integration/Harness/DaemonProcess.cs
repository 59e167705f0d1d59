using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>How a daemon for a test starts.</summary>
internal sealed record DaemonSetup
{
    /// <summary>Program and arguments that run the rest in their place: same process id, other surroundings.</summary>
    public ImmutableArray<string> Prefix { get; init; } = [];

    /// <summary>Null is the binary under test.</summary>
    public string? Program { get; init; }

    public string Runtime { get; init; } = "process";

    public string Listen { get; init; } = "127.0.0.1:0";

    public string? Hostname { get; init; }

    /// <summary>Null is a directory of its own.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>Null is one of its own.</summary>
    public string? Socket { get; init; }

    public ImmutableArray<string> MoreArguments { get; init; } = [];

    public ImmutableSortedDictionary<string, string> Environment { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;
}

/// <summary>
/// The real program as a process of its own, with its own directories and ports; nothing of it is left at the end, tasks
/// included.
/// </summary>
internal sealed class DaemonProcess : IAsyncDisposable
{
    private readonly DaemonSetup _setup;
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("swarmnet-e2e-");
    private Process? _process;

    private DaemonProcess(DaemonSetup setup)
    {
        _setup = setup;
        Program = setup.Program ?? Programs.Swarmnet;
        DataDirectory = setup.DataDirectory ?? Path.Combine(_root.FullName, "data");
        Socket = setup.Socket ?? Path.Combine(_root.FullName, "s.sock");
        Api = new ApiSocket(Socket);
        Log = Path.Combine(_root.FullName, "log");
    }

    /// <summary>What runs from the next start on.</summary>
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

    /// <summary>Its directories, but nothing that runs yet.</summary>
    public static DaemonProcess Prepare(DaemonSetup? setup = null) => new(setup ?? new DaemonSetup());

    /// <summary>Completes when the API answers.</summary>
    public async Task StartAgainAsync()
    {
        Launch();
        await Eventually.Get("an answer of the daemon to /_ping", PingAsync, answered => answered);
    }

    /// <summary>For one that must end by itself.</summary>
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

    /// <summary>Makes a cluster of this node; returns the address of its manager.</summary>
    /// <param name="spec">of the cluster; null: one that takes nobody for lost because this machine is busy</param>
    public async Task<string> InitAsync(string advertise = "127.0.0.1", JsonObject? spec = null)
    {
        (await Api.PostAsync("/swarm/init", new JsonObject
        {
            ["ListenAddr"] = _setup.Listen, ["AdvertiseAddr"] = advertise, ["Spec"] = spec ?? Patient(),
        })).Succeeded();
        return (string)(await Api.ReadAsync("/info"))["Swarm"]!["RemoteManagers"]![0]!["Addr"]!;
    }

    private static JsonObject Patient() => new() { ["Dispatcher"] = new JsonObject { ["HeartbeatPeriod"] = 5_000_000_000 } };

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
        // The shell puts the output into a file and becomes the program: tasks that outlive a daemon hold no pipe of ours.
        var start = new ProcessStartInfo("/bin/sh",
        [
            "-c", $"exec \"$@\" >>'{Log}' 2>&1 </dev/null", "sh", .. _setup.Prefix, Program, "daemon",
            "--data-dir", DataDirectory, "--socket", Socket, .. Arguments(),
        ]);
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

    /// <summary>A task that is killed lets its supervisor clean up; then that ends too.</summary>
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
