using System.Net;
using Orchestrator.Tests.Integration.Networks;
using Orchestrator.Tests.Integration.Volumes;
using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>Traffic between nodes of the previous release and of this version. Host I runs the service webI.</summary>
[TestFixture("docker", false), TestFixture("process", true, Category = "Long")]
[Category("Lab"), NonParallelizable]
internal sealed class NetworkUpgradeTests(string runtime, bool encrypts)
{
    private static readonly int[] Hosts = [1, 2, 3];

    private LabCluster _cluster = null!;

    private Lab Lab => _cluster.Lab;

    [SetUp]
    public async Task StartAsync()
    {
        var wireGuard = encrypts ? WireGuardGo.Require() : "";
        _cluster = await LabCluster.StartAsync(
            ClientKind.Swarmnet, Hosts.Length, runtime, program: ReleasedVersion.Require(ReleasedVersion.Previous),
            configure: (_, setup) => setup with { Environment = setup.Environment.Add("SWARMNET_WIREGUARD", wireGuard) });
        await _cluster.MustAsync("network create -d overlay --subnet 10.20.1.0/24 --ipv6 --subnet fd20:1::/64 app");
        foreach (var host in Hosts)
            await _cluster.CreateWebAsync(
                $"web{host}", "--network", "app", "-p", $"{PortOf(host)}:80", "--constraint", $"node.hostname==host{host}");
    }

    [TearDown]
    public async Task StopAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task Tasks_and_clients_reach_every_service_at_each_step_of_an_upgrade()
    {
        // Open ports bypass these rules, and the upgrade must not close one.
        await _cluster.MustAsync("update --open-ports 8601-8603");
        foreach (var host in Hosts)
            await OnHostAsync(host, "iptables -A INPUT -i eth0 -p tcp --dport 8600:8699 -j REJECT");
        await WaitForAllPathsAsync("before the upgrade");
        if (encrypts)
            await CountUnencryptedPacketsAsync();

        await UpgradeUnderLoadAsync(2);
        await WaitForAllPathsAsync("with an old manager and an upgraded worker");
        await UpgradeUnderLoadAsync(1);
        await WaitForAllPathsAsync("with an upgraded manager and an old worker");
        if (runtime == "docker")
            await UseOldWorkerAsync(3);

        // Old and upgraded nodes must learn each other's new task addresses from the upgraded manager.
        await _cluster.MustAsync("service update --force --update-monitor 1s web2");
        await _cluster.MustAsync("service update --force --update-monitor 1s web3");
        await WaitForAllPathsAsync("after tasks were replaced");

        await UpgradeUnderLoadAsync(3);
        await WaitForAllPathsAsync("after the upgrade");
        if (encrypts)
            await AssertNoUnencryptedPacketAsync();

        Assert.That((await _cluster.RunAsync("doctor")).Output, Does.Contain("iptables -I INPUT -p tcp --dport 8601:8603 -j ACCEPT"));
        await _cluster.MustAsync("update --open-ports none");
        await Eventually.Get(
            "a closed port", () => Lab.Client.AskAsync(Lab.Address(2), PortOf(1)), response => !response.StartsWith("web", StringComparison.Ordinal));
        Assert.That(await Lab.Client.AskAsync(Lab.Address6(2), PortOf(1)), Does.StartWith("web"));
    }

    /// <summary>The upgraded manager must not treat a feature of the previous release as missing.</summary>
    private async Task UseOldWorkerAsync(int host)
    {
        // Such a task needs a node that filters its network and its socket.
        await _cluster.MustAsync("namespace create team");
        await _cluster.MustAsync(
            $"-n team service create -d --no-resolve-image --name monitor --constraint node.hostname==host{host} "
            + "--mount type=bind,source=/var/run/docker.sock,target=/var/run/docker.sock,readonly nginx:latest");
        var output = await _cluster.MustAsync($"exec --new --with-entrypoint web{host} echo attached");
        Assert.That(output.Output.Trim(), Is.EqualTo("attached"));
        await _cluster.WaitOutputAsync("-n team service ls", "1/1");
    }

