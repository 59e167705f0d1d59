using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Transport;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Contexts;

namespace Orchestrator.Tests.Unit.Contexts;

/// <summary>An ssh context against scripted managers. A host without a daemon is dead.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SshFailoverTests : IDisposable
{
    private readonly UserHome _home = new();
    private readonly Dictionary<string, FakeDaemon> _daemons = [];
    private readonly List<FakeDaemon> _started = [];
    private readonly ConcurrentQueue<string> _logins = new();

    public void Dispose() => _home.Dispose();

    [TearDown]
    public async Task StopAsync()
    {
        foreach (var daemon in _started)
            await daemon.DisposeAsync();
    }

    [TestCase("host", "ssh://admin@host2:2222")]
    [TestCase("10.0.0.", "ssh://admin@10.0.0.2:2222")]
    public async Task A_context_learns_the_managers_and_skips_its_dead_host(string prefix, string second)
    {
        await StartClusterAsync(prefix);
        var inspected = JsonNode.Parse(await _home.SucceedAsync("context", "inspect"))![0]!;
        Assert.That(inspected["SshManagers"]!.AsArray().Select(host => (string?)host).ToList(), Has.Count.EqualTo(3).And.Contain(second));
        Assert.That(inspected["Hosts"]!.AsArray(), Has.Count.EqualTo(1));

        _daemons.Remove($"{prefix}1");
        var outcome = await RunAsync("secret", "rm", "key");
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo(
            (0, $"Warning: using {second} instead of ssh://admin@{prefix}1:2222, which was unavailable.\n")));
        Assert.That(Removals($"{prefix}2"), Is.EqualTo(1));

        _logins.Clear();
        await RunAsync("secret", "rm", "key");
        Assert.That(_logins.Distinct(), Is.EqualTo([$"{prefix}2"]), "the next command does not wait for the dead host");
    }

    [Test]
    public async Task A_learned_address_that_leads_to_another_node_gets_no_request()
    {
        await StartClusterAsync();
        _daemons.Remove("host1");
        await StartAsync("host2", node: "stranger");
        Assert.That((await RunAsync("secret", "rm", "key")).ExitCode, Is.Zero);
        Assert.That((Removals("host2"), Removals("host3")), Is.EqualTo((0, 1)));
    }

    [Test]
    public async Task A_first_host_in_another_cluster_is_used_only_if_no_known_manager_responds()
    {
        await StartClusterAsync();
        await StartAsync("host1", node: "x1", cluster: "x");
        Assert.That((await RunAsync("secret", "rm", "key")).Error, Does.Contain("instead of ssh://admin@host1:2222, which is in another cluster"));
        Assert.That((Removals("host1"), Removals("host2")), Is.EqualTo((0, 1)));

        _daemons.Remove("host2");
        _daemons.Remove("host3");
        var outcome = await RunAsync("secret", "rm", "key");
        Assert.That((outcome.ExitCode, Removals("host1")), Is.EqualTo((0, 1)));
        Assert.That(outcome.Error, Does.Contain("host1:2222 is now in another cluster"));
        Assert.That((await RunAsync("secret", "rm", "key")).Error, Is.Empty, "the context has learned the new cluster");
    }

    [Test]
    public async Task A_first_host_without_a_leader_is_skipped_but_still_describes_itself()
    {
        await StartClusterAsync();
        await StartAsync("host1", node: "n1", error: "no leader");
        await RunAsync("secret", "rm", "key");
        Assert.That((Removals("host1"), Removals("host2")), Is.EqualTo((0, 1)));
        Assert.That((await RunAsync("info", "--format", "{{.Swarm.NodeID}}")).Out, Is.EqualTo("n1\n"));
    }

    [Test]
    public async Task A_command_that_changes_a_host_never_fails_over()
    {
        await StartClusterAsync();
        _daemons.Remove("host1");
        _logins.Clear();
        Assert.That((await RunAsync("leave", "--force")).ExitCode, Is.EqualTo(ExitCode.Unreachable));
        Assert.That(_logins.Distinct(), Is.EqualTo(["host1"]));
    }

    [Test]
    public async Task The_error_names_each_manager_that_was_tried()
    {
        await StartClusterAsync();
        _daemons.Clear();
        var outcome = await RunAsync("node", "ls");
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Unreachable));
        Assert.That(outcome.Error, Does.Match("(?s)host1.*No route to host.*host2.*host3"));
    }

    [Test]
    public async Task Without_a_terminal_the_web_UI_command_names_the_tunnel_to_the_manager_in_use()
    {
        await StartClusterAsync();
        _daemons.Remove("host1");
        _daemons["host2"].On("POST /swarmnet/v1/page/tokens", """{"Address":"http://127.0.0.1:2378/#token=t"}""", 201);
        var outcome = await RunAsync("ui");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, "http://127.0.0.1:2378/#token=t\n")));
        Assert.That(outcome.Error, Does.Contain("ssh -L 2378:127.0.0.1:2378 -N -p 2222 admin@host2\n"));
    }

    [Test]
    public async Task Completion_allows_no_prompt_and_records_no_failover()
    {
        await StartClusterAsync();
        _daemons.Remove("host1");
        var before = await _home.SucceedAsync("context", "inspect");
        var outcome = await CliRun.RunAsync(
            context => _home.Apply(context) with
            {
                Clock = new FakeTimeProvider(),
                StartSsh = arguments => arguments.Contains(SshAddress.NoPrompts) ? Connect(arguments) : throw new IOException("a prompt"),
            },
            ["__complete", "--", "node", "inspect", ""]);
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, "host1\nhost2\nhost3\n", "")));
        Assert.That(await _home.SucceedAsync("context", "inspect"), Is.EqualTo(before));
        _logins.Clear();
        await RunAsync("node", "ls");
        Assert.That(_logins.First(), Is.EqualTo("host1"));
    }

    private int Removals(string host) => _daemons[host].Seen.Count(request => request.Method == "DELETE");

    private async Task StartClusterAsync(string prefix = "host")
    {
        for (var number = 1; number <= 3; number++)
            await StartAsync($"{prefix}{number}", $"n{number}");
        await _home.SucceedAsync("context", "create", "prod", "--host", $"ssh://admin@{prefix}1:2222");
        await _home.SucceedAsync("context", "use", "prod");
        var first = await RunAsync("node", "ls");
        Assert.That((first.ExitCode, first.Error), Is.EqualTo((0, "")));
    }

    private async Task StartAsync(string host, string node, string error = "", string cluster = "n")
    {
        var numbers = Enumerable.Range(1, 3).ToList();
        var members = string.Join(',', numbers.Select(number => $$"""{"NodeID":"{{cluster}}{{number}}","Addr":"10.0.0.{{number}}:2377"}"""));
        var nodes = string.Join(',', numbers.Select(number => $$"""{"ID":"n{{number}}","Description":{"Hostname":"host{{number}}"} }"""));
        _started.Add(_daemons[host] = (await FakeDaemon.StartAsync())
            .On("GET /info", $$"""{"Swarm":{"NodeID":"{{node}}","ControlAvailable":true,"Error":"{{error}}","RemoteManagers":[{{members}}]} }""")
            .On("GET /nodes", $"[{nodes}]").On("DELETE /secrets/key", "", 204));
    }

    private Task<CliOutcome> RunAsync(params string[] arguments) =>
        CliRun.RunAsync(context => _home.Apply(context) with { StartSsh = Connect }, arguments);

    private Stream Connect(IReadOnlyList<string> arguments)
    {
        var host = arguments.SkipWhile(word => word != "--").ElementAt(1);
        _logins.Enqueue(host);
        return _daemons.TryGetValue(host, out var daemon)
            ? ApiConnection.OpenRaw(ApiAddress.Parse(daemon.Address))
            : throw new IOException("No route to host");
    }
}
