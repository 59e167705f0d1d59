using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Service discovery and the routing mesh on three hosts, with containers and with processes.</summary>
[TestFixture("docker")]
[TestFixture("process", Category = "Long")]
[Category("Lab")]
[NonParallelizable]
internal sealed class OverlayTests(string runtime)
{
    private const string Client4 = "192.0.2.10";
    private const string Client6 = "fd02::10";

    private readonly Dictionary<string, ImmutableArray<TaskReading>> _tasks = [];
    private readonly List<UdpEcho> _echoes = [];
    private LabCluster _cluster = null!;

    private Lab Lab => _cluster.Lab;

    /// <summary>
    /// The services asker, shop, list (DNS round-robin) and near are on network a. Service store is on b, which has
    /// IPv6. Service inner is on an internal network, and service every is on all three.
    /// </summary>
    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, runtime);
        await NetworkAsync("a", "--subnet", "10.20.1.0/24");
        await NetworkAsync("b", "--subnet", "10.20.2.0/24", "--ipv6", "--subnet", "fd20:2::/64");
        await NetworkAsync("inside", "--internal");
        string[] both = ["--replicas", "2", "--replicas-max-per-node", "1", "--constraint", "node.hostname!=host1"];
        await _cluster.CreateWebAsync("asker", "--network", "a", "--constraint", "node.hostname==host1");
        await _cluster.CreateWebAsync("shop", "--network", "name=a,alias=market", "--replicas", "3",
            "--replicas-max-per-node", "1", "--publish", "8601:80");
        await _cluster.CreateWebAsync("store", ["--network", "b", "-p", "8602:80", "-p", "8602:80/udp", .. both]);
        await _cluster.CreateWebAsync("list", ["--network", "a", "--endpoint-mode", "dnsrr", .. both]);
        await _cluster.CreateWebAsync("inner", "--network", "inside", "--publish", "8603:80", "--replicas", "2",
            "--replicas-max-per-node", "1", "--constraint", "node.hostname!=host2");
        await _cluster.CreateWebAsync("every", "--network", "inside", "--network", "a", "--network", "b", "-p", "8604:80",
            "--constraint", "node.hostname==host2");
        await _cluster.CreateWebAsync("alone", "--publish", "8605:80", "--constraint", "node.hostname==host3");
        await _cluster.CreateWebAsync("near", "--network", "a", "--publish", "mode=host,published=8606,target=80",
            "--constraint", "node.hostname==host2");
        foreach (var (service, count) in new[]
        {
            ("asker", 1), ("shop", 3), ("store", 2), ("list", 2), ("inner", 2), ("every", 1), ("alone", 1), ("near", 1),
        })
            _tasks[service] = await _cluster.Api.WaitRunningAsync(service, count);
        foreach (var task in _tasks["store"])
            _echoes.Add(UdpEcho.Start(task.NameOf("store"), task.Network(), 80));
        foreach (var port in Enumerable.Range(8601, 5))
            for (var host = 1; host <= 3; host++)
                await Lab.Client.WaitAnswerAsync(Lab.Address(host), port);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        foreach (var echo in _echoes)
            await echo.DisposeAsync();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task A_service_is_found_by_its_name_its_alias_and_with_its_networks_name_at_one_address()
    {
        var address = await _cluster.VirtualAddressAsync("shop", "a");
        foreach (var name in new[] { "shop", "market", "shop.a", "SHOP" })
            Assert.That(await LookUpAsync("asker", name), Is.EqualTo(new[] { address }), name);
        var page = (await Lab.InTaskAsync(One("asker").Pid, "curl", "-sSm4", "http://market/")).Succeeded();
        Assert.That(page, Does.StartWith("shop.").And.Contains(One("asker").AddressesOn("a")[0]));
    }

    [Test]
    public async Task Tasks_are_found_one_by_one()
    {
        var addresses = _tasks["shop"].Select(task => task.AddressesOn("a")[0]).Order(StringComparer.Ordinal);
        Assert.That(await LookUpAsync("asker", "tasks.shop"), Is.EqualTo(addresses));
        var one = _tasks["shop"][1];
        Assert.That(await LookUpAsync("asker", one.NameOf("shop")), Is.EqualTo(one.AddressesOn("a")));
    }

    [Test]
    public async Task A_dnsrr_service_name_resolves_to_the_task_addresses()
    {
        var addresses = _tasks["list"].Select(task => task.AddressesOn("a")[0]).Order(StringComparer.Ordinal);
        Assert.That(await LookUpAsync("asker", "list"), Is.EqualTo(addresses));
    }

    [Test]
    public async Task A_name_has_the_addresses_that_its_network_has()
    {
        var six = await LookUpAsync("store", "store", "ahostsv6");
        Assert.That(six.Single(), Does.StartWith("fd20:2::"));
        Assert.That(await One("every").Network().AskAsync(six.Single()), Does.StartWith("store."));
        Assert.That(await LookUpAsync("asker", "shop", "ahostsv6"), Is.Empty.Or.All.StartsWith("::ffff:"));
    }

    [Test]
    public async Task A_virtual_address_spreads_over_all_hosts()
    {
        var address = await _cluster.VirtualAddressAsync("shop", "a");
        var answers = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => One("asker").Network().AskAsync(address)));
        Assert.That(answers.Distinct(), Is.EquivalentTo(_tasks["shop"].Select(task =>
            $"{task.NameOf("shop")} answers [::ffff:{One("asker").AddressesOn("a")[0]}]")));
    }

    [Test]
    public async Task A_task_reaches_itself_through_its_own_service()
    {
        var address = await _cluster.VirtualAddressAsync("store", "b");
        var task = One("store");
        var answers = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => task.Network().AskAsync(address)));
        Assert.That(answers, Has.All.StartsWith("store."));
        Assert.That(answers, Has.Some.StartsWith(task.NameOf("store")));
    }

    [Test]
    public async Task A_published_port_is_open_on_every_host_and_preserves_the_client_address([Values(1, 2, 3)] int host)
    {
        Assert.That(await Lab.Client.AskAsync(Lab.Address(host), 8602), Does.EndWith($"answers [::ffff:{Client4}]"));
        Assert.That(await Lab.Client.AskAsync(Lab.Address6(host), 8602), Does.EndWith($"answers [{Client6}]"));
        foreach (var name in new[] { "127.0.0.1", "localhost", "[::1]" })
            Assert.That((await Lab.RunAsync(host, "curl", "-sSm4", $"http://{name}:8602/")).Succeeded(), Does.StartWith("store."));
    }

    [Test]
    public async Task Datagrams_keep_their_source_address_through_every_host([Values(1, 2, 3)] int host)
    {
        using var client = Lab.Client.Udp();
        Assert.That(await UdpEcho.AskAsync(client, Lab.At(host, 8602), OverlayReadings.Short),
            Does.EndWith($"answers {Client4}: 5 bytes"));
        using var client6 = Lab.Client.Udp(AddressFamily.InterNetworkV6);
        var target = new IPEndPoint(IPAddress.Parse(Lab.Address6(host)), 8602);
        Assert.That(await UdpEcho.AskAsync(client6, target, OverlayReadings.Short),
            Does.EndWith($"answers {Client6}: 5 bytes"));
    }

    [Test]
    public async Task Ten_megabytes_pass_both_ways_through_a_host_without_the_task()
    {
        const int size = 10_000_000;
        using var client = Lab.Client.Http(TimeSpan.FromSeconds(30));
        var url = $"http://{Lab.Address(1)}:8602/cgi-bin/";
        Assert.That(await client.GetByteArrayAsync($"{url}bytes?{size}"), Has.Length.EqualTo(size));
        var answer = await client.PostAsync(url + "index.cgi", new ByteArrayContent(new byte[size]));
        Assert.That(await answer.Content.ReadAsStringAsync(), Does.Contain($" got {size} bytes from"));
    }

    [Test]
    public async Task A_service_without_a_network_is_published_too_and_is_on_none_of_the_others()
    {
        Assert.That(await Lab.Client.AskAsync(Lab.Address(1), 8605), Does.EndWith($"answers [::ffff:{Client4}]"));
        Assert.That(await LookUpAsync("asker", "alone"), Is.Empty);
        Assert.That(await LookUpAsync("alone", "shop"), Is.Empty);
    }

    [Test]
    public async Task A_port_of_the_host_leads_to_the_task_there_and_nowhere_else()
    {
        Assert.That(await Lab.Client.WaitAnswerAsync(Lab.Address(2), 8606), Does.StartWith("near.").And.EndWith($"[::ffff:{Client4}]"));
        Assert.That(await Lab.Client.AskAsync(Lab.Address(1), 8606), Does.StartWith("no answer"));
    }

    [Test]
    public async Task Nothing_of_another_network_is_found_or_reached()
    {
        Assert.That(await LookUpAsync("asker", "store"), Is.Empty);
        Assert.That(await LookUpAsync("asker", "store.b"), Is.Empty);
        foreach (var address in new[] { _tasks["store"][0].AddressesOn("b")[0], await _cluster.VirtualAddressAsync("store", "b") })
            Assert.That(await One("asker").Network().AskAsync(address), Does.StartWith("no answer"), address);
    }

    [Test]
    public async Task A_task_reaches_the_outside_unless_its_network_is_internal()
    {
        using var outside = Lab.Client.Tcp();
        outside.Bind(new IPEndPoint(IPAddress.Any, 7000));
        outside.Listen();
        using var allowed = One("asker").Network().Tcp();
        await ConnectAsync(allowed, Client4, 7000);
        using var accepted = await outside.AcceptAsync();
        Assert.That(((IPEndPoint)accepted.RemoteEndPoint!).Address.ToString(), Is.EqualTo(Lab.Address(1)), "as its host");
        using var held = One("inner").Network().Tcp();
        Assert.That(() => ConnectAsync(held, Client4, 7000), Throws.Exception);
        Assert.That(await One("inner").Network().AskAsync(Lab.Address(2), 8602), Does.StartWith("no answer"));
    }

    [Test]
    public async Task A_task_reaches_published_ports_of_its_own_and_of_other_hosts()
    {
        for (var host = 1; host <= 3; host++)
            Assert.That(await One("asker").Network().AskAsync(Lab.Address(host), 8602), Does.StartWith("store."), $"host{host}");
    }

    [Test]
    public async Task A_task_reaches_a_published_port_from_a_network_that_only_its_own_host_is_on()
    {
        await NetworkAsync("solo");
        await _cluster.CreateWebAsync("loner", "--network", "solo", "--constraint", "node.hostname==host1");
        var loner = (await _cluster.Api.WaitRunningAsync("loner", 1))[0];
        for (var host = 1; host <= 3; host++)
            Assert.That(await loner.Network().AskAsync(Lab.Address(host), 8605),
                Does.StartWith("alone.").And.Contains(loner.AddressesOn("solo")[0]), $"host{host}");
    }

    [Test]
    public async Task Tasks_of_an_internal_network_reach_each_other_and_are_published()
    {
        Assert.That((await Lab.InTaskAsync(One("inner").Pid, "curl", "-sSm4", "http://every/")).Succeeded(), Does.StartWith("every."));
        Assert.That(await Lab.Client.AskAsync(Lab.Address(2), 8603), Does.StartWith("inner.").And.EndWith($"[::ffff:{Client4}]"));
    }

    [Test]
    public async Task A_task_on_three_networks_reaches_all_of_them_and_is_published()
    {
        foreach (var name in new[] { "shop", "store", "inner" })
            Assert.That((await Lab.InTaskAsync(One("every").Pid, "curl", "-sSm4", $"http://{name}/")).Succeeded(), Does.StartWith(name + "."));
        Assert.That(await Lab.Client.AskAsync(Lab.Address(3), 8604), Does.StartWith("every.").And.EndWith($"[::ffff:{Client4}]"));
    }

    [Test]
    public async Task Unknown_names_are_forwarded_to_the_hosts_DNS_servers()
    {
        Assert.That(await LookUpAsync("asker", "client.lab.test"), Does.Contain(Client4));
        Assert.That(await LookUpAsync("inner", "client.lab.test"), Is.Empty, "names can carry data out");
    }

    [Test]
    public async Task A_task_that_fails_its_probe_gets_no_connections_until_it_recovers_or_is_replaced()
    {
        string[] often = ["-interval", "300ms", "-timeout", "3s", "-retries", "2"];
        string[] Ask(string probe) =>
            [$"--{probe}-http", ":80/", .. often.Select((word, at) => at % 2 == 0 ? $"--{probe}{word}" : word)];
        await _cluster.CreateWebAsync(
            "probed", ["--replicas", "2", "--update-monitor", "1s", "--publish", "8607:80", .. Ask("ready")]);
        var tasks = await _cluster.Api.WaitRunningAsync("probed", 2);
        SignalAll(tasks[0].Pid, "STOP");
        await Eventually.Get("the reason", () => ErrorOfAsync(tasks[0]),
            error => error == "not ready: GET http://localhost:80: no response within 3s");
        await AnsweredByAsync(tasks[1]);
        SignalAll(tasks[0].Pid, "CONT");
        await AnsweredByAsync(tasks[0], tasks[1]);
        Assert.That(await ErrorOfAsync(tasks[0]), Does.Not.Contain("not ready"));

        (await _cluster.Manager.SwarmnetAsync(["service", "update", "--quiet", "--restart-delay", "0s", .. Ask("live"), "probed"])).Succeeded();
        tasks = await _cluster.Api.WaitRunningAsync("probed", 2);
        SignalAll(tasks[0].Pid, "STOP");
        await Eventually.Get("the end", () => ErrorOfAsync(tasks[0]),
            error => error == "liveness probe failed: GET http://localhost:80: no response within 3s");
        var next = await Eventually.Get("another in its place", () => _cluster.Api.RunningAsync("probed"),
            running => running.Length == 2 && running.All(task => task.Id != tasks[0].Id));
        await AnsweredByAsync([.. next]);
    }

    private static void SignalAll(int pid, string signal)
    {
        foreach (var process in Programs.ChildrenOf(pid).Add(pid))
            Programs.Kill(process, signal);
    }

    /// <summary>Waits until exactly these tasks serve requests.</summary>
    private async Task AnsweredByAsync(params TaskReading[] tasks) => await Eventually.Get(
        "answers of " + string.Join(", ", tasks.Select(task => task.NameOf("probed"))),
        () => Task.WhenAll(Enumerable.Range(0, 12).Select(at => Lab.Client.AskAsync(Lab.Address((at % 3) + 1), 8607))),
        answers => answers.Select(answer => answer.Split(' ')[0]).ToHashSet().SetEquals(tasks.Select(task => task.NameOf("probed"))));

    private async Task<string?> ErrorOfAsync(TaskReading task) =>
        (string?)(await _cluster.Api.TasksAsync("probed")).Single(seen => seen.Id == task.Id).Json["Status"]!["Err"] ?? "";

    private static async Task ConnectAsync(Socket socket, string address, int port)
    {
        using var limit = new CancellationTokenSource(OverlayReadings.Short);
        await socket.ConnectAsync(IPAddress.Parse(address), port, limit.Token);
    }

    private TaskReading One(string service) => _tasks[service][0];

    private Task<ImmutableArray<string>> LookUpAsync(string service, string name, string kind = "ahostsv4") =>
        _cluster.LookUpAsync(One(service), name, kind);

    private async Task NetworkAsync(string name, params string[] flags) =>
        (await _cluster.Manager.SwarmnetAsync(["network", "create", "-d", "overlay", .. flags, name])).Succeeded();
}
