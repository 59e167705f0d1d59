using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Engines;

/// <summary>Docker's routes beside a service without tasks, whose volume was restored into data-12345678.</summary>
[TestFixture(false)]
[TestFixture(true)]
public sealed class EngineGuardTests(bool isWorker)
{
    private const string Copy = "data-12345678";
    private const string AppImage = """{"Id":"sha256:aaaa","RepoTags":["app:1","app:spare"]}""";

    private ApiHost _host = null!;
    private FakeEngine _engine = null!;
    private JsonNode? _created;
    private string _anonymous = "";

    private IEnumerable<string> Removals => _engine.Requests
        .Where(request => request.StartsWith("DELETE", StringComparison.Ordinal) || request.Contains("/prune", StringComparison.Ordinal))
        .Select(request => request.Split('/')[^1]);

    [SetUp]
    public async Task StartAsync()
    {
        _anonymous = "";
        _engine = await FakeEngine.StartAsync(RespondAsync);
        _host = await ApiHost.StartManagerAsync();
        _host.Node.EngineSocket = _engine.Socket;
        await _host.PostAsync("/services/create", """
            {"Name":"db","Mode":{"Replicated":{"Replicas":0}},
             "TaskTemplate":{"ContainerSpec":{"Image":"app:1","Mounts":[{"Type":"volume","Source":"data","Target":"/d"}]}}}
            """);
        await _host.ApplyAsync(Change.Create(
            new Volume { Id = "1234567890abcdef", Name = "data", EngineName = Copy, NodeId = FakeNode.Id, Hostname = "manager1" }));
        if (!isWorker)
            return;
        _host.Context.Manager = null;
        _host.Node.Status = _host.Node.Status with { Role = LocalNodeRole.Worker };
        _host.Node.Leader = request => EngineUses.Of(_host.State, _host.State.Node(FakeNode.Id)!, request);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        await _engine.DisposeAsync();
    }

    [Test]
    public async Task Force_keeps_the_volume_of_an_idle_service()
    {
        var db = _host.State.ServiceNamed("db")!;
        await _host.ApplyAsync(Change.Update(db with { Spec = db.Spec with { Labels = db.Spec.Labels.Add("swarmnet.autoscale", "min=0,max=1") } }));
        await A_removal_of_something_in_use_is_refused($"/volumes/{Copy}?force=1");
    }

    [TestCase($"/volumes/{Copy}")]
    [TestCase($"/volumes/manager1/{Copy}")]
    [TestCase("/images/app:1?force=1")]
    [TestCase("/images/aaaa?force=1")]
    public async Task A_removal_of_something_in_use_is_refused(string path)
    {
        var response = await _host.SendAsync("DELETE", isWorker ? path.Replace("manager1/", "", StringComparison.Ordinal) : path);
        Assert.That(response.Body, Does.Contain("in use by service db"));
        Assert.That(Removals, Is.Empty);
    }

    [TestCase("DELETE", "/images/app:spare", "app:spare")]
    [TestCase("DELETE", $"/volumes/{Copy}?force=1", $"{Copy}?force=1")]
    [TestCase("DELETE", "/volumes/junk", "junk")]
    [TestCase("POST", """/volumes/prune?filters={"all":["true"],"node":["manager1"]}""", "junk kept")]
    [TestCase("POST", """/v1.41/volumes/prune?filters={"label!":["keep"]}""", "junk")]
    [TestCase("POST", "/volumes/prune", "prune")]
    [TestCase("POST", """/images/prune?filters={"dangling":["false"]}""", "junk:1")]
    [TestCase("POST", "/containers/prune", "ended labelled")]
    [TestCase("POST", """/containers/prune?filters={"label!":["keep"]}""", "ended")]
    public async Task Only_unused_objects_are_deleted(string method, string path, string deleted)
    {
        var response = await _host.SendAsync(method, path);
        Assert.That(string.Join(' ', Removals), Is.EqualTo(deleted), response.Body);
    }

    [Test]
    public async Task A_kept_image_volume_is_pruned_only_with_named_volumes([Values] bool includesNamed)
    {
        var (kept, junk) = (new string('a', 64), new string('b', 64));
        _anonymous = $$"""{"Name":"{{kept}}","Driver":"local"},{"Name":"{{junk}}","Driver":"local"},""";
        var copy = new Volume { Id = "fedcba0987654321", Name = "removed.data-1", EngineName = kept, NodeId = FakeNode.Id, Hostname = "manager1" };
        await _host.ApplyAsync(Change.Create(copy));
        await _host.SendAsync("POST", $$"""/volumes/prune?filters={"all":["{{includesNamed}}"],"node":["manager1"]}""");
        Assert.That(Removals, Does.Contain(junk));
        Assert.That(Removals.Contains(kept), Is.EqualTo(includesNamed));
    }

