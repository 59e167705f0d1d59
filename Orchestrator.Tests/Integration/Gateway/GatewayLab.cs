using Orchestrator.NodeAgent.Networks;
using Orchestrator.Tests.Integration.Networks;

namespace Orchestrator.Tests.Integration.Gateway;

/// <summary>
/// A cluster for tests of the proxy: a manager with Docker and a worker with the process runtime. Both run a private copy
/// of the binary, so that a test can upgrade it. Its services run <see cref="HttpBackend"/>.
/// </summary>
internal sealed class GatewayLab : IAsyncDisposable
{
    public const int DockerHost = 1;
    public const int ProcessHost = 2;
    public const string Client4 = "192.0.2.10";
    public const string Client6 = "fd02::10";

    private readonly string _binary;

    private GatewayLab(LabCluster cluster, string binary) => (Cluster, _binary) = (cluster, binary);

    public static ImmutableArray<int> Hosts { get; } = [DockerHost, ProcessHost];

    public LabCluster Cluster { get; }

    public Lab Lab => Cluster.Lab;

    public static async Task<GatewayLab> StartAsync()
    {
        var binary = Programs.CopySwarmnet(Directory.CreateTempSubdirectory("swarmnet-binary-"));
        try
        {
            return new GatewayLab(
                await LabCluster.StartAsync(
                    ClientKind.Swarmnet, Hosts.Length, program: binary, runtimeOf: host => host == DockerHost ? "docker" : "process"),
                binary);
        }
        catch
        {
            Directory.Delete(Path.GetDirectoryName(binary)!, recursive: true);
            throw;
        }
    }

    /// <summary>A command that must succeed.</summary>
    public async Task<string> RunAsync(params string[] arguments) => (await Cluster.RunAsync(arguments)).Succeeded();

    /// <summary>Creates a service on one host, and waits for its tasks.</summary>
    /// <param name="flags">of <c>service create</c></param>
    public async Task<ImmutableArray<TaskReading>> CreateAsync(string name, int host, int replicas, params string[] flags)
    {
        string[] image = host == DockerHost
            ? ["--mount", "type=bind,source=/,target=/host,readonly", "busybox:local", "chroot", "/host"]
            : [];
        await RunAsync(
        [
            "service", "create", "-d", "--name", name, "--env", "WHO={{.Task.Name}}", "--replicas", $"{replicas}",
            "--constraint", $"node.hostname==host{host}", "--no-resolve-image", .. flags, .. image, .. HttpBackend.Command,
        ]);
        return await Cluster.Api.WaitRunningAsync(name, replicas);
    }

    /// <summary>Updates a service, and waits until it has converged.</summary>
    public Task UpdateAsync(string service, params string[] flags) =>
        RunAsync(["service", "update", "--no-resolve-image", .. flags, service]);

    /// <summary>Requests for the domain to both hosts, which expect the response <c>ok</c>.</summary>
    public SteadyLoad Load(string domain, bool keepsConnections, int aSecond = 25) => keepsConnections
        ? SteadyLoad.StartKept(Lab.Client, Hosts.Select(host => Lab.At(host, 80)), aSecond, host: domain)
        : SteadyLoad.Start(Lab.Client, Hosts.Select(host => Lab.At(host, 80)), aSecond, host: domain);

    /// <summary>Until every host forwards requests for the URL.</summary>
    public Task WaitServedAsync(string url) =>
        Task.WhenAll(Hosts.Select(host => Lab.Client.WaitProxiedAsync(Lab.Address(host), url)));

    /// <summary>The process ids of the host's proxies, including those that drain.</summary>
    public ImmutableArray<int> Proxies(int host) =>
        Programs.With($"proxy --directory={new NodeNetworkSettings(Cluster.Daemon(host).DataDirectory, "", "").ProxyDirectory} ");

    public int NetworkHelper(int host) => Programs.With($"network-helper {Cluster.Daemon(host).DataDirectory}").Single();

    /// <summary>Changes the binary, and waits until each daemon has handed over to a new proxy.</summary>
    public async Task UpgradeProxiesAsync()
    {
        var before = Hosts.Select(Starts).ToArray();
        File.SetLastWriteTimeUtc(_binary, TimeProvider.System.GetUtcNow().UtcDateTime);
        await Eventually.True("a new proxy on each host", () => Hosts.All(host => Starts(host) > before[host - 1]));

        int Starts(int host) => Cluster.Daemon(host).ReadLog().Split("The proxy runs as process").Length;
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        Directory.Delete(Path.GetDirectoryName(_binary)!, recursive: true);
    }
}
