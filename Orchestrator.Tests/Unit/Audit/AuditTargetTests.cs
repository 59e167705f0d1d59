using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Tests.Support.Runtime.Docker;
using Orchestrator.Tests.Unit.Access;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Audit;

public sealed class AuditTargetTests
{
    /// <summary>These routes act on the whole cluster or host, which their action says.</summary>
    private static readonly Regex WithoutTarget = new(
        "^/(swarm/.*|session|grpc|build/cancel|.*/prune|swarmnet/v1/"
        + "(access/.*|acme|backup|cluster-backup.*|gateway/update|log-level|rebalance|restore|rotate-key|transfer-leadership))$");

    private TemporaryAuditLog _audit = null!;
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await TwoTeams.StartAsync();
        _audit = new(_host);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _audit.Dispose();
    }

    [Test]
    public async Task Every_route_that_changes_an_object_names_it_even_if_it_fails()
    {
        var routes = (
            from route in _host.Endpoints
            where route.Metadata.GetMetadata<Permission>()!.Verb is not (Verb.Read or Verb.Plan)
                && !WithoutTarget.IsMatch(route.RoutePattern.RawText!)
                && !route.RoutePattern.RawText!.EndsWith("/plan-rollback", StringComparison.Ordinal)
            from method in route.Metadata.GetMetadata<HttpMethodMetadata>()!.HttpMethods
            where method != "GET" || route.Metadata.GetMetadata<Permission>()!.Kind != "node"
            select (Method: method, Pattern: route.RoutePattern.RawText!)).ToList();
        Assert.That(routes, Has.Count.GreaterThan(90));
        _host.Proposer.Failure = new(Core.Primitives.ProposalFailure.NoLeader, "no quorum");
        List<string> unnamed = [];
        foreach (var (method, pattern) in routes)
        {
            var path = Regex.Replace(pattern, @"\{[^}]+\}", "wanted");
            await _host.SendAsync(
                method, $"{path}?name=wanted&image=wanted&fromImage=wanted&t=wanted&repo=wanted&service=wanted&path=wanted",
                pattern switch
                {
                    "/auth" => """{"serveraddress":"wanted:x"}""",
                    // An empty request would succeed without a change, and so without an entry.
                    "/swarmnet/v1/paths/bind" => """{"Paths":{"wanted":"."},"Services":[{}]}""",
                    _ => """{"Name":"wanted","Stack":"wanted","Paths":{"wanted":"."}}""",
                });
            var entry = (await _audit.Log.SearchAsync(new() { Limit = 1 }, default)).Single();
            if (entry.Request != $"{method} {path}" || !Regex.IsMatch(entry.Target, @"^wanted\b"))
                unnamed.Add($"{method} {pattern}");
        }
        // An archive names its images only once it is loaded, and a token has no name but its ID.
        Assert.That(unnamed, Is.EquivalentTo(["POST /images/load", "POST /swarmnet/v1/page/tokens"]));
    }

    [TestCase("secret", "Secret")]
    [TestCase("config", "Config")]
    public async Task A_rotation_names_its_file_and_not_the_services_that_follow(string kind, string field)
    {
        var id = (await _host.PostAsync($"/{kind}s/create", """{"Name":"key","Data":"eA=="}""")).Json["ID"];
        Expect(201, await _host.PostAsync("/services/create", $$"""
            {"Name":"db","TaskTemplate":{"ContainerSpec":{"Image":"app:1",
             "{{field}}s":[{"{{field}}ID":"{{id}}","{{field}}Name":"key","File":{"Name":"key"} }] } } }
            """));
        Assert.That(await RecordAsync("POST", $"/{kind}s/{id}/versions", """{"Data":"eQ=="}"""), Is.EqualTo("key|ok"));
        Assert.That(await RecordAsync("POST", $"/{kind}s/key/rollback"), Is.EqualTo("key|ok"));
    }

    [Test]
    public async Task An_ID_is_resolved_only_within_the_namespace_of_the_request()
    {
        var id = _host.State.In("blue").ServiceNamed("web")!.Id;
        Assert.That(await RecordAsync("POST", $"/ns/blue/services/{id}/update", "{}"), Is.EqualTo("web|failed"));
        Assert.That(await RecordAsync("POST", $"/ns/red/services/{id}/update", "{}"), Is.EqualTo($"{id}|failed"));
    }

    [Test]
    public async Task Entries_name_all_their_objects_as_users_know_them()
    {
        foreach (var name in "abc")
            await _host.PostAsync("/ns/blue/networks/create", $$"""{"Name":"{{name}}"}""");
        Assert.That(await RecordAsync("POST", "/ns/blue/swarmnet/v1/networks/c/share?namespace=red"), Is.EqualTo("blue/c +red|ok"));
        Assert.That(await RecordAsync("POST", "/ns/blue/networks/prune"), Is.EqualTo("a, b|ok"));
        Assert.That(await RecordAsync("POST", "/ns/blue/service-hooks/create?service=web"), Does.EndWith(" of web|ok"));
        await _host.ApplyAsync([.. _host.State.Tasks.Values.Select(Change.Delete)]);
        Assert.That(await RecordAsync("POST", "/ns/blue/swarmnet/v1/volumes/data/reset"), Is.EqualTo("data|ok"));
    }

    [Test]
    public async Task Polls_and_dry_runs_are_not_recorded_as_changes()
    {
        Expect(200, await _host.GetAsync("/swarmnet/v1/nodes/node2/volume-moves"));
        Expect(200, await _host.PostAsync("/swarmnet/v1/rebalance", """{"DryRun":true}"""));
        Assert.That(await _audit.Log.SearchAsync(new(), default), Is.Empty);
    }

    [Test]
    public async Task A_push_that_the_node_cannot_take_has_failed() => Assert.That(
        await RecordAsync("POST", $"/swarmnet/v1/images/push?image=app:1@{PushedReference.DigestOf([1])}&node=node2&tagged-at=1"),
        Is.EqualTo("app:1 on node2|failed"));

    [TestCase("/build?t=app:1", """{"stream":"echo \"errorDetail\": none"}""", "app:1|ok")]
    [TestCase("/build?t=app:1", """{"errorDetail":{"code":1},"error":"exit 1"}""", "app:1|failed")]
    [TestCase("/images/create?fromImage=app&tag=1", """{"errorDetail":{"message":"no space"},"error":"no space"}""", "app:1|failed")]
    [TestCase("/images/load", """{"stream":"Loaded image: app:1\n"}""", "app:1|ok")]
    public async Task A_stream_of_progress_is_recorded_with_its_outcome(string path, string lastLine, string expected)
    {
        await using var engine = await FakeEngine.StartAsync(async http =>
        {
            http.Response.Headers["Api-Version"] = "1.41";
            http.Response.ContentType = "application/json";
            foreach (var part in $"{{\"status\":\"working\"}}\r\n{lastLine}\r\n".Chunk(7))
                await http.Response.WriteAsync(new string(part));
        });
        _host.Node.EngineSocket = engine.Socket;
        await _host.ApplyAsync([.. _host.State.Tasks.Values.Select(Change.Delete), Change.Delete(_host.State.Node(new("node2"))!)]);
        Assert.That(await RecordAsync("POST", path), Is.EqualTo(expected));
    }

    private async Task<string> RecordAsync(string method, string path, string body = "")
    {
        await _host.SendAsync(method, path, body);
        var entry = (await _audit.Log.SearchAsync(new AuditStreamRequest { Limit = 1 }, default)).Single();
        return $"{entry.Target}|{entry.Result}";
    }
}
