using System.Text;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Webhooks;

public sealed class HookCommandTests
{
    [Test]
    public async Task Webhook_create_sends_its_flags_and_prints_only_the_secret()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /hooks/create", """{"ID":"h1","Secret":"whsec_abc"}""", 201);
        var outcome = await CliRun.RunAsync(
            daemon, "hook", "create", "--url", "https://receiver.invalid/in", "--event", "task.failed", "--event", "service.*",
            "--filter", "service=web", "alarm");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, "whsec_abc\n")), outcome.Error);
        Assert.That(daemon.Seen.Single().Body, Is.EqualTo(
            """{"Name":"alarm","Url":"https://receiver.invalid/in","Events":["task.failed","service.*"],"Filters":["service=web"],"AllowLocal":false}"""));
    }

    [Test]
    public async Task A_custom_signing_secret_is_read_from_a_file()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /hooks/create", """{"ID":"h1"}""", 201);
        var outcome = await CliRun.RunAsync(
            context => context with { ReadFile = _ => Encoding.UTF8.GetBytes("whsec_abc\n") },
            ["-H", daemon.Address, "hook", "create", "--url", "https://receiver.invalid", "--event", "*", "--secret-file", "key", "alarm"]);
        Assert.That(outcome.Out, Is.EqualTo("h1\n"), outcome.Error);
        Assert.That(daemon.Seen.Single().Body, Does.Contain("\"Secret\":\"whsec_abc\""));
    }

    [Test]
    public async Task NATS_credentials_come_from_files_in_any_common_encoding()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /hooks/create", """{"ID":"h1"}""", 201);
        var outcome = await CliRun.RunAsync(
            context => context with { ReadFile = _ => [0xFF, 0xFE, .. Encoding.Unicode.GetBytes("pass\r\n")] },
            ["-H", daemon.Address, "webhook", "create", "--url", "nats://queue.test", "--event", "*", "--nats-user", "ann", "--nats-password-file", "file", "queue"]);
        Assert.That(outcome.Out, Is.EqualTo("h1\n"), outcome.Error);
        Assert.That(daemon.Seen.Last().Body, Does.Contain("""
            "Nats":{"User":"ann","Password":"pass"}
            """));
    }

    [Test]
    public async Task A_test_prints_the_body_of_a_rejection_as_inert_text()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /hooks/chat", """{"ID":"h1"}""")
            .On("POST /hooks/h1/test", """{"Status":404,"Body":"\u001b[31mno_service","Error":"the receiver rejected the request"}""");
        var outcome = await CliRun.RunAsync(daemon, "webhook", "test", "chat");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((1, "HTTP 404\nno_service\n")), outcome.Error);
    }

    [Test]
    public async Task Deliveries_are_shown_in_a_table()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /hooks/alarm/deliveries", """
            [{"Place":"41-0","Event":"task.failed","Subject":"bad.1","State":"given up","Tries":150,"LastTry":"2000-01-01T00:00:00Z","Status":500,"Error":"it refuses"},
             {"Place":"40-0","Event":"service.create","Subject":"bad","State":"delivered","Tries":1,"LastTry":"2000-01-01T00:00:00Z","Status":204}]
            """);
        var outcome = await CliRun.RunAsync(daemon, "hook", "deliveries", "alarm");
        var lines = outcome.Out.Split('\n');
        Assert.That(lines[0], Does.Match("^PLACE +EVENT +OBJECT +STATE +TRIES +LAST TRY +ANSWER$"));
        Assert.That(lines[1], Does.Match("^41-0 +task.failed +bad.1 +given up +150 .* ago +500: it refuses$"));
        Assert.That(lines[2], Does.Match("^40-0 +service.create +bad +delivered +1 .* ago +204$"));
    }

    [TestCase("hook redeliver alarm 41-0", "?place=41-0")]
    [TestCase("hook redeliver --from 41-0 alarm", "?from=41-0")]
    public async Task Redeliver_selects_events_by_cursor(string line, string query)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /hooks/alarm/redeliver", "");
        Assert.That((await CliRun.RunAsync(daemon, line.Split(' '))).ExitCode, Is.Zero);
        Assert.That(daemon.Seen.Single().Query, Is.EqualTo(query));
    }

    [TestCase("hook create alarm", "--url is required")]
    [TestCase("hook redeliver alarm", "specify either CURSOR or --from")]
    [TestCase("hook redeliver --from 41-0 alarm 41-0", "specify either CURSOR or --from")]
    [TestCase("service hook", "specify exactly one service")]
    [TestCase("service hook --rm", "--rm requires a webhook id")]
    [TestCase("service hook --ls --rm web", "cannot be used together")]
    public async Task An_incomplete_webhook_command_is_rejected_before_anything_is_sent(string line, string why)
    {
        var outcome = await CliRun.RunAsync(["-H", "unix:///nonexistent.sock", .. line.Split(' ')]);
        Assert.That((outcome.ExitCode, outcome.Error.Contains(why, StringComparison.Ordinal)), Is.EqualTo((2, true)), outcome.Error);
    }

    [TestCase("""{"ID":"h1","ServiceName":"web","Path":"/hooks/abc","Address":"http://10.0.0.1:9324"}""",
        "http://10.0.0.1:9324/hooks/abc\n", "shown only once")]
    [TestCase("""{"ID":"h1","ServiceName":"web","Path":"/hooks/abc"}""", "/hooks/abc\n", "--hook-addr")]
    public async Task Only_the_URL_of_a_deploy_webhook_goes_to_stdout(string answer, string printed, string message)
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /services/web", """{"ID":"s1","Spec":{"Name":"web"}}""").On("POST /service-hooks/create", answer, 201);
        var outcome = await CliRun.RunAsync(daemon, "service", "hook", "web");
        Assert.That(outcome.Out, Is.EqualTo(printed));
        Assert.That(outcome.Error, Does.Contain(message));
        Assert.That(daemon.Seen.Last().Query, Is.EqualTo("?service=s1"));
    }

    [Test]
    public async Task Hooks_of_services_are_listed_and_removed_by_their_ids()
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /service-hooks", """[{"ID":"h1","ServiceName":"web","CreatedAt":"2000-01-01T00:00:00Z"}]""")
            .On("DELETE /service-hooks/h1", "", 204);
        Assert.That((await CliRun.RunAsync(daemon, "service", "hook", "--ls")).Out.Split('\n')[1], Does.Match("^h1 +web .* ago$"));
        Assert.That((await CliRun.RunAsync(daemon, "service", "hook", "--rm", "h1")).Out, Is.EqualTo("h1\n"));
    }
}
