using Orchestrator.Client.Commands;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Access;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class AllNamespacesTests
{
    /// <summary>Their objects belong to no namespace.</summary>
    private static readonly string[] ClusterLists =
        ["node", "machine", "plugin", "webhook", "image", "user", "role", "namespace", "queue", "identity-provider", "context"];

    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await TwoTeams.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("node drain node2")]
    [TestCase("-n red node drain node2")]
    public async Task A_drain_waits_for_the_tasks_of_every_namespace(string line)
    {
        var described = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var polls = 0;
        var drain = _host.RunLineAsync(line, request =>
        {
            if (request.RequestUri!.AbsolutePath.EndsWith("/nodes/node2", StringComparison.Ordinal) && ++polls == 3)
                described.SetResult();
        });
        await Task.WhenAny(drain, described.Task);
        await _host.ApplyAsync([.. _host.State.Tasks.Values.Select(
            task => Change.Update(task with { Status = task.Status with { State = TaskState.Shutdown } }))]);

        var outcome = await drain;
        Assert.That(outcome.Error, Does.Contain("2 tasks remaining").And.Contain("  blue/web.1 ").And.EndWith("no tasks remain on the node\n"));
        Assert.That(outcome.ExitCode, Is.Zero);
    }

    [Test]
    [Category("Slow")]
    public async Task A_drain_does_not_report_success_for_tasks_that_the_caller_cannot_see()
    {
        await _host.CreateRoleAsync("drainer", "read:node", "update:node");
        var user = await _host.CreateUserAsync("night", "viewer:red", "drainer:*");
        var outcome = await user.RunLineAsync("-n red node drain node2");
        Assert.That(outcome.Error, Does.Contain("lacks the permission \"read task\"").And.Not.Contain("web"));
        Assert.That(outcome.ExitCode, Is.Not.Zero);
    }

    [TestCase("-n red node drain -d node2")]
    [TestCase("-n red node rm --force node2")]
    public async Task Warnings_name_the_volumes_of_every_namespace(string line) => Assert.That(
        (await _host.RunLineAsync(line)).Error,
        Does.Match("volume blue/data .* data --namespace blue").And.Match("volume default/data .* data --namespace default"));

    [TestCase("node ps node2 --format {{.Name}}", "blue/web.1\nweb.1\n")]
    [TestCase("-n blue node ps node2 --format {{.Name}}", "default/web.1\nweb.1\n")]
    [TestCase("-n red top nodes --format {{.Name}}={{.Tasks}}", "manager1=0\nnode2=2\n")]
    [TestCase("top --format {{.Name}}", "blue/web\nweb\n")]
    [TestCase("-n blue top tasks --format {{.Name}}", "web.1\n")]
    [TestCase("-n red top tasks -A --format {{.Name}}", "blue/web.1\ndefault/web.1\n")]
    [TestCase("-n red service ls -A --format {{.Namespace}}:{{.Name}}", "blue:web\ndefault:web\n")]
    [TestCase("volume ls -Aq", "blue/data\ndata\n")]
    public async Task An_administrator_sees_every_namespace(string line, string expected) =>
        Assert.That(await _host.RunLineAsync(line), Is.EqualTo(new CliOutcome(0, expected, "")));

    [TestCase("node ps node2 --format {{.Name}}", "web.1\n")]
    [TestCase("top nodes --format {{.Tasks}}", "0\n1\n")]
    [TestCase("service ls -A --format {{.Namespace}}", "blue\n")]
    public async Task A_team_sees_only_the_namespaces_that_it_may_read(string line, string expected)
    {
        await _host.CreateRoleAsync("configs", "read:config");
        var user = await _host.CreateUserAsync("dev", "viewer:blue", "configs:default");
        Assert.That(await user.RunLineAsync($"-n blue {line}"), Is.EqualTo(new CliOutcome(0, expected, "")));
    }

    [Test]
    public async Task Explain_node_lists_the_waiting_tasks_of_every_namespace()
    {
        await _host.AddTaskAsync(_host.State.In("blue").ServiceNamed("web")!, 2, TaskState.Pending);
        Assert.That((await _host.RunLineAsync("-n red explain node node2")).Out, Does.Contain("blue/web"));
    }

    [Test]
    public async Task Every_list_of_namespaced_objects_takes_the_flag()
    {
        var lists = Catalog.Root.Children
            .Where(group => group.Children.Any(child => child.Name == "ls") && !ClusterLists.Contains(group.Name))
            .Select(group => $"{group.Name} ls").Append("service webhook --ls").ToList();
        Assert.That(lists, Has.Count.GreaterThan(10));
        foreach (var list in lists)
        {
            var outcome = await _host.RunLineAsync($"{list} -A");
            Assert.That(outcome.Out, Does.StartWith("NAMESPACE "), $"{list}: {outcome.Error}");
        }
    }

    [TestCase("service webhook -A web")]
    [TestCase("service webhook -A --rm 4k2j9x")]
    [TestCase("route ls -A web")]
    public async Task The_flag_cannot_be_combined_with_names(string line) =>
        Assert.That((await _host.RunLineAsync(line)).Error, Does.Contain("names cannot be combined"));
}
