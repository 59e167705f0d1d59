using System.Text.Json.Nodes;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Secrets;

/// <summary>The <c>--secret</c> and <c>--config</c> flags of service create, and their update counterparts.</summary>
[TestFixture]
public sealed class FileFlagTests
{
    private const string Secrets = """[{"ID":"s1","Spec":{"Name":"db"}},{"ID":"s2","Spec":{"Name":"key"}}]""";

    private const string Before = """
        {"ID":"svc1","Version":{"Index":41},"Spec":{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"img:1",
        "Secrets":[{"File":{"Name":"db","UID":"0","GID":"0","Mode":292},"SecretID":"s0","SecretName":"db","Follow":false},
                   {"File":{"Name":"key","UID":"0","GID":"0","Mode":292},"SecretID":"s2","SecretName":"key"}]}}}}
        """;

    [TestCase("--secret db", "s1 db: db 0:0 0444 follows")]
    [TestCase("--secret db --secret source=key,target=/etc/key,uid=5,gid=6,mode=0400,follow=false",
        "s1 db: db 0:0 0444 follows, s2 key: /etc/key 5:6 0400 stays")]
    [TestCase("--secret src=db,mode=440", "s1 db: db 0:0 0440 follows")]
    [TestCase("--config web.conf", "c1 web.conf: web.conf 0:0 0444 follows")]
    public async Task A_service_references_secrets_and_configs_by_name(string flags, string expected)
    {
        await using var daemon = await DaemonAsync();
        daemon.On("POST /services/create", """{"ID":"svc1"}""", 201);
        var outcome = await CliRun.RunAsync(daemon, ["service", "create", "-d", .. flags.Split(' '), "img:1"]);
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "")));
        Assert.That(FilesOf(daemon.Seen.Last()), Is.EqualTo(expected));
    }

    [TestCase("--secret-rm db", "s2 key: key 0:0 0444 follows")]
    [TestCase("--secret-add db", "s1 db: db 0:0 0444 follows, s2 key: key 0:0 0444 follows")]
    [TestCase("--secret-rm db --secret-add source=key,target=db", "s2 key: key 0:0 0444 follows, s2 key: db 0:0 0444 follows")]
    [TestCase("--config-add source=web.conf,target=/etc/web.conf",
        "s0 db: db 0:0 0444 stays, s2 key: key 0:0 0444 follows, c1 web.conf: /etc/web.conf 0:0 0444 follows")]
    [TestCase("--env-add A=1", "s0 db: db 0:0 0444 stays, s2 key: key 0:0 0444 follows")]
    public async Task An_update_changes_what_it_names_and_keeps_the_rest(string flags, string expected)
    {
        await using var daemon = await DaemonAsync();
        daemon.On("GET /services/web", Before).On("POST /services/svc1/update", "{}");
        var outcome = await CliRun.RunAsync(daemon, ["service", "update", "-d", .. flags.Split(' '), "web"]);
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "")));
        Assert.That(FilesOf(daemon.Seen.Last()), Is.EqualTo(expected));
    }

    [Test]
    public async Task All_missing_secrets_and_configs_are_reported_in_one_error()
    {
        await using var daemon = await DaemonAsync();
        var outcome = await CliRun.RunAsync(
            daemon, "service", "create", "--secret", "db", "--secret", "a", "--secret", "b", "--config", "c", "img:1");
        Assert.That(outcome.ExitCode, Is.EqualTo(3));
        Assert.That(outcome.Error, Does.StartWith("Error: not found: secret a, secret b, config c\n").And.Contain("swarmnet secret ls"));
        Assert.That(daemon.Seen.Select(request => request.Method), Is.All.EqualTo("GET"), "nothing is created");
    }

    [TestCase("target=x", "source is missing")]
    [TestCase("source=db,mode=9", "mode=9 is not an octal file mode")]
    [TestCase("source=db,colour=red", "unknown key \"colour\": valid keys are source, target, uid, gid, mode, follow")]
    [TestCase("source=db,follow=maybe", "follow=maybe: use true or false")]
    public async Task An_invalid_secret_flag_is_rejected_before_anything_is_sent(string text, string problem)
    {
        await using var daemon = await DaemonAsync();
        var outcome = await CliRun.RunAsync(daemon, "service", "create", "--secret", text, "img:1");
        Assert.That(outcome.ExitCode, Is.EqualTo(2));
        Assert.That(outcome.Error, Does.StartWith($"Error: invalid --secret: {problem}"));
        Assert.That(daemon.Seen, Is.Empty);
    }

    [Test]
    public async Task Pretty_inspect_shows_secrets_with_their_target_paths()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services/web", Before);
        var outcome = await CliRun.RunAsync(daemon, "service", "inspect", "--pretty", "web");
        Assert.That(outcome.Out, Does.Match(@"Secret: +db -> /run/secrets/db \(pinned to its version\)\n Secret: +key -> /run/secrets/key\n"));
    }

    private static async Task<FakeDaemon> DaemonAsync() => (await FakeDaemon.StartAsync())
        .On("GET /secrets", Secrets).On("GET /configs", """[{"ID":"c1","Spec":{"Name":"web.conf"}}]""");

    private static string FilesOf(SeenRequest request)
    {
        var container = JsonNode.Parse(request.Body)!["TaskTemplate"]!["ContainerSpec"]!;
        return string.Join(", ", new[] { "Secret", "Config" }.SelectMany(kind => container[$"{kind}s"]?.AsArray().Select(file =>
            $"{file![$"{kind}ID"]} {file[$"{kind}Name"]}: {file["File"]!["Name"]} {file["File"]!["UID"]}:{file["File"]!["GID"]} "
            + $"0{Convert.ToString((int)file["File"]!["Mode"]!, 8)} {((bool?)file["Follow"] == false ? "stays" : "follows")}") ?? []));
    }
}
