using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Access;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Rendering;

/// <summary>The service "web" has control characters in a variable, an argument and its task's error.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class TerminalEscapeTests
{
    private const string Hostile = "a\e[2J\u009b\u202e\r\t\nb", Escaped = @"a\u001b[2J\u009b\u202e\u000d\u0009\u000ab";
    private const string Unsafe = "[\e\u009b\u202e\r]";
    private const string Variable = "service inspect -f {{.Spec.TaskTemplate.ContainerSpec.Env}} web";

    private ApiHost _host = null!;
    private ServiceTask _task = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        var web = await _host.CreateAsync(PrivilegeRig.Spec(
            "web", $$""" "Env":[{{JsonSerializer.Serialize($"A={Hostile}")}}],"Args":[{{JsonSerializer.Serialize(Hostile)}}] """));
        _task = await _host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        await _host.ApplyAsync(Change.Update(_task with { Status = _task.Status with { State = TaskState.Failed, Error = Hostile } }));
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("service inspect --pretty web")]
    [TestCase("service ps --no-trunc web")]
    [TestCase("service update --dry-run --show-values --env-rm A web")]
    public async Task Tables_summaries_and_diffs_escape_a_value_within_its_line(string line)
    {
        var outcome = await _host.RunLineAsync(line);
        Assert.That(outcome.Out, Does.Contain(Escaped).And.Not.Match(Unsafe), outcome.Error);
    }

    [Test]
    public async Task A_value_adds_no_cell_to_the_table_of_a_template()
    {
        var outcome = await CliRun.RunAsync("-H", _host.TcpAddress(), "service", "ps", "--no-trunc", "--format", "table {{.Error}}", "web");
        Assert.That(outcome.Out, Does.Contain(Escaped), outcome.Error);
    }

    [Test]
    public async Task An_event_stays_on_its_line()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /events", $$"""{"Type":"task","Action":"failed","Actor":{"ID":"t","Attributes":{"error":{{JsonSerializer.Serialize(Hostile)}} } } }""");
        var outcome = await CliRun.RunAsync(daemon, "events", "--since", "1", "--until", "2");
        Assert.That(outcome.Out, Does.EndWith($"(error={Escaped})\n"), outcome.Error);
    }

    [Test]
    public async Task Warnings_and_errors_of_the_server_are_escaped()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("POST /services/create", JsonSerializer.Serialize(new { ID = "s", Warnings = new[] { Hostile } }));
        var warned = await CliRun.RunAsync(daemon, "service", "create", "-d", "--no-resolve-image", "app");
        var failed = await _host.RunLineAsync("service inspect a\e[2J");
        Assert.That(new[] { warned.Error, failed.Error }, Has.All.Contain(@"a\u001b[2J").And.None.Match(Unsafe));
    }

    [TestCase("service inspect web"), TestCase("service inspect --format json web")]
    public async Task JSON_has_the_exact_value(string line)
    {
        foreach (var isTerminal in (bool[])[false, true])
        {
            var outcome = await _host.RunLineAsync(line, adapt: context => context with { OutIsTerminal = isTerminal });
            Assert.That((string?)JsonNode.Parse(outcome.Out)![0]!["Spec"]!.Container()["Env"]![0], Is.EqualTo($"A={Hostile}"));
        }
    }

    [Test]
    public async Task A_template_gives_a_script_the_exact_value() =>
        Assert.That((await _host.RunLineAsync(Variable)).Out, Is.EqualTo($"[A={Hostile}]\n"));

    [Test]
    public async Task On_a_terminal_a_template_keeps_only_its_own_control_sequences()
    {
        var outcome = await _host.RunLineAsync(Variable.Replace("{{", "\e[1m{{"), adapt: context => context with { OutIsTerminal = true });
        Assert.That(outcome.Out, Is.EqualTo("\e[1m[A=a\\u001b[2J\\u009b\\u202e\\u000d\t\nb]\n"));
    }

    [TestCase("service logs web"), TestCase("service logs --raw web"), TestCase("service logs --format {{.Message}} web")]
    public async Task Logs_pass_unchanged(string line)
    {
        _host.Logs.Say(_task.Id, "\e[31mred\r\u202e!\n");
        _host.Logs.End(_task.Id);
        var outcome = await _host.RunLineAsync(line, adapt: context => context with { OutIsTerminal = true });
        Assert.That(outcome.Out, Does.EndWith("\e[31mred\r\u202e!\n"), outcome.Error);
    }

    [Test]
    public async Task The_data_of_a_config_keeps_its_lines()
    {
        var data = Encoding.UTF8.GetBytes("one\r\n\ttwo\e[2J 👩\u200d💻");
        await _host.PostAsync("/configs/create", JsonSerializer.Serialize(new { Name = "settings", Data = data }));
        Assert.That((await _host.RunLineAsync("config inspect --pretty settings")).Out, Does.EndWith("one\r\n\ttwo\\u001b[2J 👩\u200d💻\n"));
    }

    [Test]
    public void Progress_keeps_only_its_own_colours_and_cursor_movements()
    {
        using var terminal = new StringWriter();
        var output = new HintWriter(new EscapingWriter(terminal, isTerminal: true), new(" -H other", TargetsHost: false));
        new ProgressPrinter(output, new(true, true, 20, 80), redraw: true).Show(["1/1: \e[33mfailed\e[0m: \e[2J"]);
        Assert.That(terminal.ToString(), Is.EqualTo("\e[2K1/1: \e[33mfailed\e[0m: \\u001b[2J\n"));
    }
}
