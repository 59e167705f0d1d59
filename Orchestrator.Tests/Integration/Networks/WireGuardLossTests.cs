using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Host 2 loses WireGuard. Host I runs the service webI, which every host publishes on port 860I.</summary>
[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class WireGuardLossTests
{
    private const string Stopped = "overlay traffic between host2 and other nodes is stopped";

    private static readonly int[] Hosts = [1, 2];

    private TemporaryDirectory _files = null!;
    private LabCluster? _cluster;

    private LabCluster Cluster => _cluster!;

    private Lab Lab => Cluster.Lab;

    [SetUp]
    public void SetUp() => (_files, _cluster) = (new TemporaryDirectory(), null);

    [TearDown]
    public async Task TearDownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
        _files.Dispose();
    }

    [Test]
    public async Task Traffic_is_plain_only_while_both_ends_allow_it()
    {
        await StartAsync(program: null);
        foreach (var host in Hosts)
            await CountPlainPacketsAsync(host);
        await RestartAsync(2, hasWireGuard: false, allowsPlain: true);
        await WaitCutOffAsync();
        await Cluster.CreateWebAsync("more", "--replicas", "2", "-p", "8609:80");
        await Cluster.Api.WaitRunningAsync("more", 2);
        Assert.That((await Cluster.RunAsync("service", "ps", "more")).Succeeded(), Does.Not.Contain("host2"));
        foreach (var host in Hosts)
            Assert.That(await OnHostAsync(host, "nft list table inet plain"), Does.Contain("counter packets 0 "));

        await RestartAsync(1, hasWireGuard: true, allowsPlain: true);
        await WaitConnectedAsync();
        Assert.That(await OnHostAsync(2, "nft list table inet plain"), Does.Not.Contain("counter packets 0 "));
        await WaitProblemAsync(text => !text.Contains("encryption/cluster", StringComparison.Ordinal));

        await RestartAsync(1, hasWireGuard: true, allowsPlain: false);
        await WaitCutOffAsync();
        await RestartAsync(2, hasWireGuard: true, allowsPlain: false);
        await WaitConnectedAsync();
    }

    [Test]
    public async Task A_plain_cluster_of_the_previous_release_keeps_working_until_it_encrypts()
    {
        await StartAsync(ReleasedVersion.Require(ReleasedVersion.Previous));
        await RestartAsync(2, hasWireGuard: false, allowsPlain: false);
        await WaitProblemAsync(text => text.Contains("is not encrypted", StringComparison.Ordinal));
        await WaitConnectedAsync();
        await using (var load = SteadyLoad.Start(Lab.Client, [Lab.At(1, 8602), Lab.At(2, 8601)], 20))
        {
            foreach (var host in Hosts)
            {
                Cluster.Daemon(host).Program = Programs.Swarmnet;
                await RestartAsync(host, hasWireGuard: host == 1, allowsPlain: false);
                await Cluster.WaitNodeAsync(2, "ready");
                await load.AnsweredMoreAsync(60);
            }
            Assert.That((await load.EndAsync()).Failures, Is.Empty);
        }
        await WaitProblemAsync(text => text.Contains("is not encrypted", StringComparison.Ordinal));

        await RestartAsync(2, hasWireGuard: true, allowsPlain: false);
        await WaitProblemAsync(text => !text.Contains("encryption/cluster", StringComparison.Ordinal));
        await WaitConnectedAsync();
        await RestartAsync(2, hasWireGuard: false, allowsPlain: false);
        await WaitCutOffAsync();
    }

    private async Task StartAsync(string? program)
    {
        foreach (var host in Hosts)
            Configure(host, hasWireGuard: true, allowsPlain: false);
        _cluster = await LabCluster.StartAsync(
            ClientKind.Swarmnet, Hosts.Length, "process", program: program, configure: (host, setup) => setup with
            {
                MoreArguments = [.. setup.MoreArguments, "--config", _files.Child($"settings{host}")],
                Environment = setup.Environment
                    .Add("SWARMNET_ALLOW_PLAIN_OVERLAY", "").Add("SWARMNET_WIREGUARD", _files.Child($"wireguard{host}")),
            });
        foreach (var host in Hosts)
            await Cluster.CreateWebAsync($"web{host}", "-p", $"860{host}:80", "--constraint", $"node.hostname==host{host}");
        await WaitConnectedAsync();
    }

    private void Configure(int host, bool hasWireGuard, bool allowsPlain)
    {
        File.WriteAllText(_files.Child($"settings{host}"), allowsPlain ? """{"allow-plain-overlay": true}""" : "{}");
        File.Delete(_files.Child($"wireguard{host}"));
        if (hasWireGuard)
            File.CreateSymbolicLink(_files.Child($"wireguard{host}"), WireGuardGo.Require());
    }

    private async Task RestartAsync(int host, bool hasWireGuard, bool allowsPlain)
    {
        await Cluster.Daemon(host).TerminateAsync();
        Configure(host, hasWireGuard, allowsPlain);
        await Cluster.Daemon(host).StartAgainAsync();
    }

    private Task<string> WaitConnectedAsync() => WaitPathsAsync("1>1 1>2 2>1 2>2");

    private async Task WaitCutOffAsync()
    {
        await WaitProblemAsync(text => text.Contains(Stopped, StringComparison.Ordinal));
        await WaitPathsAsync("1>1 2>2");
    }

    /// <param name="expected">each entry host, with the host of a service that responds through it</param>
    private Task<string> WaitPathsAsync(string expected) => Eventually.Get($"the paths {expected}", async () =>
    {
        var working = new List<string>();
        foreach (var entry in Hosts)
            foreach (var target in Hosts)
                if ((await Lab.Client.AskAsync(Lab.Address(entry), 8600 + target)).StartsWith("web", StringComparison.Ordinal))
                    working.Add($"{entry}>{target}");
        return string.Join(' ', working);
    }, paths => paths == expected);

    private Task<string> WaitProblemAsync(Func<string, bool> matches) => Eventually.Get(
        "the problems", async () => (await Cluster.Api.ReadAsync("/swarmnet/v1/problems")).ToJsonString(), matches);

    private Task<string> CountPlainPacketsAsync(int host) => OnHostAsync(host, """
        nft 'table inet plain { chain out { type filter hook postrouting priority 400
          oifname "eth0" meta l4proto udp @th,64,64 0x0800000000736e00 counter; }; }'
        """);

    private async Task<string> OnHostAsync(int host, string script) => (await Lab.RunAsync(host, "sh", "-ec", script)).Succeeded();
}