    /// <summary>Hosts count the VXLAN packets that leave unencrypted.</summary>
    private async Task CountUnencryptedPacketsAsync()
    {
        foreach (var host in Hosts)
            await OnHostAsync(host, """
                nft 'table inet plain { chain out { type filter hook postrouting priority 400
                  oifname "eth0" meta l4proto udp @th,64,64 0x0800000000736e00 counter; }; }'
                """);
    }

    private async Task AssertNoUnencryptedPacketAsync()
    {
        foreach (var host in Hosts)
            Assert.That(await OnHostAsync(host, "nft list table inet plain"), Does.Contain("counter packets 0 "));
    }

    private async Task<string> OnHostAsync(int host, string script) =>
        (await Lab.RunAsync(host, "sh", "-ec", script)).Succeeded();

    private static int PortOf(int host) => 8600 + host;

    private Task<TaskReading[]> TasksAsync() =>
        Task.WhenAll(Hosts.Select(async host => (await _cluster.Api.WaitRunningAsync($"web{host}", 1))[0]));

    private async Task UpgradeUnderLoadAsync(int host)
    {
        var tasks = await TasksAsync();
        var virtualAddresses = await Task.WhenAll(Hosts.Select(other => _cluster.VirtualAddressAsync($"web{other}", "app")));
        await using var outside = SteadyLoad.Start(
            Lab.Client, Hosts.SelectMany(entry => Hosts.Select(other => Lab.At(entry, PortOf(other)))), 30);
        await using var inside = SteadyLoad.Start(
            tasks[host - 1].Network(),
            virtualAddresses.Select(address => new IPEndPoint(IPAddress.Parse(address), 80)), 15);

        var daemon = _cluster.Daemon(host);
        await daemon.TerminateAsync();
        daemon.Program = Programs.Swarmnet;
        await daemon.StartAgainAsync();
        await WaitForAllPathsAsync($"after the restart of host{host}");
        await outside.AnsweredMoreAsync(90);

        Assert.That((await outside.EndAsync()).Failures, Is.Empty, $"clients, during the upgrade of host{host}");
        Assert.That((await inside.EndAsync()).Failures, Is.Empty, $"the task on host{host}, during its upgrade");
        Assert.That((await TasksAsync()).Select(task => (task.Id, task.Pid)),
            Is.EqualTo(tasks.Select(task => (task.Id, task.Pid))), $"the upgrade of host{host} restarts no task");
    }

    private async Task WaitForAllPathsAsync(string stage) => await Eventually.Get(
        $"a response on every path {stage}", async () => string.Join('\n', await BrokenPathsAsync()), broken => broken.Length == 0);

    private async Task<List<string>> BrokenPathsAsync()
    {
        var broken = new List<string>();
        var tasks = await TasksAsync();
        foreach (var target in Hosts)
        {
            var (service, task) = ($"web{target}", tasks[target - 1]);
            var virtualAddress = await _cluster.VirtualAddressAsync(service, "app");
            foreach (var host in Hosts)
            {
                await CallAsync("the client", Lab.Client, Lab.Address(host), PortOf(target));
                await CallAsync("the client", Lab.Client, Lab.Address6(host), PortOf(target));

                var caller = tasks[host - 1];
                var resolved = await _cluster.LookUpAsync(caller, service);
                if (!resolved.SequenceEqual([virtualAddress]))
                    broken.Add($"web{host} resolves {service} to [{string.Join(' ', resolved)}]");
                foreach (var address in task.AddressesOn("app").Add(virtualAddress))
                    await CallAsync($"web{host}", caller.Network(), address, 80);
                foreach (var entry in Hosts)
                    await CallAsync($"web{host}", caller.Network(), Lab.Address(entry), PortOf(target));
            }

            async Task CallAsync(string caller, NetworkSpace from, string address, int port)
            {
                var response = await from.AskAsync(address, port);
                if (!response.StartsWith(task.NameOf(service), StringComparison.Ordinal))
                    broken.Add($"{caller} to {address} port {port}: {response}");
            }
        }
        return broken;
    }
}
