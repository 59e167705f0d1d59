using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;

namespace Orchestrator.Tests.Integration.Differential;

/// <summary>A manager and a worker, either in Swarm mode or with swarmnet, and a registry without TLS.</summary>
internal sealed class TestedCluster : IAsyncDisposable
{
    /// <summary>Followed by a build's number, this command points the registry's tag <c>latest</c> to that build.</summary>
    public const string Release = "release ";

    public const int Builds = 3;

    /// <summary>Serves its service's name. The first version that runs on a volume leaves its number there.</summary>
    private const string Application = """
        #!/bin/busybox sh
        trap exit TERM
        [ ! -d /data ] || [ -s /data/first ] || echo "$VERSION" >/data/first
        mkdir -p /seen
        echo "$NAME" >/seen/name
        echo "build=$BUILD version=$VERSION" >/seen/version
        httpd -f -p 80 -h /seen &
        wait
        """;

    private readonly IAsyncDisposable _hosts;
    private readonly RegistryServer _registry;
    private readonly (string Manager, string Worker) _sockets;
    private readonly string _endpointMode;
    private readonly Observer _observer;
    private readonly DirectoryInfo _clientConfig = Directory.CreateTempSubdirectory("swarmnet-differential-");
    private readonly Dictionary<string, string> _digests = [];

    private TestedCluster(
        IAsyncDisposable hosts, Lab lab, RegistryServer registry, (string Manager, string Worker) sockets, string endpointMode)
    {
        (_hosts, _registry, _sockets, _endpointMode) = (hosts, registry, sockets, endpointMode);
        _observer = new Observer(sockets.Manager, [lab.Socket(1), lab.Socket(2)]);
        var busybox = ("bin/busybox", File.ReadAllBytes(Programs.Find("busybox")!));
        registry.Push("app", "broken", [busybox], Platform); // lacks the program, so no container starts
        for (var build = 1; build <= Builds; build++)
        {
            registry.MoreConfig = $""","Env":["BUILD={build}"]""";
            _digests[$"{Release}{build}"] =
                registry.Push("app", $"{build}", [busybox, ("x", Encoding.UTF8.GetBytes(Application))], Platform);
        }
        registry.Retag("app", "latest", _digests[$"{Release}1"]);
    }

    private static string Platform =>
        RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "linux/arm64" : "linux/amd64";

    /// <summary>Services use DNS round robin, because Swarm mode's virtual IPs need a kernel with IPVS.</summary>
    public static async Task<TestedCluster> StartSwarmModeAsync()
    {
        var lab = await Lab.UpAsync(2, swarmPulls: true);
        return await CreateAsync(lab, lab, (lab.Socket(1), lab.Socket(2)), "dnsrr", () => SwarmMode.StartAsync(lab, 2));
    }

    public static async Task<TestedCluster> StartSwarmnetAsync(string endpointMode)
    {
        // As in Swarm mode, only the engines are told that the registry has no TLS.
        var cluster = await LabCluster.StartAsync(
            ClientKind.Docker, 2, configure: (_, setup) => setup with { Environment = setup.Environment.Clear() });
        var sockets = (cluster.Manager.Socket, cluster.Daemon(2).Socket);
        return await CreateAsync(cluster, cluster.Lab, sockets, endpointMode, () => Task.CompletedTask);
    }

    public Task<Observation> ObserveAsync() => _observer.ReadAsync();

    /// <summary>Runs a line of shell, in which <c>docker</c> reaches the manager.</summary>
    public Task<ProgramResult> RunAsync(string command)
    {
        if (_digests.TryGetValue(command, out var digest))
        {
            _registry.Retag("app", "latest", digest);
            return Task.FromResult(new ProgramResult(0, "", "", TimeSpan.Zero));
        }
        var start = new ProcessStartInfo("sh", ["-c", command]);
        start.Environment["DOCKER_HOST"] = $"unix://{_sockets.Manager}";
        start.Environment["WORKER"] = $"unix://{_sockets.Worker}";
        start.Environment["DOCKER_CONFIG"] = _clientConfig.FullName;
        start.Environment["APP"] = $"{_registry.Host}/app";
        start.Environment["MODE"] = _endpointMode;
        return Programs.RunAsync(start);
    }

    public async ValueTask DisposeAsync()
    {
        _observer.Dispose();
        _clientConfig.Delete(recursive: true);
        await _registry.DisposeAsync();
        await _hosts.DisposeAsync();
    }

    private static async Task<TestedCluster> CreateAsync(
        IAsyncDisposable hosts, Lab lab, (string, string) sockets, string endpointMode, Func<Task> prepare)
    {
        try
        {
            await prepare();
            var registry = await RegistryServer.StartAsync(lab, RegistryAuthMode.Open);
            return new TestedCluster(hosts, lab, registry, sockets, endpointMode);
        }
        catch
        {
            await hosts.DisposeAsync();
            throw;
        }
    }
}
