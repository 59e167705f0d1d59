using System.Diagnostics;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Who runs a command.</summary>
internal enum Actor
{
    /// <summary>Root on a host of the cluster.</summary>
    Administrator,

    /// <summary>A remote client with the role <c>deployer</c>, and an engine of its own for builds.</summary>
    Pipeline,
}

/// <summary>Three cluster hosts with default settings, a build host, a host for clones, and shells on them.</summary>
internal sealed class Hosts(Lab lab, Transcript transcript) : IAsyncDisposable
{
    /// <summary>Always a manager.</summary>
    public const int First = 1;

    public const int Builder = 4, Spare = 5;

    public static readonly int[] Members = [1, 2, 3];

    private const string Prelude = """
        swarmnet() { $LIMIT "$0" "$@"; }
        fails() { ! "$@"; }
        eventually() { for _ in $(seq 30); do eval "$1" && return; sleep 1; done; false; }
        """;

    private readonly DaemonProcess[] _daemons =
        [.. Enumerable.Range(1, Spare).Select(host => DaemonProcess.Prepare(SetupOf(lab, host)))];

    public Lab Lab => lab;

    /// <summary>The working directory of all commands.</summary>
    public string Folder => $"{lab.Directory}/work";

    public DaemonProcess Daemon(int host) => _daemons[host - 1];

    /// <summary>A small file system with all data of the host's engine and daemon.</summary>
    public string DiskOf(int host) => $"{lab.Directory}/{host}/data";

    public async Task StartAsync(Setup setup)
    {
        Directory.CreateDirectory(Folder);
        await Task.WhenAll(Members.Select(async host =>
        {
            await OutsideAsync($"disk={DiskOf(host)}; mkdir -p $disk && truncate -s 2G $disk.img "
                + "&& mkfs.ext4 -q -m 0 -J size=16 $disk.img && mount -o loop $disk.img $disk");
            await lab.Reboot(host); // a host sees the mounts that exist when it boots
        }));
        var script = string.Join(' ', lab.Command);
        await OutsideAsync($"{script} up {Builder} && {script} docker 1 info >/dev/null");
        await lab.StartEngine(Spare);
        await OutsideAsync($"{script} image && {script} stop {Spare}");
        await Task.WhenAll(Members.Select(host => Daemon(host).StartAgainAsync()));
        await EnsureAsync($"swarmnet init --advertise-addr {lab.Address(First)}");
        foreach (var host in Members[1..])
            await JoinAsync(host, setup.HasThreeManagers);
        await EnsureAsync("swarmnet user create ci --role deployer --token >token && swarmnet access ca >ca.pem");
    }

    public Task JoinAsync(int host, bool asManager) => EnsureAsync(
        $"swarmnet join --token $(swarmnet -H unix://{Daemon(First).Socket} join-token -q "
        + $"{(asManager ? "manager" : "worker")}) {lab.Address(First)}:2377", host: host);

    /// <summary>Runs and records a shell command, which may fail.</summary>
    public async Task<ProgramResult> RunAsync(string command, Actor actor = Actor.Administrator, int host = First)
    {
        transcript.Add($"{(actor == Actor.Pipeline ? "pipeline$" : $"host{host}#")} {command}");
        var result = await QueryAsync(command, actor, host);
        var ending = string.Join('\n', Site.Lines(result.All).TakeLast(result.ExitCode == 0 ? 4 : 10));
        transcript.Add($"  exit {result.ExitCode} after {result.Took.TotalSeconds:0} s: {command}\n{ending}");
        return result;
    }

    /// <summary>Repeats a command until it succeeds.</summary>
    /// <exception cref="TimeoutException">it keeps failing</exception>
    public Task<ProgramResult> EnsureAsync(string command, Actor actor = Actor.Administrator, int host = First) =>
        Site.PollAsync(command, () => RunAsync(command, actor, host), result => result.ExitCode == 0);

    public async Task<string[]> ReadAsync(string command) =>
        Site.Lines((await Site.PollAsync(command, () => QueryAsync(command), result => result.ExitCode == 0)).Output);

    /// <summary>Runs a command without recording it.</summary>
    public Task<ProgramResult> QueryAsync(string command, Actor actor = Actor.Administrator, int host = First)
    {
        var prefix = actor == Actor.Pipeline ? [.. lab.Command, "client"] : lab.RunIn(host);
        var script = $"{Prelude}\ncd {Folder} || exit\n"
            + (actor == Actor.Pipeline ? "export SWARMNET_TOKEN=$(cat token)\n" : "") + command;
        var start = new ProcessStartInfo(
            prefix[0], [.. prefix[1..], "setsid", "timeout", "-k5", "150", "sh", "-c", script, Programs.Swarmnet]);
        start.Environment["HOME"] = Folder;
        start.Environment["SWARMNET_HOST"] = start.Environment["DOCKER_HOST"] = $"unix://{Daemon(host).Socket}";
        foreach (var name in new[] { "SWARMNET_CONTEXT", "SWARMNET_NAMESPACE", "DOCKER_CONTEXT", "LIMIT" })
            start.Environment.Remove(name);
        if (actor == Actor.Pipeline)
        {
            start.Environment["SWARMNET_HOST"] = $"tcp://{lab.Address(First)}:2376";
            start.Environment["SWARMNET_CA_CERT"] = $"{Folder}/ca.pem";
            start.Environment["DOCKER_HOST"] = $"unix://{lab.Socket(Builder)}";
        }
        return Programs.RunAsync(start, TimeSpan.FromMinutes(3));
    }

    /// <summary>Runs a command on the machine that holds the lab, like a cloud provider.</summary>
    public static async Task OutsideAsync(string command) => (await Programs.RunAsync("sh", "-c", command)).Succeeded();

    public async ValueTask DisposeAsync()
    {
        for (var host = 1; host <= Spare; host++)
        {
            await File.WriteAllTextAsync($"{transcript.Folder}/host{host}.log", Daemon(host).ReadLog());
            await Daemon(host).DisposeAsync();
        }
    }

    private static DaemonSetup SetupOf(Lab lab, int host)
    {
        var setup = LabCluster.SetupOf(lab, host, "docker") with
        {
            Prefix = [.. lab.RunIn(host), "setsid"], DataDirectory = $"{lab.Directory}/{host}/data/swarmnet",
        };
        return host == First
            ? setup with { MoreArguments = [.. setup.MoreArguments, "--host", "tcp://0.0.0.0:2376"] }
            : setup;
    }
}
