using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Secrets;

[TestFixture]
public sealed class SecretCommandTests
{
    private const string Files = """
        [{"ID":"qdpj2fo8oonv67lf2mjr5ajss","Version":{"Index":30},"CreatedAt":"2026-11-20T17:49:41Z","UpdatedAt":"2026-11-20T17:49:41Z",
          "Spec":{"Name":"web10","Labels":{"env":"dev"}}},
         {"ID":"xg5uwh5t9hkw6v1vsub37nr8b","Version":{"Index":31},"Spec":{"Name":"web9","Labels":{}}}]
        """;

    [TestCase("secret", "/etc/pw", "of a file")]
    [TestCase("config", "-", "of the input")]
    public async Task Create_reads_the_data_from_a_file_or_stdin(string kind, string source, string data)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On($"POST /{kind}s/create", """{"ID":"s1"}""", 201);
        var outcome = await CliRun.RunAsync(
            environment => environment with
            {
                ReadFile = path => Encoding.UTF8.GetBytes(path == "/etc/pw" ? "of a file" : ""),
                OpenInput = () => new MemoryStream("of the input"u8.ToArray()),
            },
            ["-H", daemon.Address, kind, "create", "--label", "env=dev", "-l", "x", "--template-driver", "golang", "db", source]);
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, "s1\n", "")));
        var body = JsonNode.Parse(daemon.Seen.Single().Body)!;
        Assert.That(((string)body["Name"]!, (string)body["Templating"]!["Name"]!), Is.EqualTo(("db", "golang")));
        Assert.That(body["Labels"]!.ToJsonString(), Is.EqualTo("""{"env":"dev","x":""}"""));
        Assert.That(Encoding.UTF8.GetString(Convert.FromBase64String((string)body["Data"]!)), Is.EqualTo(data));
    }

    [Test]
    public async Task A_file_that_cannot_be_read_is_a_wrong_argument()
    {
        var outcome = await CliRun.RunAsync("secret", "create", "db", "/nowhere");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((2, "")));
        Assert.That(outcome.Error, Does.Contain("cannot read the file: no such file: /nowhere"));
    }

    [TestCase("secret", 512_000)]
    [TestCase("config", 1_024_000)]
    public async Task A_file_that_is_too_large_is_not_sent(string kind, int bytes)
    {
        foreach (var command in new[] { "create", "update" })
        {
            var outcome = await CliRun.RunAsync(
                context => context with { ReadFile = _ => new byte[bytes] }, [kind, command, "db", "big"]);
            Assert.That(outcome, Is.EqualTo(new CliOutcome(1, "",
                $"Error: {kind} data must be larger than 0 and less than {bytes} bytes\n  in big: {bytes} bytes\n")));
        }
    }

    [Test]
    public async Task Secrets_and_configs_are_listed_in_the_docker_format()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /secrets", Files).On("GET /configs", "[]");
        Assert.That((await CliRun.RunAsync(daemon, "config", "ls")).Out, Is.EqualTo("ID        NAME      CREATED   UPDATED\n"));
        Assert.That((await CliRun.RunAsync(daemon, "secret", "ls")).Out, Does.StartWith("ID ").And.Match(
            @"NAME +DRIVER +CREATED +UPDATED\nxg5uwh5t9hkw6v1vsub37nr8b +web9\nqdpj2fo8oonv67lf2mjr5ajss +web10 .* ago +.* ago\n$"));
        var outcome = await CliRun.RunAsync(daemon, "secret", "ls", "-f", "name=w", "--format", "{{.Name}} {{.Labels}}");
        Assert.That(outcome.Out, Is.EqualTo("web9 \nweb10 env=dev\n"));
        Assert.That(Uri.UnescapeDataString(daemon.Seen.Last().Query), Is.EqualTo("""?filters={"name":{"w":true}}"""));
        Assert.That((await CliRun.RunAsync(daemon, "secret", "ls", "-q")).Out,
            Is.EqualTo("xg5uwh5t9hkw6v1vsub37nr8b\nqdpj2fo8oonv67lf2mjr5ajss\n"));
    }

    [Test]
    public async Task A_config_is_shown_with_its_data()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On(
            "GET /configs/web", """{"ID":"c1","Spec":{"Name":"web","Labels":{"a":"b"},"Data":"aGVsbG8="}}""");
        Assert.That((await CliRun.RunAsync(daemon, "config", "inspect", "--pretty", "web")).Out,
            Does.Match(@"^ID: +c1\nName: +web\nLabels:\n - a=b\nData:\nhello\n$"));
        Assert.That((await CliRun.RunAsync(daemon, "config", "inspect", "--format", "{{.Spec.Data}}", "web")).Out,
            Is.EqualTo("aGVsbG8=\n"));
    }

    [Test]
    public async Task Removing_a_secret_in_use_is_a_conflict_and_an_unknown_name_gets_a_suggestion()
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("DELETE /secrets/a", """{"message":"secret 'a' is in use by the following service: web","code":"in_use"}""", 400)
            .On("DELETE /secrets/b", "", 204)
            .On("GET /secrets", Files);
        var outcome = await CliRun.RunAsync(daemon, "secret", "rm", "a", "b");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((4, "b\n")));
        outcome = await CliRun.RunAsync(daemon, "secret", "rm", "web");
        Assert.That(outcome.ExitCode, Is.EqualTo(3));
        Assert.That(outcome.Error, Does.Contain("there is no secret \"web\"").And.Contain("Did you mean"));
    }
}
