using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Logs;

public sealed class LogFormatTests
{
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("service logs web", false)]
    [TestCase("service logs web", true)]
    [TestCase("stack logs shop", false)]
    [TestCase("logs web", false)]
    public async Task Both_streams_are_JSON_lines_on_standard_output(string command, bool hasTty)
    {
        var task = await AddTaskAsync(hasTty);
        var outcome = await RunAsync([.. command.Split(' '), "--format", "json"]);
        var lines = outcome.Out.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!).ToList();
        Assert.That(
            lines.Select(line => $"{line["Service"]} {line["Task"]} {line["TaskID"]} {line["Node"]} {line["Stream"]} [{line["Message"]}]"),
            Is.EqualTo([$"web web.1 {task.Id} manager1 stdout [ say \"hi\"\e]", $"web web.1 {task.Id} manager1 stderr [bad]"]), outcome.Error);
        Assert.That((string?)lines[0]["Time"], Does.Match(@"^\d{4}-\d\d-\d\dT[0-9:]{8}\.\d{9}Z$"));
        Assert.That(outcome.Error, Does.Match("^Warning: .*its node is not available\n$"));
    }

    [TestCase("{{.Task}} {{.Stream}}", "web.1 stdout\nweb.1 stderr\n", 0)]
    [TestCase("{{.Text}}", "", 2)]
    public async Task A_template_selects_fields_and_a_misspelt_one_is_an_error(string format, string output, int exitCode)
    {
        await AddTaskAsync(hasTty: false);
        var outcome = await RunAsync("service", "logs", "--format", format, "web");
        Assert.That((outcome.Out, outcome.ExitCode), Is.EqualTo((output, exitCode)));
    }

    private async Task<ServiceTask> AddTaskAsync(bool hasTty)
    {
        var service = await _host.CreateServiceAsync("web");
        var template = service.Spec.Template;
        await _host.ApplyAsync(Change.Update(service with
        {
            Spec = service.Spec with
            {
                Labels = StringMap.Empty.Add("com.docker.stack.namespace", "shop"),
                Template = template with { Container = template.Container with { Tty = hasTty } },
            },
        }));
        var task = await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        _host.Logs.Say(task.Id, " say \"hi\"\e\r\n");
        _host.Logs.Say(task.Id, "bad\n", LogStream.Stderr);
        _host.Logs.Say(task.Id, "its node is not available\n", LogStream.System);
        _host.Logs.End(task.Id);
        return task;
    }

    private Task<CliOutcome> RunAsync(params string[] args) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. args]);
}
