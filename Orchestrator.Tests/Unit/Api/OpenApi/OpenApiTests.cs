using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Usage;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

/// <summary>Compares <c>docs/reference/openapi.json</c> with the code and with real responses. <c>REWRITE=1</c> regenerates it.</summary>
public sealed class OpenApiTests
{
    private const string Spec = """{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app:2"}}}""";

    private static readonly JsonSerializerOptions Readable = new()
    {
        WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private static string? _document;

    private ApiHost _host = null!;

    /// <summary>Generating it takes longer than most tests, and all hosts have the same routes.</summary>
    private JsonNode Document => JsonNode.Parse(_document ??= OpenApiDocument.Create(_host.Endpoints).ToJsonString())!;

    private static IEnumerable<string> JsonReads =>
        DocumentedRoutes.Own.Where(row => row is { Method: "GET", Response.IsJson: true }).Select(row => row.Route);

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public void Every_route_has_a_row_and_every_row_has_a_route()
    {
        var own = OpenApiDocument.OwnEndpoints(_host.Endpoints);
        Assert.That(DocumentedRoutes.Own.Select(row => row.Route), Is.EquivalentTo(own.Keys), "update DocumentedRoutes");
        Assert.That(DocumentedRoutes.DockerPaths, Is.SubsetOf(_host.Endpoints.Select(endpoint => endpoint.RoutePattern.RawText)));
        Assert.That(DocumentedRoutes.Own.Select(row => row.Id), Is.Unique);
        foreach (var row in DocumentedRoutes.Own)
            Assert.That(
                own[row.Route].RoutePattern.Parameters.Select(parameter => parameter.Name),
                Is.SubsetOf(row.Parameters.Select(parameter => parameter.Name)), row.Route);
    }

    [Test]
    public void The_published_document_is_current()
    {
        var path = Path.Combine(SourceTree.RootDirectory, "docs/reference/openapi.json");
        var text = OpenApiDocument.Create(_host.Endpoints).ToJsonString(Readable) + "\n";
        if (Environment.GetEnvironmentVariable("REWRITE") == "1")
            File.WriteAllText(path, text);
        else
            Assert.That(File.ReadAllText(path), Is.EqualTo(text), "run this test with REWRITE=1");
    }

    [TestCaseSource(nameof(JsonReads))]
    [Category("Slow")]
    public async Task A_read_responds_as_described(string route)
    {
        await PopulateAsync();
        if (route.EndsWith("/replacement", StringComparison.Ordinal))
            await _host.SendAsync("DELETE", "/nodes/web?force=1");
        var query = route.EndsWith("/deployment", StringComparison.Ordinal) ? "?revision=1" : "";
        if (route.EndsWith("/source", StringComparison.Ordinal))
        {
            await _host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
            var deployed = await _host.PostAsync("/swarmnet/v1/stacks/web/deploy", """
                {"ResolveImages":"never","Namespaces":[{"Source":{"Files":["-"],"Redacted":"services: {}"},
                 "Services":[{"Spec":{"Name":"web_new","Labels":{"com.docker.stack.namespace":"web"},
                  "TaskTemplate":{"ContainerSpec":{"Image":"app"}}}}]}]}
                """);
            Assert.That(deployed.Status, Is.EqualTo(200), deployed.Body);
        }
        if (route.EndsWith("/paths/nodes", StringComparison.Ordinal))
        {
            var nodes = new ScriptedNodes((_, _, stream) => ScriptedNodes.SendAsync(stream, new PathReport { HasAll = true }));
            (_host.Context.Manager, query) = (_host.Context.Manager! with { Streams = nodes }, "?path=/srv");
        }
        await using var registry = route.EndsWith("/images/volumes", StringComparison.Ordinal) ? await RegistryServer.StartAsync() : null;
        if (registry is not null)
        {
            registry.MoreConfig = ""","Volumes":{"/store":{}}""";
            registry.Push("db", "1", "linux/amd64");
            query = $"?name={registry.Host}/db:1";
        }
        var answer = await CheckAsync(route, query);
        Assert.That(answer.Body, registry is null ? Is.Not.Empty : Does.Contain("/store"));
        Assert.That(answer.Body.Trim(), Is.Not.EqualTo("[]").And.Not.EqualTo("{}"), "an empty response fits any type: extend PopulateAsync");
    }

    [TestCase("GET /metrics", "", null)]
    [TestCase("GET /swarmnet/v1/stacks/{id}/logs", "?stdout=true", null)]
    [TestCase("GET /swarmnet/v1/logs", "?stdout=true", null)]
    [TestCase("POST /configs/{id}/rollback", "?to=1", null)]
    [TestCase("POST /secrets/{id}/rollback", "", null)]
    [TestCase("DELETE /hooks/{id}", "", null)]
    [TestCase("POST /swarmnet/v1/backup", "", """{"Passphrase":"a passphrase that is long enough"}""")]
    [TestCase("POST /swarmnet/v1/explain/services", "", """{"Name":"new","TaskTemplate":{"ContainerSpec":{"Image":"app:1"}}}""")]
    [TestCase("POST /swarmnet/v1/log-level", "", """{"Level":"debug"}""")]
    [TestCase("POST /swarmnet/v1/rebalance", "", """{"DryRun":true}""")]
    [TestCase("POST /swarmnet/v1/rotate-key", "", null)]
    [TestCase("POST /swarmnet/v1/services/{id}/changes", "", Spec)]
    [TestCase("POST /swarmnet/v1/transfer-leadership", "", null)]
    [TestCase("POST /swarmnet/v1/volumes/{name}/reset", "", null)]
    public async Task Another_request_responds_as_described(string route, string query, string? body)
    {
        await PopulateAsync();
        await CheckAsync(route, query, body);
    }

    [Test]
    public async Task The_watch_stream_responds_as_described()
    {
        const string path = "/swarmnet/v1/watch";
        await PopulateAsync();
        using var response = await _host.Client.GetAsync(path, HttpCompletionOption.ResponseHeadersRead);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        var line = await reader.ReadLineAsync().WaitAsync(ApiHost.Patience);
        var document = Document;
        var media = document["paths"]![path]!["get"]!["responses"]!["200"]!["content"]![$"{response.Content.Headers.ContentType}"]!;
        Assert.That(Mismatches(document, media[OpenApiDocument.EmbeddedJson]!, JsonNode.Parse(line!["data: ".Length..])), Is.Empty);
    }

    [Test]
    public async Task An_error_matches_the_error_schema_and_no_other()
    {
        var error = (await _host.GetAsync("/hooks/missing")).Json;
        var document = Document;
        var schemas = document["components"]!["schemas"]!;
        Assert.That(Mismatches(document, schemas["Error"]!, error), Is.Empty);
        Assert.That(Mismatches(document, schemas["Hook"]!, error), Is.SupersetOf(new[] { "$.code is not declared", "$.ID is missing" }));
    }

    /// <summary>Every object is named "web", so that one value fits all path parameters.</summary>
    private async Task PopulateAsync()
    {
        _host.Context.WebUi = new("http://localhost/", () => null);
        _host.Context.Manager = _host.Context.Manager! with { Stats = new FixedStats() };
        _host.Node.Facts = new HostDiagnostics { Disk = new DiskDiagnostics { Directory = "/data", Error = "gone" }, Engine = new EngineDiagnostics() };
        var node = ApiHost.SampleNode("node2", "web");
        var pushed = new PushedImage("pushed:1@" + PushedReference.DigestOf([]), 0, 1, new Platform());
        node = node with { CloneAddress = "10.0.0.9", Description = node.Description with { EngineLabels = StringMap.Empty.AddRange([pushed.ToLabel()]) } };
        await _host.ApplyAsync(
            Change.Create(node),
            Change.Create(new DomainCertificate { Host = "web", Source = CertificateSource.Internal }),
            Change.Create(InternalAuthority.Create(ApiHost.Now().CreatedAt)),
            Change.Create(new ServiceNameRecord { Id = "name1", Spec = new() { Name = "web", DnsName = "web", Network = new("net1") } }),
            Change.Create(new PluginRecord { Name = "web", Points = ExtensionPoints.Events, Settings = StringMap.Empty.Add("a", "b") }),
            Change.Create(new ServiceAccount { Id = "account1", Name = "web" }),
            Change.Create(new ClusterNamespace { Name = "web", Queue = new() { Weight = 2 } }),
            Change.Create(new VolumeMove { Id = "web", Volumes = ["web"], Source = node.Id, Phase = VolumeMovePhase.Failed }),
            Change.Create(new Volume { Id = "volume1", Meta = ApiHost.Now(), Name = "web", NodeId = node.Id, EngineName = "web" }));
        var backups = new BackupSettings { Repository = new() { Location = "/backups", PasswordSecret = "web" } };
        foreach (var volume in (string[])["web", ""])
            await _host.ApplyAsync(
                Change.Create(new BackupPolicy { Volume = volume, Settings = backups }),
                Change.Create(new BackupRun { Id = $"run-{volume}", Volume = volume, Settings = backups }));
        await _host.PostAsync("/services/create", """
            {"Name":"web","Labels":{"com.docker.stack.namespace":"web","swarmnet.domain":"web.test"},"Mode":{"Replicated":{"Replicas":2}},
             "TaskTemplate":{"ContainerSpec":{"Image":"app:1"}}}
            """);
        await _host.CreateRoleAsync("web", "read:service");
        await _host.CreateUserAsync("web", "web");
        await _host.ApplyAsync(Change.Create(new IdentityProvider
        {
            Name = "web", Issuer = "https://issuer.invalid", Audience = "web", SignIn = true, UserClaim = "sub", GroupsClaim = "groups",
        }));
        var service = _host.State.ServiceNamed("web")!;
        await _host.ApplyAsync(Change.Create(new StackRevision { Stack = "web", Number = 1, Services = [new() { Spec = service.Spec }], Deployment = new() }));
        _host.Logs.End((await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value)).Id);
        await _host.AddTaskAsync(service, 2, TaskState.Pending);
        foreach (var kind in new[] { "secrets", "configs" })
        {
            await _host.PostAsync($"/{kind}/create", """{"Name":"web","Data":"b25l"}""");
            await CheckAsync($"POST /{kind}/{{id}}/versions", body: """{"Data":"dHdv"}""");
        }
        await CheckAsync("POST /swarmnet/v1/page/tokens", body: """{"LooksOnly":true}""");
        await CheckAsync("POST /service-hooks/create", "?service=web");
        await CheckAsync("POST /hooks/create", body: """{"Name":"web","Url":"https://receiver.invalid/in","Events":["*"]}""");
        var hook = _host.State.EventWebhooks.Values.Single();
        await _host.ApplyAsync(Change.Update(hook with
        {
            Progress = hook.Progress with { Blocking = new WebhookDelivery { Event = "task.failed", Outcome = WebhookOutcome.Waiting, Attempts = 1 } },
        }));
    }

