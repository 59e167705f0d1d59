using System.Text.Json.Nodes;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Api;

public sealed class DryRunRequestTests
{
    private ApiHost _host = null!;
    private Service _web = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _web = await _host.CreateServiceAsync("web");
        await _host.AddTaskAsync(_web, 1, TaskState.Running, FakeNode.Id.Value);
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task A_removal_names_the_tasks_that_would_stop_and_changes_nothing()
    {
        var index = _host.State.Index;
        var response = await _host.SendAsync("DELETE", "/dry-run/v1.44/services/web");
        Assert.That(Describe(response), Is.EqualTo("remove service web: 1 task would stop"));
        Assert.That(_host.State.Index, Is.EqualTo(index));
    }

    [TestCase(false, "cannot move, because no other available node meets its constraints")]
    [TestCase(true, "would move to another node")]
    public async Task A_drain_says_whether_each_task_can_move(bool hasOtherNode, string outcome)
    {
        if (hasOtherNode)
            await _host.ApplyAsync(Change.Create(ApiHost.SampleNode("other", "other") with { Status = new() { State = NodeState.Ready } }));
        var node = _host.State.Node(FakeNode.Id)!;
        var response = await _host.PostAsync(
            $"/dry-run/nodes/{node.Id}/update?version={node.Meta.Version}", """{"Role":"manager","Availability":"drain"}""");
        Assert.That(Describe(response), Is.EqualTo($"update node manager1: ; remove task web.1: {outcome}"));
        Assert.That((string?)response.Json["Outages"]?[0]!["Service"], Is.EqualTo(hasOtherNode ? null : "web"));
        Assert.That(_host.State.Node(FakeNode.Id), Is.SameAs(node));
    }

    [Test]
    public async Task A_plan_keeps_its_identity_while_tasks_change_but_not_for_another_service_of_that_name()
    {
        var first = await IdentityAsync();
        await _host.AddTaskAsync(_web, 2, TaskState.Failed, FakeNode.Id.Value);
        await _host.CreateServiceAsync("other");
        Assert.That(await IdentityAsync(), Is.EqualTo(first));
        await _host.SendAsync("DELETE", "/v1.44/services/web");
        await _host.CreateServiceAsync("web");
        Assert.That(await IdentityAsync(), Is.Not.EqualTo(first));

        async Task<string?> IdentityAsync() =>
            (string?)JsonNode.Parse((await _host.SendAsync("DELETE", "/dry-run/v1.44/services/web")).Body)!["Id"];
    }

    [Test]
    public async Task A_dry_run_issues_no_credential()
    {
        var response = await _host.PostAsync(
            "/dry-run/swarmnet/v1/users", """{"Name":"dev","Roles":["viewer"],"Credential":{"Kind":"token"}}""");
        Assert.That(Describe(response), Is.EqualTo("create user dev: "));
        Assert.That(response.Body, Does.Not.Contain("Token"));
        Assert.That(_host.State.All(StoredKinds.Users), Is.Empty);
    }

    [TestCase("/swarm/leave?force=1")]
    [TestCase("/networks/prune")]
    [TestCase("/swarmnet/v1/stacks/shop/deploy")]
    public async Task An_operation_without_a_dry_run_is_refused(string path)
    {
        var response = await _host.PostAsync($"/dry-run{path}", "{}");
        Assert.That((response.Status, response.Body.Contains("has no dry run")), Is.EqualTo((501, true)));
    }

    [Test]
    public async Task A_refusal_is_that_of_the_real_request() =>
        Assert.That((await _host.SendAsync("DELETE", "/dry-run/services/missing")).Status, Is.EqualTo(404));

    private static string Describe(Answer response) => string.Join("; ", response.Json["Changes"]!.AsArray()
        .Select(change => $"{change!["Action"]} {change["Kind"]} {change["Name"]}: {change["Summary"]}"));
}
