namespace Orchestrator.Tests.Integration.Networks;

/// <summary>The first commands of a Swarm tutorial, word for word, on three hosts that have never been in a cluster.</summary>
[Category("Lab")]
[Category("Long")]
[NonParallelizable]
internal sealed class OverlayDemoTests
{
    private const int Hosts = 3;
    private readonly List<DaemonProcess> _daemons = [];
    private Lab _lab = null!;

    [OneTimeSetUp]
    public async Task UpAsync() => _lab = await Lab.UpAsync(Hosts);

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [SetUp]
    public async Task StartAsync()
    {
        for (var host = 1; host <= Hosts; host++)
            _daemons.Add(await DaemonProcess.StartAsync(LabCluster.SetupOf(_lab, host, "docker")));
    }

    [TearDown]
    public async Task EndAsync()
    {
        foreach (var daemon in _daemons)
            await daemon.DisposeAsync();
        _daemons.Clear();
    }

    [TestCase("docker")]
    [TestCase("swarmnet")]
    public async Task The_tutorial_works_on_every_host_and_leaving_leaves_nothing(string client)
    {
        var before = await TracesAsync();
        await TypeAsync(1, $"{client} swarm init --advertise-addr {_lab.Address(1)}");
        var token = await TypeAsync(1, $"{client} swarm join-token -q worker");
        foreach (var host in new[] { 2, 3 })
            await TypeAsync(host, $"{client} swarm join --token {token} {_lab.Address(1)}:2377");

        await TypeAsync(1, $"{client} network create -d overlay my_net");
        await TypeAsync(1, $"{client} service create --name nginx-service --replicas 2 --publish published=80,target=80 "
            + "--network my_net nginx:latest");
        var list = await TypeAsync(1, $"{client} service ls");
        Assert.That(list, Does.Contain("nginx-service").And.Contain("2/2").And.Contain("*:80->80/tcp"));
        for (var host = 1; host <= Hosts; host++)
        {
            var page = (await _lab.ClientAsync("curl", "-sSm5", $"http://{_lab.Address(host)}/")).Succeeded();
            Assert.That(page, Does.EndWith("answers [::ffff:192.0.2.10]"), $"host{host}");
            Assert.That(await TypeAsync(host, "curl -sSm5 http://localhost/"), Does.Contain(" answers "), $"host{host} itself");
        }

        Assert.That((await RunAsync(1, $"{client} network rm my_net")).All, Does.Contain("nginx-service").Or.Contains("in use"));
        await TypeAsync(1, $"{client} service rm nginx-service");
        await Eventually.Get("a network that nobody uses", () => RunAsync(1, $"{client} network rm my_net"), gone => gone.ExitCode == 0);
        foreach (var host in new[] { 3, 2, 1 })
            await TypeAsync(host, $"{client} swarm leave --force");
        await Eventually.Get("hosts as they were", TracesAsync, now => now == before, TimeSpan.FromSeconds(20));
    }

    /// <summary>Links, routes, rules and namespaces of all hosts.</summary>
    private async Task<string> TracesAsync()
    {
        const string dump = "ip -br link | cut -d' ' -f1; ip route; ip -6 route; ip rule; ip netns; nft list tables; iptables -S;"
            + "ip6tables -S; sysctl net.ipv4.ip_forward; docker network ls --format '{{.Name}}'; pgrep -fa 'network-helper' | grep -F \"$DATA\"; true";
        var seen = await Task.WhenAll(Enumerable.Range(1, Hosts).Select(host => _lab.RunAsync(
            host, "env", $"DOCKER_HOST=unix://{_lab.Socket(host)}", $"DATA={_daemons[host - 1].DataDirectory}", "sh", "-c", dump)));
        return string.Join("\n---\n", seen.Select(result => result.Succeeded()));
    }

    private async Task<string> TypeAsync(int host, string line) => (await RunAsync(host, line)).Succeeded();

    /// <summary>Runs a shell command on that host, with both CLIs pointed at its swarmnet daemon.</summary>
    private Task<ProgramResult> RunAsync(int host, string line)
    {
        var socket = $"unix://{_daemons[host - 1].Socket}";
        var path = $"{Path.GetDirectoryName(Programs.Swarmnet)}:{Environment.GetEnvironmentVariable("PATH")}";
        return _lab.RunAsync(host, "env", $"DOCKER_HOST={socket}", $"SWARMNET_HOST={socket}", $"PATH={path}", "sh", "-c", line);
    }
}
