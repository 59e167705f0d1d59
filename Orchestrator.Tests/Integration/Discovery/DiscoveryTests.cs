using Orchestrator.Core.Security;
using Orchestrator.Tests.Support.Sessions.Agents;
using static Orchestrator.Tests.Integration.Discovery.DiscoveryCluster;

namespace Orchestrator.Tests.Integration.Discovery;

/// <summary>Real daemons join and find each other again through each source.</summary>
[Category("Long")]
internal sealed class DiscoveryTests
{
    private const int Foreign = 8;

    private DiscoveryCluster _cluster = null!;
    private DiscoveryServer _server = null!;

    [SetUp]
    public void SetUp() => (_cluster, _server) = (new DiscoveryCluster(), new DiscoveryServer());

    [TearDown]
    public async Task TearDownAsync()
    {
        await _cluster.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Test]
    public Task Nodes_join_and_find_moved_managers_through_a_file()
    {
        _cluster.Url = $"file://{_cluster.ListFile}";
        return JoinAndMoveAsync([11, 12], _cluster.WriteListAsync);
    }

    [Test]
    public async Task Nodes_join_and_find_moved_managers_through_a_range_that_includes_another_cluster()
    {
        _cluster.Url = $"nodes://{_cluster.Network}.[1:250]:{_cluster.Port}";
        var foreign = await _cluster.StartAsync(Foreign, role: null);
        await foreign.InitAsync(advertise: "");
        await JoinAndMoveAsync([11, 12, 13], _ => Task.CompletedTask);
        Assert.That((await foreign.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(1));
    }

    [Test]
    public Task Managers_that_swap_their_addresses_form_their_group_again()
    {
        _cluster.Url = $"file://{_cluster.ListFile}";
        // Two pairs, so that one of them is without the leader.
        return JoinAndMoveAsync([2, 1, 4, 3], _cluster.WriteListAsync);
    }

    [Test]
    public Task Nodes_join_and_find_moved_managers_through_address_records()
    {
        (_cluster.Url, _cluster.Options) = ($"dns://managers.test:{_cluster.Port}", [$"server={_server.Address}"]);
        return JoinAndMoveAsync([11, 12, 13],
            hosts => _server.StartDnsmasqAsync(hosts.Select(host => $"--host-record=managers.test,{_cluster.Network}.{host}")));
    }

    [Test]
    public Task Nodes_join_and_find_moved_managers_through_SRV_records()
    {
        (_cluster.Url, _cluster.Options) = ("dns+srv://_swarmnet._tcp.test", [$"server={_server.Address}"]);
        return JoinAndMoveAsync([11, 12, 13], hosts => _server.StartDnsmasqAsync(hosts.SelectMany(host => new[]
        {
            $"--host-record=m{host}.test,{_cluster.Network}.{host}", $"--srv-host=_swarmnet._tcp.test,m{host}.test,{_cluster.Port}",
        })));
    }

    [Test]
    public Task Nodes_join_and_find_moved_managers_through_etcd() => ThroughStoreAsync("etcd", () => _server.StartEtcdAsync());

    [Test]
    public Task Nodes_join_and_find_moved_managers_through_Consul() => ThroughStoreAsync("consul", () => _server.StartConsulAsync());

    [Test]
    public async Task Nodes_join_and_find_moved_managers_through_the_ZooKeeper_plugin()
    {
        _cluster.InstallPlugin("zk");
        await File.WriteAllTextAsync(_server.PathOf("password"), "hunter2\r\n");
        _cluster.Options = [.. _server.WriteCertificates(), "username=swarmnet", $"password-file={_server.PathOf("password")}"];
        await ThroughStoreAsync("zk", () => _server.StartZooKeeperAsync(tls: true));
    }

    [Test]
    public async Task A_node_that_left_or_was_removed_joins_again_only_on_request()
    {
        _cluster.Url = $"nodes://{_cluster.Address(1)}";
        var manager = await _cluster.StartAsync(1, "manager");
        await _cluster.FoundAsync(manager);
        var worker = await _cluster.StartAsync(2, "worker");
        await WaitLogAsync(worker, "joined the cluster");
        await RestartAsync(worker);
        var id = (string)(await worker.Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!;

        (await manager.SwarmnetAsync("node", "rm", "--force", id)).Succeeded();
        await WaitLogAsync(worker, "does not join automatically");
        await RestartAsync(worker);
        await WaitLogAsync(worker, "does not join automatically", times: 2);
        await WaitDoctorAsync(worker, "former-node.json");
        Assert.That((await manager.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(1));

        File.Delete(Path.Combine(worker.DataDirectory, "former-node.json"));
        await WaitLogAsync(worker, "joined the cluster", times: 2);
        (await worker.SwarmnetAsync("leave")).Succeeded();
        await WaitLogAsync(worker, "does not join automatically", times: 3);
        Assert.That((await manager.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(2));
    }

    [Test]
    public async Task A_node_restarts_after_its_token_has_expired_but_no_other_host_joins()
    {
        _cluster.Url = $"nodes://{_cluster.Address(1)}";
        var manager = await _cluster.StartAsync(1, role: null);
        await _cluster.FoundAsync(manager);
        await WriteTokenAsync("1h");
        var worker = await _cluster.StartAsync(2, "worker");
        await _cluster.WaitKnowsAsync(worker, [1]);

        var token = await WriteTokenAsync("1s");
        Assert.That(JoinToken.TryParse(token.Trim(), out var parsed, out _));
        await Eventually.True("the expiry", () => TimeProvider.System.GetUtcNow() > parsed!.ExpiresAt);
        await WaitDoctorAsync(await _cluster.StartAsync(3, "worker"), "the join token expired at");

        await worker.TerminateAsync();
        await WaitReadyAsync(1);
        await worker.StartAgainAsync();
        await WaitReadyAsync(2);
        Assert.That((await manager.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(2));

        async Task<string> WriteTokenAsync(string lifetime)
        {
            var text = (await manager.SwarmnetAsync("join-token", "-q", "--for", lifetime, "worker")).Succeeded();
            await File.WriteAllTextAsync(_cluster.TokenFile("worker"), text);
            return text;
        }

        Task WaitReadyAsync(int count) => Eventually.Get(
            $"{count} ready nodes", () => manager.Api.ReadAsync("/nodes"),
            nodes => nodes.AsArray().Count(node => (string?)node!["Status"]!["State"] == "ready") == count);
    }

    [Test]
    public async Task A_wrong_token_is_reported_and_a_relay_is_not_kept_as_a_manager()
    {
        var manager = await _cluster.StartAsync(1, role: null);
        await _cluster.FoundAsync(manager);
        (await manager.SwarmnetAsync("join-token", "--rotate", "worker")).Succeeded();
        await using var relay = new Relay(_cluster.Address(1));
        _cluster.Url = $"nodes://localhost:{relay.Address.Split(':')[1]}";
        var worker = await _cluster.StartAsync(2, "worker");
        await WaitDoctorAsync(worker, "refused the request");

        var token = (await manager.SwarmnetAsync("join-token", "-q", "worker")).Succeeded();
        await File.WriteAllTextAsync(_cluster.TokenFile("worker"), token);
        await _cluster.WaitKnowsAsync(worker, [1]);
        Assert.That(await KnownManagersAsync(worker), Has.Length.EqualTo(1));
        Assert.That(worker.ReadLog(), Does.Not.Contain(token[^20..]));
    }

    [Test]
    public async Task A_worker_that_missed_a_CA_rotation_finds_the_moved_manager()
    {
        _cluster.Url = $"nodes://{_cluster.Network}.[1:11]:{_cluster.Port}";
        var manager = await _cluster.StartAsync(1, "manager");
        await _cluster.FoundAsync(manager);
        var worker = await _cluster.StartAsync(2, "worker");
        await Eventually.Get("a ready worker", () => manager.Api.ReadAsync("/nodes"),
            nodes => nodes.AsArray().Count(node => (string?)node!["Status"]!["State"] == "ready") == 2);
        await worker.Kill9Async();
        (await manager.SwarmnetAsync("ca", "--rotate")).Succeeded();
        await manager.TerminateAsync();
        await _cluster.StartAtAsync(manager, 11);

        await worker.StartAgainAsync();
        await _cluster.WaitKnowsAsync(worker, [11]);
        Assert.That(worker.ReadLog(), Does.Contain("missed a CA rotation"));
    }

    [Test]
    public async Task A_manager_without_a_leader_does_not_follow_a_restored_backup()
    {
        _cluster.Url = $"file://{_cluster.ListFile}";
        await _cluster.WriteListAsync([1]);
        var managers = await Task.WhenAll(_cluster.StartAsync(1, "manager"), _cluster.StartAsync(2, "manager"));
        await _cluster.FoundAsync(managers[0]);
        await managers[0].WaitReachableAsync(2);
        var (passphrase, backup) = (_server.PathOf("passphrase"), _server.PathOf("backup"));
        await File.WriteAllTextAsync(passphrase, "correct horse battery staple");
        (await managers[0].SwarmnetAsync("backup", "--passphrase-file", passphrase, backup)).Succeeded();
        var copy = await _cluster.StartAsync(Foreign, role: null);
        (await copy.SwarmnetAsync("restore", "--passphrase-file", passphrase, backup)).Succeeded();

        await _cluster.WriteListAsync([Foreign]);
        await managers[1].Kill9Async();
        await WaitLogAsync(managers[0], "is not in this manager's Raft group");
        await managers[1].StartAgainAsync();
        await managers[0].WaitReachableAsync(2);
    }

    [Test]
    public async Task A_host_that_cannot_become_a_manager_is_admitted_once_in_each_round()
    {
        var manager = await _cluster.StartAsync(1, role: null);
        await _cluster.FoundAsync(manager);
        await using var relay = new Relay(_cluster.Address(1));
        _cluster.Url = $"nodes://{_cluster.Address(1)},{relay.Address}";
        var blocked = await _cluster.StartAsync(Hanging, "manager"); // its port is in use
        await WaitLogAsync(blocked, "retrying: cannot listen");

        // Log lines start with their time, so sorting merges the two logs.
        var merged = string.Join('\n', $"{manager.ReadLog()}\n{blocked.ReadLog()}".Split('\n').Order(StringComparer.Ordinal));
        var round = merged.Split("cannot join a cluster yet, retrying: cannot listen")[0].Split("cannot join a cluster yet")[^1];
        Assert.That(round.Split("has joined as Manager"), Has.Length.EqualTo(2), merged);
    }

    private static async Task RestartAsync(DaemonProcess daemon)
    {
        Assert.That(await daemon.TerminateAsync(), Is.Zero);
        await daemon.StartAgainAsync();
    }

    private async Task ThroughStoreAsync(string scheme, Func<Task> start)
    {
        using var dead = new ClosedPort();
        (_cluster.Url, _cluster.Options) = ($"{scheme}://{dead.Address},{_server.Address}/blue", _cluster.Options.Add("ttl=10s"));
        await start();
        var (worker, managers) = await JoinAndMoveAsync([11, 12, 13], _ => Task.CompletedTask);
        await WaitDoctorAsync(worker, "lists 3 addresses");

        await _server.StopAsync();
        await WaitDoctorAsync(managers[0], "cannot register itself");
        (await managers[0].SwarmnetAsync("node", "update", "--label-add", "store=down", worker.Hostname)).Succeeded();
        await start();
        await WaitDoctorAsync(worker, "lists 3 addresses");

        (await managers[0].SwarmnetAsync("node", "demote", managers[2].Hostname)).Succeeded();
        await WaitLogAsync(managers[2], "no longer registered");
        Assert.That((await worker.SwarmnetAsync("doctor")).All, Does.Contain("lists 2 addresses"));
        (await managers[1].SwarmnetAsync("leave", "--force")).Succeeded();
        await WaitLogAsync(managers[1], "no longer registered");
        Assert.That((await worker.SwarmnetAsync("doctor")).All, Does.Contain("lists 1 address"));
        await managers[0].Kill9Async();
        await WaitDoctorAsync(worker, "lists no managers");
        Assert.That(managers[0].ReadLog(), Does.Not.Contain("hunter2"));
    }

    /// <param name="moved">the new host of each manager; they start on hosts 1, 2 and so on</param>
    /// <param name="publish">lists the hosts in a source without registration</param>
    private async Task<(DaemonProcess Worker, DaemonProcess[] Managers)> JoinAndMoveAsync(
        int[] moved, Func<IEnumerable<int>, Task> publish)
    {
        var hosts = Enumerable.Range(1, moved.Length).ToArray();
        await publish([Hanging]);
        var worker = await _cluster.StartAsync(20, "worker");
        await WaitLogAsync(worker, $"{_cluster.TokenFile("worker")} does not exist");
        var managers = await Task.WhenAll(hosts.Select(host => _cluster.StartAsync(host, "manager")));
        await publish([Hanging, .. hosts]);
        await _cluster.FoundAsync(managers[0]);
        foreach (var manager in managers)
            await manager.WaitReachableAsync(managers.Length);
        await _cluster.WaitKnowsAsync(worker, hosts);

        await Task.WhenAll(managers.Select(manager => manager.TerminateAsync()));
        await publish([Hanging, 1, .. moved]);
        await Task.WhenAll(managers.Zip(moved, _cluster.StartAtAsync));
        await Eventually.Get("the new addresses in the replicated state", () => managers[0].Api.GetAsync("/nodes"),
            nodes => nodes.Status == 200 && managers.Zip(moved).All(pair => nodes.Json.AsArray().Any(node =>
                (string?)node!["Description"]!["Hostname"] == pair.First.Hostname
                && (string?)node["ManagerStatus"]?["Addr"] == _cluster.Address(pair.Second))));
        foreach (var manager in managers)
            await manager.WaitReachableAsync(managers.Length);
        await _cluster.WaitKnowsAsync(worker, moved);
        Assert.That((await managers[0].Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(managers.Length + 1));
        return (worker, managers);
    }
}
