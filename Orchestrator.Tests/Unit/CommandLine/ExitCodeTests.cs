using System.CommandLine;
using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.CommandLine;

/// <summary>The CLI's error messages and exit codes.</summary>
[TestFixture]
public sealed class ExitCodeTests
{
    private const string Service = """{"ID":"svc1","Version":{"Index":1},"Rollout":{"State":"pending"},"Spec":{"Name":"web","Mode":{"Replicated":{"Replicas":1}}}}""";

    [TestCase(404, "node x not found", 3, "there is no node \"x\"")]
    [TestCase(409, "in use", 4, "in use")]
    [TestCase(500, "rpc error: update out of sequence", 4, "run the command again")]
    [TestCase(500, "boom", 1, "boom")]
    [TestCase(400, "bad", 1, "bad")]
    [TestCase(403, "no", 5, "no")]
    public async Task An_API_error_has_an_exit_code_and_a_hint(int status, string message, int exitCode, string text)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("DELETE /nodes/x", $$"""{"message":"{{message}}"}""", status).On("GET /nodes", "[]");
        var outcome = await CliRun.RunAsync(daemon, "node", "rm", "x");
        Assert.That(outcome.Error, Does.StartWith("Error: ").And.Contains(text));
        Assert.That(outcome.Out, Is.Empty);
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode));
    }

    [TestCase(500, "version_conflict", "reworded", 4, "run the command again")]
    [TestCase(400, "in_use", "reworded", 4, "")]
    [TestCase(403, "predefined_network", "reworded", 1, "")]
    [TestCase(500, "no_leader", "reworded", 5, "majority of the managers")]
    [TestCase(503, "not_in_cluster", "no worker", 5, "Start a cluster with")]
    [TestCase(503, "not_manager", "reworded", 5, "Run the command on a manager")]
    [TestCase(503, "already_in_cluster", "reworded", 4, "swarmnet leave")]
    [TestCase(503, "last_manager_cannot_leave", "reworded", 4, "swarmnet leave --force")]
    [TestCase(503, "manager_cannot_leave", "reworded", 4, "swarmnet node demote self")]
    [TestCase(503, "upgrade_required", "reworded", 5, "")]
    [TestCase(400, "invalid_request", "invalid label: in use by", 1, "")]
    [TestCase(409, "code_of_a_newer_server", "does not have a leader", 4, "")]
    public async Task The_error_code_decides_whatever_the_message_says(int status, string code, string message, int exitCode, string hint)
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("DELETE /services/x", $$"""{"message":"{{message}}","code":"{{code}}"}""", status);
        var outcome = await CliRun.RunAsync(daemon, "service", "rm", "x");
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode));
        Assert.That(outcome.Error, hint.Length > 0 ? Does.Contain(hint) : (NUnit.Framework.Constraints.Constraint)Does.EndWith($"at {daemon.Address}\n"));
    }

    [Test]
    public async Task An_unreachable_daemon_is_reported_with_the_command_to_start_it()
    {
        var outcome = await CliRun.RunAsync("-H", "unix:///nonexistent/x.sock", "node", "ls");
        Assert.That(outcome.Error, Does.StartWith("Error: cannot reach the swarmnet daemon: is it running?\n  at unix:///nonexistent/x.sock: no such socket\n")
            .And.Contains("swarmnet daemon"));
        Assert.That(outcome.ExitCode, Is.EqualTo(5));
    }

    [Test]
    public async Task An_unparsable_response_is_reported()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /nodes", "<html>");
        var outcome = await CliRun.RunAsync(daemon, "node", "ls");
        Assert.That(outcome.Error, Does.Contain("cannot parse the daemon's response"));
        Assert.That(outcome.ExitCode, Is.EqualTo(1));
    }

    [TestCase("servce ls", "Did you mean service?")]
    [TestCase("swarm inti", "Did you mean init?")]
    [TestCase("network create", "takes exactly 1 argument")]
    [TestCase("network create --gateway 10.1.0.1 a", "requires a --subnet that contains it")]
    [TestCase("network create --subnet 10.1.0.0/24 --ip-range 10.2.0.0/25 a", "no --subnet contains this address")]
    [TestCase("network create --subnet 10.1.0.0/24 --gateway 10.1.0.1 --gateway 10.1.0.2 a", "--gateway was already given for the subnet")]
    [TestCase("network create --subnet 10.1.0.0/24 --aux-address 10.1.0.9 a", "write it like nas=10.1.0.5")]
    [TestCase("service create --network alias=web img", "the name is missing")]
    [TestCase("service create --network name=a,ip=10.1.0.5 img", "the managers assign it for the tasks of a service")]
    [TestCase("service create --network name=a,colour=red img", "valid keys are name, alias, driver-opt")]
    [TestCase("service create --balance leastconn img", "use one of roundrobin, source")]
    [TestCase("service crate x", "Did you mean create?")]
    [TestCase("service ls --fromat json", "Did you mean --format?")]
    [TestCase("service ps", "needs at least 1 argument")]
    [TestCase("info now", "takes no arguments")]
    [TestCase("service rollback a b", "takes exactly 1 argument")]
    [TestCase("service scale web", "not SERVICE=REPLICAS")]
    [TestCase("join-token wroker", "Did you mean worker?")]
    [TestCase("join 1.2.3.4:2377", "the join token is missing")]
    [TestCase("node update --availability drian n", "Did you mean drain?")]
    [TestCase("service ls --filter name", "not key=value")]
    [TestCase("service logs --tail few web", "not a non-negative integer")]
    [TestCase("service ls --format", "needs a value")]
    [TestCase("--hots x", "unknown flag: --hots")]
    [TestCase("completion tcsh", "Use bash, zsh or fish")]
    public async Task A_usage_error_is_reported_with_a_suggestion(string line, string text)
    {
        var outcome = await CliRun.RunAsync(line.Split(' '));
        Assert.That(outcome.Error, Does.StartWith("Error: ").And.Contains(text));
        Assert.That(outcome.ExitCode, Is.EqualTo(2));
        Assert.That(outcome.Out, Is.Empty);
    }

    [Test]
    public async Task Help_leads_with_an_example_for_every_command()
    {
        foreach (var path in Leaves("", Orchestrator.Client.Commands.Catalog.Root).Where(path => !path.StartsWith("__", StringComparison.Ordinal)))
        {
            var outcome = await CliRun.RunAsync([.. path.Split(' '), "--help"]);
            Assert.That(outcome.ExitCode, Is.Zero, path);
            Assert.That(outcome.Out.Split('\n')[2], Does.StartWith("Example"), path);
            // A Docker-style alias shows the help of the command that it stands for.
            var own = !path.StartsWith("swarm ", StringComparison.Ordinal) ? path : path["swarm ".Length..];
            Assert.That(outcome.Out, Does.Contain($"  swarmnet {own}").And.Contains("Usage:"), path);
        }
    }

    private static IEnumerable<string> Leaves(string prefix, CommandEntry entry) => entry.Children.SelectMany(child =>
        child.Build is null ? Leaves($"{prefix}{child.Name} ", child) : [prefix + child.Name]);

    [Test]
    public async Task The_table_of_exit_codes_is_in_the_help()
    {
        var outcome = await CliRun.RunAsync("--help");
        foreach (var meaning in ExitCode.Table.Select(pair => pair.Value))
            Assert.That(outcome.Out, Does.Contain(meaning));
    }

    [Test]
    public async Task A_paused_update_fails_with_the_reason_and_the_next_command()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services/web", Service)
            .On("POST /services/svc1/update", """{"Warnings":["old"]}""")
            .On("GET /services/svc1", Service.Replace("\"Spec\"", "\"UpdateStatus\":{\"State\":\"paused\",\"Message\":\"task failed\"},\"Spec\"", StringComparison.Ordinal)
                .Replace("\"pending\"", """ "failed","Code":"paused","Message":"the update is paused: task failed" """, StringComparison.Ordinal))
            .On("GET /tasks", """[{"ID":"t","Slot":1,"DesiredState":"running","Status":{"State":"pending","Err":"no suitable node"}}]""")
            .On("GET /nodes", "[]");
        var outcome = await CliRun.RunAsync(daemon, "service", "update", "--image", "x", "web");
        Assert.That(outcome.Out, Is.EqualTo("web\n"));
        Assert.That(outcome.Error, Does.Contain("Warning: old\n").And.Contains("1/1: pending: no suitable node\n")
            .And.Contains("Error: service web: the update is paused: task failed\n")
            .And.Contains("swarmnet service rollback web").And.Not.Contains("\e"));
        Assert.That(outcome.ExitCode, Is.EqualTo(6));
    }

    [Test]
    public async Task A_convergence_timeout_reports_the_blocking_reason()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /services/create", """{"ID":"svc1"}""", 201).On("GET /services/svc1", Service)
            .On("GET /tasks", """[{"ID":"t","Slot":1,"DesiredState":"running","Status":{"State":"pending","Err":"no suitable node"}}]""")
            .On("GET /nodes", "[]");
        var clock = new FakeTimeProvider();
        var running = CliRun.RunAsync(
            context => context with { Clock = clock }, ["-H", daemon.Address, "service", "create", "--quiet", "--timeout", "3s", "x"]);
        await clock.UntilTimerAsync(TimeSpan.FromMilliseconds(200)); // the pause after the first poll
        clock.Advance(TimeSpan.FromSeconds(3));
        var outcome = await running;
        Assert.That(outcome.Error, Does.Contain("service web has not converged within 3s: 0 of 1 tasks converged").And.Contains("no suitable node"));
        Assert.That(outcome.ExitCode, Is.EqualTo(6));
    }

    [Test]
    public async Task A_service_that_runs_converges()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services/web", Service).On("POST /services/svc1/update", """{"Warnings":null}""")
            .On("GET /services/svc1", Service.Replace("pending", "ready", StringComparison.Ordinal)).On("GET /nodes", "[]")
            .On("GET /tasks", """[{"ID":"t","Slot":1,"DesiredState":"running","Status":{"State":"running"}}]""");
        var outcome = await CliRun.RunAsync(daemon, "service", "scale", "web=1");
        Assert.That(outcome.Out, Is.EqualTo("web scaled to 1\n"));
        Assert.That(outcome.Error, Does.EndWith("verify: service web converged\n"));
        Assert.That(outcome.ExitCode, Is.Zero);
    }

    [Test]
    public async Task Ctrl_C_stops_watching_and_reports_that_the_operation_continues()
    {
        using var interrupt = new CancellationTokenSource();
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /services/create", """{"ID":"svc1"}""", 201)
            .On("GET /services/svc1", Service).On("GET /tasks", "[]").On("GET /nodes", "[]");
        daemon.OnRequest = request =>
        {
            if (daemon.Seen.Count(seen => seen.Path == "/tasks") > 2)
                interrupt.Cancel();
        };
        var outcome = await CliRun.RunAsync(
            environment => environment, ["-H", daemon.Address, "service", "create", "x"], [], interrupt.Token);
        Assert.That(outcome.Error, Does.Contain("The operation continues in the background").And.Contains("swarmnet service ps web"));
        Assert.That(outcome.ExitCode, Is.EqualTo(130));
    }

    [Test]
    public async Task Commands_of_the_host_are_found_with_their_own_options()
    {
        var size = new Option<int>("--size", "-s");
        var web = new Command("web") { size };
        var sample = new Command("sample", "Samples") { web };
        web.SetAction(parsed => 40 + parsed.GetValue(size));
        var outcome = await CliRun.RunAsync(environment => environment, ["sample", "web", "-s", "2"], [sample], CancellationToken.None);
        Assert.That(outcome.ExitCode, Is.EqualTo(42));
        var wrong = await CliRun.RunAsync(environment => environment, ["sample", "web", "-s", "x"], [sample], CancellationToken.None);
        Assert.That(wrong.ExitCode, Is.EqualTo(2));
        var typo = await CliRun.RunAsync(environment => environment, ["smaple"], [sample], CancellationToken.None);
        Assert.That(typo.Error, Does.Contain("Did you mean sample?"));
    }
}
