namespace Orchestrator.Tests.Integration.Networks;

/// <summary>DNS and attached containers with real engines, on hosts with a local resolver and a search domain.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class DnsLabTests
{
    private const string Image = "nginx:latest";
    private const string Outside = "192.0.2.10";

    private LabCluster _cluster = null!;
    private string _task = "";

    private Lab Lab => _cluster.Lab;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);

        // No wait in between: even the first network is usable when its creation returns.
        await SwarmnetAsync("network create -d overlay --attachable net");
        await DockerAsync(1, $"run -d --name near --network net -p 8080:80 {Image}");
        await SwarmnetAsync("service create --quiet --no-resolve-image --name mq --network net "
            + "--hostname mq-{{.Task.Slot}} --constraint node.hostname==host1 " + Image);
        _task = await DockerAsync(1, "ps -q -f name=^mq");
        await Eventually.Get("the network on host2", () => DockerAsync(2, "network ls -q -f name=^net$"), id => id.Length > 0);
        await DockerAsync(2, $"run -d --name far --hostname box --network-alias pool --network net --restart always {Image}");
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task Tasks_and_attached_containers_resolve_each_other_across_hosts()
    {
        foreach (var name in new[] { "far", "box", "pool.net", await DockerAsync(2, "ps -q -f name=^far$") })
            await ReachesAsync(1, _task, name, "box");
        foreach (var name in new[] { "mq", "mq-1", _task })
            await ReachesAsync(2, "far", name, "mq-1");
        Assert.That(await LookupAsync(_task, "far"), Does.Contain(await FarAddressAsync()));
        foreach (var container in new[] { _task, "near" })
            Assert.That(await ShellAsync(1, container, "ping -4 -c1 client"), Does.Contain(Outside), "search domain");
    }

    [Test]
    public async Task An_attached_container_keeps_its_ports_its_DNS_server_and_the_names_of_its_bridge()
    {
        await using var server = NameServer.Start(Lab.Client, Outside, "192.0.2.88");
        await DockerAsync(1, "network create private");
        await DockerAsync(1, $"run -d --name proxy -h proxy --network private --network-alias side --dns {Outside} -p 8081:80 {Image}");
        await DockerAsync(1, "network connect net proxy");
        await ReachesAsync(1, "proxy", "mq", "mq-1");
        await ReachesAsync(1, "proxy", "side", "proxy");
        Assert.That(await LookupAsync("proxy", "vault.test"), Does.Contain("192.0.2.88"));
        using var http = Lab.Client.Http(Eventually.Patience);
        foreach (var port in new[] { 8080, 8081 })
            Assert.That(await http.GetStringAsync(new Uri($"http://{Lab.Address(1)}:{port}/ok")), Is.EqualTo("ok\n"));

        await DockerAsync(1, "network disconnect net proxy");
        await ReachesAsync(1, "proxy", "side", "proxy");
    }

    [Test]
    public async Task An_internal_network_resolves_nothing_outside_until_another_network_is_connected()
    {
        await SwarmnetAsync("network create -d overlay --attachable --internal closed");
        await DockerAsync(1, $"run -d --name shut --network closed {Image}");
        await Eventually.Get("a refusal", () => LookupAsync("shut", "client.lab.test"), seen => seen.Contains("REFUSED"));
        await DockerAsync(1, "network connect net shut");
        await ReachesAsync(1, "shut", "mq", "mq-1");
        Assert.That(await LookupAsync("shut", "client.lab.test"), Does.Contain(Outside));
    }

    [Test]
    [Category("Long")]
    public async Task An_attached_container_returns_after_a_reboot_and_its_name_has_only_the_new_address()
    {
        await ReachesAsync(1, _task, "far", "box");

        // Daemon and engine start side by side, as with the systemd unit.
        await Lab.CrashEngine(2);
        await Lab.Reboot(2);
        await _cluster.Daemon(2).ExitCodeAsync();
        await Task.WhenAll(Lab.StartEngine(2), _cluster.Daemon(2).StartAgainAsync());
        await Eventually.Get("the container", () => DockerAsync(2, "ps -q -f name=^far$"), id => id.Length > 0);
        await ReachesAsync(2, "far", "mq", "mq-1");
        var address = await FarAddressAsync();
        await Eventually.Get(
            "one address", () => LookupAsync(_task, "far"), seen => seen.Split("Name:") is [_, var one] && one.Contains(address));
    }

    [Test]
    public async Task Ordered_replicas_have_full_names_and_a_service_name_maps_their_port()
    {
        await SwarmnetAsync("service-name create peers --network net --service db --headless --publish-not-ready");
        await SwarmnetAsync("service-name create shop --network net --service db --port 8000:80");
        await SwarmnetAsync("service create --quiet --no-resolve-image --name db --network net --replicas 2 --ordered "
            + "--subdomain peers --hostname db-{{.Task.Ordinal}} --constraint node.hostname==host1 " + Image);
        var first = await DockerAsync(1, "ps -q -f name=^db.1");
        Assert.That((await ShellAsync(1, first, "hostname -f")).Trim(), Is.EqualTo("db-0.peers.default.svc.cluster.local"));
        await ReachesAsync(1, first, "db-1.peers.default.svc.cluster.local", "db-1");
        await ReachesAsync(1, first, "shop.default:8000", "db-0");
        await ReachesAsync(1, _task, "shop:8000", "db-1");
        await SwarmnetAsync("service-name create outside --network net --external-name client.lab.test");
        await Eventually.Get("the CNAME's address", () => ShellAsync(1, first, "ping -4 -c1 outside"), seen => seen.Contains(Outside));

        // The kernel limits the length of a domain name.
        var subdomain = new string('s', 60);
        await SwarmnetAsync($"service create --quiet --no-resolve-image --name long --network net --subdomain {subdomain} "
            + "--hostname long --constraint node.hostname==host1 " + Image);
        Assert.That(
            (await ShellAsync(1, await DockerAsync(1, "ps -q -f name=^long"), "hostname -f")).Trim(),
            Is.EqualTo($"long.{subdomain}.default.svc.cluster.local"));
    }

    [Test]
    [Category("Long")]
    public async Task No_request_to_a_service_name_fails_during_a_rolling_update()
    {
        await SwarmnetAsync("service-name create front --network net --service web --port 8000:80");
        await SwarmnetAsync($"service create --quiet --no-resolve-image --name web --network net --replicas 2 --ready-tcp 80 {Image}");
        var requests = ShellAsync(
            1, _task, "while [ ! -e /tmp/stop ]; do timeout 10 wget -qO- http://front:8000/ok || echo failed; done | sort -u");
        await SwarmnetAsync("service update --quiet --force --no-resolve-image web");
        await ShellAsync(1, _task, "mkdir -p /tmp; touch /tmp/stop");
        Assert.That((await requests).Trim(), Is.EqualTo("ok"));
    }

    private Task<string> FarAddressAsync() => DockerAsync(2, "inspect -f {{.NetworkSettings.Networks.net.IPAddress}} far");

    private Task<string> LookupAsync(string container, string name) =>
        ShellAsync(1, container, $"nslookup -type=a {name} 127.0.0.11");

    private async Task ReachesAsync(int host, string container, string name, string hostname) => await Eventually.Get(
        $"a response of {name} to {container}", () => ShellAsync(host, container, $"timeout 5 wget -qO- http://{name}/"),
        seen => seen.StartsWith($"{hostname} answers", StringComparison.Ordinal));

    private Task<string> ShellAsync(int host, string container, string command) =>
        Lab.DockerAsync(host, "exec", container, "sh", "-c", $"{command} 2>&1; true");

    private async Task<string> DockerAsync(int host, string line) => (await Lab.DockerAsync(host, line.Split(' '))).Trim();

    private async Task SwarmnetAsync(string line) => (await _cluster.Manager.SwarmnetAsync(line.Split(' '))).Succeeded();
}
