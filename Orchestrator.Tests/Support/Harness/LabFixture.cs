using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;

namespace Orchestrator.Tests.Support.Harness;

/// <summary>
/// Test hosts, each in its own network namespace, and a client on another network: <c>scripts/lab</c> with names that
/// are unique on this machine. Hosts optionally run real Docker engines with the images <c>busybox:local</c> and
/// <c>nginx:latest</c>. Disposal removes everything, even after a partial start.
/// </summary>
/// <example><code>await using var lab = await Lab.UpAsync(3);</code></example>
public sealed class Lab : IAsyncDisposable
{
    private const int Slots = 200;

    // A fixed path, so that all processes on this machine share it regardless of their temporary directory.
    private const string Home = "/tmp/swarmnet-lab";

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(2);

    private static readonly string Script = Path.Combine(Programs.RepositoryRoot, "scripts", "lab");

    private readonly FileStream _claim;
    private readonly string _id;
    private Dictionary<string, string> _engineVariables = [];

    private Lab(FileStream claim, int place)
    {
        _claim = claim;
        _id = $"t{place}";
        Directory = $"{Home}-{_id}";
        Network = $"10.97.{place}";
    }

    /// <summary>The lab's root directory. Host I keeps its files in subdirectory I.</summary>
    public string Directory { get; }

    /// <summary>The same pages that the web server of the image <c>nginx:latest</c> serves.</summary>
    public string Pages => Path.Combine(Directory, "www");

    /// <summary>The path at which each host has a separate folder, for Compose projects with relative paths.</summary>
    public string Project => Path.Combine(Directory, "project");

    /// <summary>The <see cref="Project"/> folder of one host, as seen from outside the hosts.</summary>
    public string ProjectOf(int host) => Path.Combine(Directory, Text(host), "project");

    /// <summary>First three bytes of the hosts' addresses.</summary>
    public string Network { get; }

