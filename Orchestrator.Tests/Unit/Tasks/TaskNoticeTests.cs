using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Tasks;

public sealed class TaskNoticeTests
{
    [Test]
    public async Task A_notice_is_shown_but_is_not_an_error()
    {
        await using var host = await ApiHost.StartManagerAsync();
        await host.AddTaskAsync(await host.CreateServiceAsync("web"), 1, TaskState.Running);
        var task = host.State.Tasks.Values.Single();
        await host.ApplyAsync(Change.Update(task with { Status = task.Status with { Notice = "cached image" } }));
        string[] list = ["-H", host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), "service", "ps", "web"];

        Assert.That((await host.GetAsync($"/tasks/{task.Id}")).Json["Status"]!["Err"], Is.Null);
        Assert.That(await CliRun.RunAsync([.. list, "--format", "{{.Error}}|{{.Notice}}"]), Is.EqualTo(new CliOutcome(0, "|cached image\n", "")));
        Assert.That((await CliRun.RunAsync(list)).Error, Is.EqualTo("Note: web.1: cached image\n"));
    }
}
