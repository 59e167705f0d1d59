using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Secrets;

/// <summary><c>update</c>, <c>history</c> and <c>rollback</c> of secrets and configs.</summary>
[TestFixture]
public sealed class FileVersionCommandTests
{
    private const string First = """{"ID":"s1","Number":1,"CreatedAt":"2026-11-20T17:49:41Z","Running":1,"Services":[{"Name":"batch","Follow":false}]}""";

    private const string Before = $$"""[{"ID":"s2","Number":2,"Current":true,"Services":[{"Name":"api"},{"Name":"web"}]},{{First}}]""";

    private const string After = $$"""
        [{"ID":"s3","Number":3,"CreatedAt":"2026-11-20T17:49:41Z","Current":true,"Services":[{"Name":"api"},{"Name":"web"}]},{{First}}]
        """;

    [TestCase("secret update db -", "POST /secrets/db/versions", "")]
    [TestCase("secret rollback db", "POST /secrets/db/rollback", "")]
    [TestCase("config rollback --to 1 db", "POST /configs/db/rollback", "?to=1")]
    public async Task A_new_version_is_printed_with_the_services_that_get_it(string command, string route, string query)
    {
        var versions = $"GET {route[5..route.LastIndexOf('/')]}/versions";
        await using var daemon = (await FakeDaemon.StartAsync()).On(versions, Before).On(versions, After).On(route, """{"ID":"s3"}""", 201);
        var outcome = await RunAsync(daemon, command);
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, "db: version 3, rolling out to api, web\n", "")));
        var request = daemon.Seen.Single(seen => seen.Method == "POST");
        Assert.That(request.Query, Is.EqualTo(query));
        if (command.Contains("update", StringComparison.Ordinal))
            Assert.That(request.Body, Is.EqualTo($$"""{"Labels":null,"Data":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes("new"))}}"}"""));
    }

    [Test]
    public async Task Labels_and_templates_change_when_they_are_named()
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /configs/db/versions", Before).On("POST /configs/db/versions", """{"ID":"s2"}""");
        var outcome = await RunAsync(daemon, "config update -l a=b --template-driver golang db -");
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, "db: version 2 already has this data\n", "")));
        var body = JsonNode.Parse(daemon.Seen.Last().Body)!;
        Assert.That((body["Labels"]!.ToJsonString(), (string)body["Templating"]!["Name"]!), Is.EqualTo(("""{"a":"b"}""", "golang")));
    }

    [TestCase("secret update --dry-run db -")]
    [TestCase("secret rollback --dry-run db")]
    public async Task A_dry_run_lists_the_services_that_would_be_updated(string command)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /secrets/db/versions", Before);
        Assert.That((await RunAsync(daemon, command)).Out, Is.EqualTo(
            "Nothing was changed. The update would create version 3. Services that would be updated: api, web\n"));
        Assert.That(daemon.Seen, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task The_history_lists_the_services_of_each_version()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /secrets/db/versions", After);
        Assert.That((await RunAsync(daemon, "secret history db")).Out, Does.Match(
            @"^VERSION +MADE +RUNNING +SERVICES\n3 \* +.* ago +0 +api, web\n1 +.* ago +1 +batch \(stays\)\n$"));
        var json = JsonNode.Parse((await RunAsync(daemon, "secret history --format json db")).Out)!;
        Assert.That((int)json[1]!["Running"]!, Is.EqualTo(1));
    }

    [Test]
    public async Task Updating_an_unknown_secret_suggests_the_closest_name()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /secrets", """[{"ID":"s1","Spec":{"Name":"db"}}]""")
            .On("GET /secrets/dv/versions", """{"message":"secret dv not found"}""", 404);
        var outcome = await RunAsync(daemon, "secret update dv -");
        Assert.That(outcome.ExitCode, Is.EqualTo(3));
        Assert.That(outcome.Error, Does.Contain("there is no secret \"dv\"").And.Contain("Did you mean"));
    }

    private static Task<CliOutcome> RunAsync(FakeDaemon daemon, string command) => CliRun.RunAsync(
        context => context with { OpenInput = () => new MemoryStream("new"u8.ToArray()) }, ["-H", daemon.Address, .. command.Split(' ')]);
}
