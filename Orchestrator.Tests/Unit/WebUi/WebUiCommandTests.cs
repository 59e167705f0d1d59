using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.WebUi;

public sealed class WebUiCommandTests
{
    private const string Path = "/swarmnet/v1/page/tokens";

    [TestCase("720h", "\"Seconds\":2592000")]
    [TestCase("90s", "\"Seconds\":90")]
    public async Task The_page_opens_for_as_long_as_is_asked_for(string life, string sent)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On(
            $"POST {Path}", """{"ID":"a","Address":"http://127.0.0.1:2378/#token=a.b"}""", 201);
        var outcome = await CliRun.RunAsync(daemon, "ui", "--for", life);
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, "http://127.0.0.1:2378/#token=a.b\n")), outcome.Error);
        Assert.That(daemon.Seen.Single().Body, Does.Contain(sent));
    }

    [TestCase("0s")]
    [TestCase("10ms")]
    public async Task A_time_in_which_nobody_could_open_it_is_refused(string life)
    {
        var outcome = await CliRun.RunAsync("ui", "--for", life);
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((2, $"""
            Error: invalid --for: the lifetime must be at least 1s
              in --for {life}
              See: swarmnet ui --help

            """)));
    }

    [Test]
    public async Task A_lifetime_without_a_new_token_gets_a_warning()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On($"GET {Path}", "[]");
        var outcome = await CliRun.RunAsync(daemon, "ui", "--ls", "--for", "1h");
        Assert.That((outcome.ExitCode, outcome.Error),
            Is.EqualTo((0, "Warning: --for and --read-only have no effect with --ls or --revoke\n")));
    }

    [Test]
    public async Task Tokens_are_listed_for_scripts_too()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On($"GET {Path}", """[{"ID":"a","LooksOnly":true},{"ID":"b"}]""");
        Assert.That((await CliRun.RunAsync(daemon, "ui", "--ls", "--format", "{{.ID}} {{.May}}")).Out, Is.EqualTo("a look\nb change\n"));
    }
}