    [TestCase("DELETE", "/volumes/junk")]
    [TestCase("POST", """/volumes/prune?filters={"all":["true"]}""")]
    public async Task A_worker_reports_the_records_of_deleted_volumes(string method, string path)
    {
        _host.Context.Manager = null;
        _host.Node.Leader = request => EngineUses.Of(_host.State, _host.State.Node(FakeNode.Id)!, request) with
        {
            VolumeRecords = StringMap.Empty.Add("junk", "deleted").Add(Copy, "kept"),
        };
        var response = await _host.SendAsync(method, path);
        Assert.That(_host.Node.DeletedVolumeRecords, Is.EqualTo(new[] { "deleted" }), response.Body);
    }

    [Test]
    public async Task Nothing_is_deleted_without_managers()
    {
        _host.Context.Manager = null;
        _host.Node.Leader = _ => null;
        Assert.That((await _host.SendAsync("POST", "/v1.41/volumes/prune")).Body, Does.Contain("no image or volume was deleted"));
        Assert.That(Removals, Is.Empty);
    }

    [Test]
    public async Task A_name_means_the_current_copy()
    {
        Assert.That((string?)(await _host.GetAsync("/volumes/data")).Json["Name"], Is.EqualTo(Copy));
        var response = await _host.PostAsync("/containers/create", """
            {"Image":"app:1","HostConfig":{"Binds":["data:/a:ro"],"Mounts":[{"Type":"volume","Source":"data","Target":"/b"}]}}
            """);
        Assert.That((string?)_created?["HostConfig"]!["Binds"]![0], Is.EqualTo($"{Copy}:/a:ro"), response.Body);
        Assert.That((string?)_created!["HostConfig"]!["Mounts"]![0]!["Source"], Is.EqualTo(Copy));
    }

    [TestCase("other", 400)]
    [TestCase("app:1", 201)]
    public async Task Fields_that_differ_only_in_case_must_agree(string second, int status)
    {
        var response = await _host.PostAsync("/containers/create", $$"""{"Image":"app:1","image":"{{second}}"}""");
        var isForwarded = _engine.Requests.Any(line => line.Contains("/containers/create", StringComparison.Ordinal));
        Assert.That((response.Status, isForwarded), Is.EqualTo((status, status == 201)), response.Body);
    }

    [Test]
    public async Task A_container_on_a_stale_copy_does_not_start() =>
        Assert.That((await _host.SendAsync("POST", "/containers/old/start")).Body, Does.Contain("mounts a stale copy of volume data"));

    private async Task RespondAsync(HttpContext http)
    {
        http.Response.Headers["Api-Version"] = "1.50";
        var path = http.Request.Path.Value!.Split('/')[2..];
        if (path is ["containers", "create"])
            _created = await JsonNode.ParseAsync(http.Request.Body);
        await http.Json(path switch
        {
            ["volumes"] => $$"""
                {"Volumes":[{{_anonymous}}{"Name":"{{Copy}}","Driver":"local"},{"Name":"junk","Driver":"local"},
                  {"Name":"kept","Driver":"local","Labels":{"keep":""} },{"Name":"nfs","Driver":"local","Options":{"type":"nfs"} }]}
                """,
            ["volumes", var name] => $$"""{"Name":"{{name}}"}""",
            ["images", "json"] => $$"""[{{AppImage}},{"Id":"sha256:bbbb","RepoTags":["junk:1"]}]""",
            ["images", _, "json"] => AppImage,
            ["containers", "json"] => """
                [{"Id":"prepared","State":"created","Labels":{"swarmnet.task.id":"a"}},
                 {"Id":"init","State":"exited","Labels":{"swarmnet.task.id":"b"}},{"Id":"busy","State":"running"},
                 {"Id":"ended","State":"exited"},{"Id":"labelled","State":"created","Labels":{"keep":""}}]
                """,
            ["containers", "create"] => """{"Id":"new"}""",
            ["containers", "old", "json"] => """{"Id":"old","Name":"/old","HostConfig":{"Binds":["data:/d"]}}""",
            _ => "[]",
        });
    }
}
