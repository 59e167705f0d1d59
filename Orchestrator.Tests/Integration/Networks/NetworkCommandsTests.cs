namespace Orchestrator.Tests.Integration.Networks;

/// <summary>
/// Tests the network CLI commands against a real daemon, in its own network namespace and without networking tools.
/// The host cannot carry overlay traffic; other tests cover that.
/// </summary>
[TestFixture(ClientKind.Swarmnet)]
[TestFixture(ClientKind.Docker)]
internal sealed class NetworkCommandsTests(ClientKind client)
{
    private DaemonProcess _daemon = null!;

    [SetUp]
    public async Task StartAsync()
    {
        Clients.Require(client);
        _daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            Prefix = Environment.IsPrivilegedProcess
                ? ["/usr/bin/unshare", "--net", "--mount", "/bin/sh", "-c", "/sbin/ip link set lo up && exec \"$@\"", "sh"]
                : [],
            Environment = ImmutableSortedDictionary<string, string>.Empty.Add("PATH", "/nonexistent"),
        });
        (await _daemon.SwarmAsync(client, "init", "--advertise-addr", "127.0.0.1", "--default-addr-pool", "10.20.0.0/16")).Succeeded();
    }

    [TearDown]
    public async Task EndAsync()
    {
        if (_daemon is not null)
            await _daemon.DisposeAsync();
    }

    [Test]
    public async Task The_commands_of_a_tutorial_work()
    {
        var id = await OkAsync("network", "create", "-d", "overlay", "my_net");
        await OkAsync("service", "create", "-d", "--name", "nginx-service", "--replicas", "2", "--publish", "published=80,target=80",
            "--network", "my_net", "nginx:latest");
        Assert.That(await OkAsync("service", "ls", "--format", "{{.Name}} {{.Replicas}} {{.Ports}}"),
            Is.EqualTo("nginx-service 0/2 *:80->80/tcp"));
        Assert.That(await OkAsync("network", "ls", "--format", "{{.Name}} {{.Driver}} {{.Scope}}"), Is.EqualTo(
            "bridge bridge local\nhost host local\ningress overlay swarm\nmy_net overlay swarm\nnone null local"));
        Assert.That(await OkAsync("network", "inspect", "--format", "{{.Id}} {{(index .IPAM.Config 0).Subnet}}", "my_net"),
            Is.EqualTo($"{id} 10.20.1.0/24"));
        var used = await _daemon.RunAsync(client, "network", "rm", "my_net");
        Assert.That(used.ExitCode, Is.EqualTo(client == ClientKind.Docker ? 1 : 4));
        Assert.That(used.Errors, Does.Contain("network my_net is in use by service nginx-service ("));
        await OkAsync("service", "rm", "nginx-service");
        Assert.That(await OkAsync("network", "rm", "my_net"), Is.EqualTo("my_net"));
    }

    [Test]
    public async Task A_service_moves_from_network_to_network()
    {
        await OkAsync("network", "create", "--driver", "overlay", "--subnet", "10.77.0.0/24", "--label", "team=a", "front");
        await OkAsync("network", "create", "--driver", "overlay", "back");
        await OkAsync("service", "create", "-d", "--name", "web", "--network", "name=front,alias=www", "nginx");
        await OkAsync("service", "update", "-d", "--network-rm", "front", "--network-add", "back", "--publish-add", "8080:80", "web");
        Assert.That(await OkAsync("network", "prune", "-f"), Is.Empty, "the unfinished update may fall back to it");
        await OkAsync("service", "scale", "-d", "web=0");
        await Eventually.Get(
            "the old network pruned", () => OkAsync("network", "prune", "-f"), output => output == "Deleted Networks:\nfront");
        Assert.That(await OkAsync("service", "inspect", "--format", "{{(index .Endpoint.Ports 0).PublishedPort}}", "web"),
            Is.EqualTo("8080"));
        var taken = await _daemon.RunAsync(client, "service", "create", "-d", "--name", "api", "-p", "8080:1", "nginx");
        Assert.That(taken.Errors, Does.Contain("port '8080' is already in use by service 'web' ("));
        await OkAsync("service", "create", "-d", "--name", "agent", "--network", "host", "nginx");
        Assert.That((await _daemon.RunAsync(client, "service", "create", "-d", "--network", "nope", "nginx")).Errors,
            Does.Contain("nope"));
    }

    private async Task<string> OkAsync(params string[] arguments) =>
        (await _daemon.RunAsync(client, arguments)).Succeeded().Trim();
}