    private async Task<Answer> CheckAsync(string route, string query = "", string? body = null)
    {
        var row = DocumentedRoutes.Own.Single(candidate => candidate.Route == route);
        var path = Regex.Replace(row.Path, "{.*?}", row.Path.Contains("/tasks/", StringComparison.Ordinal) ? "web.1" : "web");
        var answer = await _host.SendAsync(row.Method, path + query, body);
        Assert.That(row.Successes, Does.Contain(answer.Status), $"{route}: {answer.Body}");
        Assert.That(answer.ContentType, Is.EqualTo(row.Response?.ContentType), route);
        var document = Document;
        var operation = document["paths"]![row.Path]![row.Method.ToLowerInvariant()]!;
        if (body is not null)
            Assert.That(Mismatches(document, SchemaOf(operation["requestBody"]!), JsonNode.Parse(body)), Is.Empty, route);
        if (row.Response is { IsJson: true })
            Assert.That(Mismatches(document, SchemaOf(operation["responses"]![$"{answer.Status}"]!), answer.Json), Is.Empty, route);
        return answer;
    }

    private static JsonNode SchemaOf(JsonNode body) => body["content"]!["application/json"]!["schema"]!;

    /// <summary>Stricter than JSON Schema: an undeclared property is a mismatch, because it reveals a wrong DTO in a row.</summary>
    private static List<string> Mismatches(JsonNode document, JsonNode schema, JsonNode? value, string path = "$")
    {
        if ((string?)schema["$ref"] is { } reference)
            return Mismatches(document, document["components"]!["schemas"]![reference[ComponentSchemas.Prefix.Length..]]!, value, path);
        if (schema["anyOf"] is JsonArray choices)
            return choices.Select(choice => Mismatches(document, choice!, value, path)).MinBy(found => found.Count)!;
        if (schema["type"] is not { } type)
            return [];
        if (!(type is JsonArray types ? types.Any(one => HasType(value, (string)one!)) : HasType(value, (string)type!)))
            return [$"{path} is not of type {type.ToJsonString()}"];
        List<string> mismatches = [];
        if (value is JsonArray items && schema["items"] is { } item)
            mismatches.AddRange(items.SelectMany(one => Mismatches(document, item, one, $"{path}[]")));
        if (value is not JsonObject properties)
            return mismatches;
        foreach (var (name, property) in properties)
            if ((schema["properties"]?[name] ?? schema["additionalProperties"]) is { } declared)
                mismatches.AddRange(Mismatches(document, declared, property, $"{path}.{name}"));
            else
                mismatches.Add($"{path}.{name} is not declared");
        if (schema["required"] is JsonArray required)
            mismatches.AddRange(required.Where(name => !properties.ContainsKey((string)name!)).Select(name => $"{path}.{name} is missing"));
        return mismatches;
    }

    private static bool HasType(JsonNode? value, string type) => value?.GetValueKind() switch
    {
        JsonValueKind.Object => type == "object",
        JsonValueKind.Array => type == "array",
        JsonValueKind.String => type == "string",
        JsonValueKind.Number => type == "number" || (type == "integer" && decimal.IsInteger((decimal)value!)),
        JsonValueKind.True or JsonValueKind.False => type == "boolean",
        _ => type == "null",
    };

    private sealed class FixedStats : ITaskStats
    {
        public Task<IReadOnlyDictionary<TaskId, TaskStats>> ReadAsync(IReadOnlyList<ServiceTask> tasks, CancellationToken ct) =>
            Task.FromResult<IReadOnlyDictionary<TaskId, TaskStats>>(
                tasks.ToDictionary(task => task.Id, task => new TaskStats { TaskId = task.Id }));
    }
}
