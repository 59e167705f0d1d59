using System.Diagnostics;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Networks;

namespace Orchestrator.Tests.Benchmarks.Networks;

/// <summary>
/// Measures one TCP stream over several paths between two lab hosts. The paths alternate, so background load affects
/// all of them. All endpoints share one machine's CPUs: compare the results, but do not quote them.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class NetworkBenchmark
{
    private static readonly int Rounds = BenchmarkSize.Of(7, smoke: 1);

    private readonly List<Iperf> _paths = [];
    private LabCluster _cluster = null!;

    private Lab Lab => _cluster.Lab;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        if (!File.Exists("/usr/bin/iperf3"))
            Assert.Ignore("needs iperf3");
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3);
        (await _cluster.Manager.SwarmnetAsync("network", "create", "-d", "overlay", "net")).Succeeded();
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        foreach (var way in _paths)
            way.Dispose();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task Throughput_between_hosts()
    {
        var (near, far) = (await TaskAsync("near", 1), await TaskAsync("far", 2, "--publish", $"{Iperf.Port}:{Iperf.Port}"));
        var plain = await AddAsync(new("plain", command => Lab.RunAsync(3, command), Lab.Address(1)),
            command => Lab.StartInHost(1, command[0], command[1..]));
        var task = await AddAsync(new("task", command => Lab.InTaskAsync(near.Pid, command), far.AddressesOn("net")[0]),
            command => Lab.StartInTask(far.Pid, command));
        var service = await AddAsync(new("service", command => Lab.InTaskAsync(near.Pid, command),
            await _cluster.VirtualAddressAsync("far", "net")), null);
        // Host 3 runs no task of the service, so the routing mesh forwards the stream.
        var published = await AddAsync(new("published", Lab.ClientAsync, Lab.Address(3)), null);
        var swarm = await SwarmAsync();

        for (var round = 0; round < Rounds; round++)
            foreach (var way in _paths)
                await way.MeasureAsync();

        foreach (var way in _paths)
            Figures.Report($"network.{way.Name}_gbit_per_s", way.Median, "Gbit/s");
        Figures.Report("network.task_to_plain", task.Median / plain.Median, "");
        Figures.Report("network.service_to_plain", service.Median / plain.Median, "");
        Figures.Report("network.task_to_swarm", task.Median / swarm.Median, "");
        Figures.Report("network.published_to_task", published.Median / task.Median, "");
    }

    private async Task<Iperf> AddAsync(Iperf way, Func<string[], Process>? start)
    {
        _paths.Add(way);
        return await way.ReadyAsync(start);
    }

    private async Task<TaskReading> TaskAsync(string name, int host, params string[] flags)
    {
        await _cluster.CreateWebAsync(name, ["--network", "net", "--constraint", $"node.hostname==host{host}", .. flags]);
        return (await _cluster.Api.WaitRunningAsync(name, 1))[0];
    }

    /// <summary>The baseline: two containers on an overlay network of Docker's own Swarm mode.</summary>
    private async Task<Iperf> SwarmAsync()
    {
        await SwarmMode.StartAsync(Lab, 2);
        await Lab.DockerAsync(1, "network", "create", "-d", "overlay", "--attachable", "theirs");
        var containers = new List<JsonNode>();
        foreach (var host in new[] { 1, 2 })
        {
            await Lab.DockerAsync(host, "run", "-d", "--name", $"theirs{host}", "--network", "theirs", "busybox:local");
            containers.Add(JsonNode.Parse(await Lab.DockerAsync(host, "inspect", $"theirs{host}"))![0]!);
        }
        var pids = containers.ConvertAll(container => (int)container["State"]!["Pid"]!);
        var server = (string)containers[1]["NetworkSettings"]!["Networks"]!["theirs"]!["IPAddress"]!;
        return await AddAsync(new("swarm", command => Lab.InTaskAsync(pids[0], command), server),
            command => Lab.StartInTask(pids[1], command));
    }
}
