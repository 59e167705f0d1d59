using System.Diagnostics;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Three managers and a worker with default settings, and the command line of their administrator.</summary>
internal sealed class Site(Lab lab, Transcript transcript) : IAsyncDisposable
{
    public const string Namespace = "team";

    /// <summary>The only host that has the Compose projects.</summary>
    public const int ProjectHost = 1;

    public static readonly int[] Managers = [1, 2, 3];
    public static readonly int[] Hosts = [1, 2, 3, 4];

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly DaemonProcess[] _daemons = [.. Hosts.Select(host => DaemonProcess.Prepare(SetupOf(lab, host)))];

    public Lab Lab => lab;

    public Transcript Transcript => transcript;

    public DaemonProcess Daemon(int host) => _daemons[host - 1];

    public static int HostOf(string name) => Hosts.Single(host => name == $"host{host}");

    public static int ManagerOtherThan(int host) => Managers.Last(manager => manager != host);

    public async Task StartAsync()
    {
        await Task.WhenAll(_daemons.Select(daemon => daemon.StartAgainAsync()));
        (await Daemon(1).SwarmnetAsync("init", "--advertise-addr", lab.Address(1))).Succeeded();
        (await Daemon(1).SwarmnetAsync("namespace", "create", Namespace)).Succeeded();
        foreach (var host in Hosts[1..])
            await JoinAsync(host, manager: 1);
        await WaitForNodesAsync();
    }

    public Task WaitForNodesAsync() => WaitAsync(
        "swarmnet node ls --format '{{.Status}} {{.Availability}} {{.ManagerStatus}}'",
        nodes => nodes.Order().SequenceEqual(
            ["Ready Active", "Ready Active Leader", "Ready Active Reachable", "Ready Active Reachable"]));

    public Task WaitUntilDownAsync(int host) => WaitAsync("swarmnet node ls --format '{{.Hostname}} {{.Status}}'",
        nodes => nodes.Contains($"host{host} Down"), ManagerOtherThan(host));

    /// <summary>Counts the running containers whose names match, on the host's own engine.</summary>
    public Task WaitForContainersAsync(int host, string pattern, int count) => PollAsync(
        $"{count} containers named {pattern} on host{host}",
        () => lab.DockerAsync(host, "ps", "-f", $"name={pattern}", "--format", "{{.Names}}"),
        names => Lines(names).Length == count);

    public async Task<int> LeaderAsync()
    {
        var leader = await ReadAsync("swarmnet node ls --format '{{.Hostname}} {{.ManagerStatus}}' | grep Leader");
        return HostOf(leader[0].Split(' ')[0]);
    }

    public async Task<ProgramResult> ReplaceAsync(int host)
    {
        await WaitUntilDownAsync(host);
        var command = $"swarmnet node replace --force host{host}";
        return await PollAsync(command, () => RunAsync(command, ManagerOtherThan(host)), run => run.ExitCode == 0);
    }

    /// <summary>A removed host must stop its tasks by itself. It then joins with its old name and volumes.</summary>
    public async Task RejoinAsync(int host)
    {
        await WaitForContainersAsync(host, ".", count: 0);
        await JoinAsync(host, ManagerOtherThan(host));
        await WaitForNodesAsync();
    }

    /// <summary>Runs and records a shell command, which may fail.</summary>
    public async Task<ProgramResult> RunAsync(string command, int host = ProjectHost)
    {
        transcript.Add($"host{host}# {command}");
        var result = await ExecuteAsync(command, host);
        var ending = string.Join('\n', Lines(result.All).TakeLast(result.ExitCode == 0 ? 3 : 8));
        transcript.Add($"  exit {result.ExitCode} after {result.Took.TotalSeconds:0} s: {command}\n{ending}");
        return result;
    }

    /// <summary>Repeats a command until it succeeds. A busy machine can cause an election at any time.</summary>
    public async Task<string> EnsureAsync(string command, int host = ProjectHost) =>
        (await PollAsync(command, () => RunAsync(command, host), result => result.ExitCode == 0)).Output.Trim();

    public Task<string[]> ReadAsync(string command, int host = ProjectHost) => WaitAsync(command, _ => true, host);

    /// <summary>Repeats a read-only command until its lines are as expected.</summary>
    public async Task<string[]> WaitAsync(string command, Func<string[], bool> expected, int host = ProjectHost)
    {
        var result = await PollAsync(
            command, () => ExecuteAsync(command, host), seen => seen.ExitCode == 0 && expected(Lines(seen.Output)));
        return Lines(result.Output);
    }

    /// <summary>Reads once a second, which leaves the processors to the cluster.</summary>
    public static async Task<T> PollAsync<T>(string subject, Func<Task<T>> read, Func<T, bool> expected)
    {
        var start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            object? last;
            try
            {
                var seen = await read();
                if (expected(seen))
                    return seen;
                last = seen;
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
            {
                last = failure.Message;
            }
            if (TimeProvider.System.GetElapsedTime(start) > Patience)
                throw new TimeoutException($"no expected result within {Patience} from: {subject}\n{last}");
            await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System);
        }
    }

    public static string[] Lines(string text) =>
        text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    public async Task SaveStateAsync()
    {
        var state = await ExecuteAsync("""
            swarmnet node ls; swarmnet volume ls; swarmnet service ps --no-trunc $(swarmnet service ls -q)
            for service in $(swarmnet service ls -q); do swarmnet service logs --tail 15 $service; done
            swarmnet events --since 1h --until 0s
            """, ProjectHost);
        await File.WriteAllTextAsync($"{transcript.Folder}/state.txt", state.All);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var host in Hosts)
        {
            await File.WriteAllTextAsync($"{transcript.Folder}/host{host}.log", Daemon(host).ReadLog());
            await Daemon(host).DisposeAsync();
        }
    }

    // Linux shares the processors between sessions. Like each engine, each daemon needs its own to keep its heartbeats.
    private static DaemonSetup SetupOf(Lab lab, int host)
    {
        var setup = LabCluster.SetupOf(lab, host, "docker") with { Prefix = [.. lab.RunIn(host), "setsid"] };
        return Managers.Contains(host)
            ? setup with { MoreArguments = [.. setup.MoreArguments, "--host", "tcp://0.0.0.0:2376"] }
            : setup;
    }

    private async Task JoinAsync(int host, int manager)
    {
        var role = Managers.Contains(host) ? "manager" : "worker";
        var token = await ReadAsync($"swarmnet join-token -q {role}", manager);
        await PollAsync($"the join of host{host}",
            () => Daemon(host).SwarmnetAsync("join", "--token", token[0], $"{lab.Address(manager)}:2377"),
            result => result.ExitCode == 0);
    }

    private Task<ProgramResult> ExecuteAsync(string command, int host)
    {
        var prefix = lab.RunIn(host);
        var script = $$"""swarmnet() { "$0" "$@"; }; cd {{lab.Project}} || exit; {{command}}""";
        var start = new ProcessStartInfo(
            prefix[0], [.. prefix[1..], "setsid", "timeout", "-k5", "110", "sh", "-c", script, Programs.Swarmnet]);
        start.Environment["HOME"] = lab.Project;
        start.Environment["SWARMNET_NAMESPACE"] = Namespace;
        start.Environment["SWARMNET_HOST"] = start.Environment["DOCKER_HOST"] = $"unix://{Daemon(host).Socket}";
        start.Environment.Remove("SWARMNET_CONTEXT");
        start.Environment.Remove("DOCKER_CONTEXT");
        return Programs.RunAsync(start);
    }
}
