using System.Text;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.TaskAccess;

namespace Orchestrator.Tests.Unit.TaskAccess;

public sealed class TaskAccessTests
{
    [Test]
    public async Task A_name_selects_a_running_task()
    {
        await using var host = await ApiHost.StartManagerAsync();
        await host.PostAsync("/services/create", """{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app:1"}}}""");
        var service = host.State.ServiceNamed("web")!;
        var pending = await host.AddTaskAsync(service, 1, TaskState.Pending);
        var starting = await host.AddTaskAsync(service, 2, TaskState.Starting, FakeNode.Id.Value);
        await host.AddTaskAsync(service, 3, TaskState.Failed, FakeNode.Id.Value);
        var running = await host.AddTaskAsync(service, 3, TaskState.Running, FakeNode.Id.Value);

        foreach (var name in new[] { "web", service.Key, "web.3", $"web.{FakeNode.Id}", running.Key, $"web.3.{running.Key}" })
            Assert.That((string?)(await FindAsync(name)).Json["ID"], Is.EqualTo(running.Key), name);
        Assert.That((string?)(await FindAsync("web.2")).Json["ID"], Is.EqualTo(starting.Key));
        foreach (var name in new[] { "web.1", pending.Key })
            Assert.That((await FindAsync(name)).Status, Is.EqualTo(409), name);
        foreach (var name in new[] { "web.4", "web.0", ".web", "no-such", $"db.3.{running.Key}" })
            Assert.That((await FindAsync(name)).Status, Is.EqualTo(404), name);

        Task<Answer> FindAsync(string name) => host.GetAsync($"/swarmnet/v1/tasks/{name}/exec");
    }

    [Test]
    public async Task A_web_site_cannot_open_a_WebSocket_on_the_API()
    {
        await using var host = await ApiHost.StartManagerAsync();
        using var request = new HttpRequestMessage(HttpMethod.Get, "/swarmnet/v1/tasks/web/exec");
        request.Headers.Add("Origin", "https://site.invalid");
        using var response = await host.Client.SendAsync(request);
        Assert.That((int)response.StatusCode, Is.EqualTo(403));
    }

    [TestCase("null", "not a valid request")]
    [TestCase("{", "not a valid request")]
    [TestCase("{}", "a program is required")]
    [TestCase("""{"Cmd":["sh",null]}""", "without NUL")]
    [TestCase("""{"Cmd":["sh","a\u0000b"]}""", "without NUL")]
    [TestCase("""{"Cmd":["sh"],"Env":["=a"]}""", "NAME=value")]
    [TestCase("""{"Cmd":["sh"],"WorkingDir":"tmp"}""", "absolute")]
    [TestCase("""{"Cmd":["sh"],"Rows":65536}""", "between 1 and 65535")]
    public void An_invalid_exec_request_is_rejected(string json, string message) => Assert.That(
        () => TaskAccessRequests.Exec(new TaskId("task"), Encoding.UTF8.GetBytes(json)),
        Throws.TypeOf<ApiException>().With.Message.Contains(message));

    [TestCase("""{"Path":""}""")]
    [TestCase("""{"Path":"/tmp","SourceName":".."}""")]
    [TestCase("""{"Path":"/tmp","SourceName":"a/b"}""")]
    public void An_invalid_upload_request_is_rejected(string json) => Assert.That(
        () => TaskAccessRequests.Upload(new TaskId("task"), Encoding.UTF8.GetBytes(json)), Throws.TypeOf<ApiException>());
}
