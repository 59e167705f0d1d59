using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>
/// A cluster on lab hosts; the first host is the manager. Each host runs the real daemon, and a real engine unless
/// the process runtime is used.
/// </summary>
internal sealed class LabCluster : IAsyncDisposable
{
    private readonly List<DaemonProcess> _daemons = [];

    private LabCluster(Lab lab, ClientKind client, string runtime) => (Lab, Client, Runtime) = (lab, client, runtime);

    public Lab Lab { get; }

    /// <summary>The CLI that drives the cluster.</summary>
    public ClientKind Client { get; }

    /// <summary><c>docker</c> or <c>process</c></summary>
    public string Runtime { get; }

    public DaemonProcess Manager => _daemons[0];

    public ApiSocket Api => Manager.Api;

    public int Hosts => _daemons.Count;

    /// <summary>Creates the cluster with the CLI commands that a user would type.</summary>
    /// <param name="runtimeOf">the runtime of each host, where it differs from <paramref name="runtime"/></param>
    /// <param name="configure">changes how the daemon of each host starts</param>
    public static async Task<LabCluster> StartAsync(
        ClientKind client, int hosts, string runtime = "docker", string? dockerd = null, string? program = null,
        string[]? arguments = null, Func<int, string>? runtimeOf = null,
        Func<int, DaemonSetup, DaemonSetup>? configure = null, int[]? overlay2Hosts = null)
    {
        Clients.Require(client);
        var lab = runtime == "docker" ? await Lab.UpAsync(hosts, dockerd, overlay2Hosts) : await Lab.HostsAsync(hosts);
        var cluster = new LabCluster(lab, client, runtime);
        try
        {
            for (var host = 1; host <= hosts; host++)
            {
                var setup = SetupOf(cluster.Lab, host, runtimeOf?.Invoke(host) ?? runtime);
                setup = configure?.Invoke(host, setup) ?? setup;
                cluster._daemons.Add(await DaemonProcess.StartAsync(
                    setup with { Program = program, MoreArguments = [.. setup.MoreArguments, .. arguments ?? []] }));
            }
            await cluster.AssembleAsync(isReleased: program is not null);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Makes every host a manager.</summary>
    public async Task PromoteAllAsync()
    {
        (await RunAsync(["node", "promote", .. Enumerable.Range(2, Hosts - 1).Select(host => $"host{host}")])).Succeeded();
        foreach (var daemon in _daemons)
            await daemon.WaitReachableAsync(Hosts);
    }

    /// <summary>Runs a CLI command against the first manager.</summary>
    public Task<ProgramResult> RunAsync(params string[] arguments) => Manager.RunAsync(Client, arguments);

    /// <summary>Host I's daemon, I from 1.</summary>
    public DaemonProcess Daemon(int host) => _daemons[host - 1];

    public async Task<string> NodeIdAsync(int host) =>
        (string)(await Daemon(host).Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!;

    /// <summary>Full ids of the containers that run on host I.</summary>
    public async Task<ImmutableArray<string>> ContainersAsync(int host) =>
        [.. (await Lab.DockerAsync(host, "ps", "-q", "--no-trunc")).Split('\n', StringSplitOptions.RemoveEmptyEntries).Order()];

    public async Task<ImmutableArray<string>> AllContainersAsync() =>
        [.. (await Task.WhenAll(Enumerable.Range(1, Hosts).Select(ContainersAsync))).SelectMany(ids => ids).Order()];

    /// <summary>How many containers run on each host.</summary>
    public async Task<ImmutableArray<int>> SpreadAsync() =>
        [.. (await Task.WhenAll(Enumerable.Range(1, Hosts).Select(ContainersAsync))).Select(ids => ids.Length)];

    public Task WaitSpreadAsync(params int[] expected) => Eventually.Get(
        $"{string.Join(", ", expected)} containers on the hosts", SpreadAsync, seen => seen.SequenceEqual(expected));

    public async Task WaitNodeAsync(int host, string state) => await Eventually.Get(
        $"host{host} {state}", () => NodeAsync(host), node => (string?)node["Status"]!["State"] == state);

    /// <summary>Waits until the node's runtime-error label is cleared or set. Returns the error, or null.</summary>
    public async Task<string?> WaitEngineAsync(int host, bool answers) => ErrorOf(await Eventually.Get(
        $"host{host} marked: its engine {(answers ? "answers" : "does not answer")}",
        () => NodeAsync(host), node => ErrorOf(node) is null == answers));

    public async ValueTask DisposeAsync()
    {
        foreach (var daemon in _daemons)
            await daemon.DisposeAsync();
        await Lab.DisposeAsync();
    }

    private static string? ErrorOf(JsonNode node) => (string?)node["Description"]!["Engine"]!["Labels"]?["swarmnet.runtime-error"];

    private async Task<JsonNode> NodeAsync(int host) => (await Api.ReadAsync("/nodes")).AsArray()
        .Single(node => (string?)node!["Description"]!["Hostname"] == $"host{host}")!;

    private async Task AssembleAsync(bool isReleased)
    {
        // A long heartbeat period, so that a busy machine does not mark nodes as down.
        (await Manager.SwarmAsync(Client, "init", "--advertise-addr", Lab.Address(1), "--dispatcher-heartbeat", "5s")).Succeeded();
        var token = (await Manager.SwarmAsync(Client, "join-token", "-q", "worker")).Succeeded();
        var address = $"{Lab.Address(1)}:2377";
        foreach (var worker in _daemons.Skip(1))
        {
            var join = isReleased ? worker.JoinWithRetriesAsync(token, address) : worker.SwarmAsync(Client, "join", "--token", token, address);
            (await join).Succeeded();
        }
        for (var host = 1; host <= Hosts; host++)
        {
            await WaitNodeAsync(host, "ready");
            await WaitEngineAsync(host, answers: true); // an agent connects before a slow engine has responded
        }
    }

    /// <summary>How the daemon of host I starts.</summary>
    public static DaemonSetup SetupOf(Lab lab, int host, string runtime) => new DaemonSetup
    {
        Prefix = lab.RunIn(host),
        Runtime = runtime,
        Listen = "0.0.0.0:2377",
        MoreArguments =
        [
            "--hook-addr", "0.0.0.0:9324", .. runtime == "docker" ? ["--docker-host", $"unix://{lab.Socket(host)}"] : Array.Empty<string>(),
        ],
        // The same insecure registries as the lab's engines.
        Environment = ImmutableSortedDictionary<string, string>.Empty.Add("SWARMNET_INSECURE_REGISTRIES", $"{lab.Network}.0/24"),
    }.ForSharedCores();
}