    /// <summary>Starts hosts 1 to <paramref name="hosts"/>. Ignores the test where labs cannot run.</summary>
    /// <param name="dockerd">the engine's program; null is the lab's default, Engine 26</param>
    /// <param name="overlay2Hosts">the hosts with the classic image store; the others have containerd's</param>
    /// <param name="swarmPulls">Swarm mode pulls images, instead of using only those that the engines have</param>
    public static async Task<Lab> UpAsync(
        int hosts, string? dockerd = null, int[]? overlay2Hosts = null, bool swarmPulls = false,
        CancellationToken ct = default)
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/usr/sbin/dockerd"))
            Assert.Ignore("a lab needs root and /usr/sbin/dockerd");
        var variables = new Dictionary<string, string>();
        if (dockerd is not null)
            variables["DOCKERD"] = dockerd;
        if (overlay2Hosts is not null)
            variables["LAB_OVERLAY2"] = string.Join(' ', overlay2Hosts);
        if (swarmPulls)
            variables["LAB_SWARM_PULLS"] = "1";
        return await CreateAsync(variables, ct, ["up", Text(hosts)], ["image"]);
    }

    /// <summary>Hosts 1 to <paramref name="hosts"/> without engines. Ignores the test where labs cannot run.</summary>
    public static async Task<Lab> HostsAsync(int hosts, CancellationToken ct = default)
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/usr/sbin/nft"))
            Assert.Ignore("hosts of a lab need root and /usr/sbin/nft");
        return await CreateAsync([], ct, ["hosts", Text(hosts)]);
    }

    private static async Task<Lab> CreateAsync(
        Dictionary<string, string> engineVariables, CancellationToken ct, params string[][] steps)
    {
        var lab = Claim();
        lab._engineVariables = engineVariables;
        try
        {
            await lab.ScriptAsync(ct, "down"); // cleans up after a killed test run
            foreach (var step in steps)
                await lab.ScriptAsync(ct, step);
            return lab;
        }
        catch
        {
            await lab.DisposeAsync();
            throw;
        }
    }

    /// <summary>The router between hosts and client. The hosts' resolvers forward to it.</summary>
    public string RouterAddress => $"{Network}.254";

    internal NetworkSpace Router => Space("router");

    internal NetworkSpace Client => Space("client");

    internal NetworkSpace Host(int host) => Space(Text(host));

    /// <summary>Path of host I's engine socket.</summary>
    public string Socket(int host) => Path.Combine(Directory, Text(host), "docker.sock");

    /// <summary>Host I's IP address.</summary>
    public string Address(int host) => $"{Network}.{host}";

    public static string Address6(int host) => $"fd98::{Text(host)}";

    /// <summary>
    /// Starts a program as host I: its network and hostname, the process id is the program's. The caller ends it.
    /// </summary>
    public Process StartInHost(int host, string file, params string[] args) =>
        Start(["run", Text(host), file, .. args]);

    /// <summary>Starts a program as the client. It ends with the lab.</summary>
    public Process StartInClient(params string[] command) => Start(["client", .. command]);

    /// <summary>Starts a local program in the namespaces of a task's process. The caller must end it.</summary>
    public Process StartInTask(int pid, params string[] command) => Start(["task", Text(pid), .. command]);

    /// <summary>The command prefix that runs a program on host I, keeping the process ID.</summary>
    public ImmutableArray<string> RunIn(int host) => [.. Command, "run", Text(host)];

    /// <summary><c>scripts/lab</c> for this lab, without arguments.</summary>
    public ImmutableArray<string> Command =>
        ["/usr/bin/env", $"LAB={Directory}", $"LAB_ID={_id}", $"LAB_NET={Network}", Script];

    /// <summary>Unplugs host I from the network.</summary>
    public Task Cut(int host) => ScriptAsync(default, "cut", Text(host));

    public Task Heal(int host) => ScriptAsync(default, "heal", Text(host));

    /// <summary>Drops packets from host J to host I. The other direction is unaffected.</summary>
    public Task Deafen(int host, int other) => ScriptAsync(default, "deafen", Text(host), Text(other));

    /// <summary>Restores all inbound traffic of host I.</summary>
    public Task Hear(int host) => ScriptAsync(default, "hear", Text(host));

    /// <summary>kill -9; its containers are dead for the engine that starts next.</summary>
    public Task CrashEngine(int host) => ScriptAsync(default, "crash", Text(host));

    /// <summary>Stops the engine gracefully.</summary>
    public Task StopEngine(int host) => ScriptAsync(default, "stop", Text(host));

    /// <summary>Completes when the engine responds.</summary>
    public Task StartEngine(int host, params string[] args) => ScriptAsync(default, ["start", Text(host), .. args]);

    /// <summary>Kills all processes of host I and resets its network. Completes when its engine responds.</summary>
    public Task Reboot(int host) => ScriptAsync(default, "reboot", Text(host));

    /// <summary>Freezes the engine with SIGSTOP.</summary>
    public Task HangEngine(int host) => ScriptAsync(default, "hang", Text(host));

    public Task ResumeEngine(int host) => ScriptAsync(default, "resume", Text(host));

    /// <summary>Process id of host I's engine.</summary>
    public int EnginePid(int host) => int.Parse(
        File.ReadAllText(Path.Combine(Directory, Text(host), "pid")), CultureInfo.InvariantCulture);

    public string EngineLog(int host) => File.ReadAllText(Path.Combine(Directory, Text(host), "dockerd.log"));

    /// <summary>The docker CLI against host I's engine; returns its output.</summary>
    public Task<string> DockerAsync(int host, params string[] args) =>
        ScriptAsync(default, ["docker", Text(host), .. args]);

    /// <summary>Runs a program of this machine as host I, to its end.</summary>
    internal Task<ProgramResult> RunAsync(int host, params string[] command) => RunAsync(["run", Text(host), .. command]);

    /// <summary>Runs a program of this machine as the client, to its end.</summary>
    internal Task<ProgramResult> ClientAsync(params string[] command) => RunAsync(["client", .. command]);

    /// <summary>Runs a local program with the network and DNS settings of a task's process.</summary>
    internal Task<ProgramResult> InTaskAsync(int pid, params string[] command) => RunAsync(["task", Text(pid), .. command]);

    public Task DownAsync() => ScriptAsync(default, "down");

    public async ValueTask DisposeAsync()
    {
        try
        {
            await DownAsync();
        }
        finally
        {
            await _claim.DisposeAsync();
        }
    }

    /// <summary>Claims a free lab slot. An exclusively opened file is a lock that ends with this process.</summary>
    private static Lab Claim()
    {
        var first = RandomNumberGenerator.GetInt32(Slots);
        for (var i = 0; i < Slots; i++)
        {
            var place = (first + i) % Slots;
            var path = $"{Home}-t{place}.lock";
            try
            {
                var claim = new FileStream(path, new FileStreamOptions
                {
                    Mode = FileMode.OpenOrCreate,
                    Access = FileAccess.ReadWrite,
                    Share = FileShare.None,
                    Options = FileOptions.DeleteOnClose,
                });
                return new Lab(claim, place);
            }
            catch (IOException)
            {
                continue; // another lab holds this slot
            }
        }
        throw new InvalidOperationException($"all {Slots} places for labs are taken: see /tmp/swarmnet-lab-*.lock");
    }

    private async Task<string> ScriptAsync(CancellationToken ct, params string[] args)
    {
        using var process = Start(args);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(ct);
        timeout.CancelAfter(StepTimeout);
        var output = process.StandardOutput.ReadToEndAsync(timeout.Token);
        var errors = process.StandardError.ReadToEndAsync(timeout.Token);
        try
        {
            await process.WaitForExitAsync(timeout.Token);
            if (process.ExitCode != 0)
                throw new InvalidOperationException(
                    $"lab {string.Join(' ', args)} failed: {await errors}{await output}");
            return await output;
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"lab {string.Join(' ', args)} did not end within {StepTimeout}");
        }
    }

    private Process Start(string[] args)
    {
        var start = Call(args);
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        return Process.Start(start) ?? throw new InvalidOperationException($"{start.FileName} did not start");
    }

    private Task<ProgramResult> RunAsync(string[] args) => Programs.RunAsync(Call(args));

    private ProcessStartInfo Call(string[] args)
    {
        var start = new ProcessStartInfo(Script, args);
        start.Environment["LAB"] = Directory;
        start.Environment["LAB_ID"] = _id;
        start.Environment["LAB_NET"] = Network;
        foreach (var (name, value) in _engineVariables)
            start.Environment[name] = value;
        return start;
    }

    private NetworkSpace Space(string name) => new($"/run/netns/{_id}-{name}");

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
