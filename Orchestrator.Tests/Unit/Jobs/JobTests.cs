using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Jobs;

/// <summary>The CLI's job commands, including their output and exit codes.</summary>
public sealed class JobTests
{
    [TestCase("complete", false, 0, "0")]
    [TestCase("failed", false, 1, "7")]
    [TestCase("failed", true, 7, "7")]
    public async Task Wait_prints_the_jobs_exit_code(string outcome, bool passesOn, int exitCode, string printed)
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /services/job", Job($$"""{"Number":2,"StartedAt":"2030-01-01T00:00:00Z","EndedAt":"2030-01-01T00:01:00Z","Outcome":"{{outcome}}","Message":"1 of 1 tasks failed for good"}"""))
            .On("GET /tasks", """
                [{"ID":"t1","ServiceID":"s1","JobIteration":{"Index":1},"UpdatedAt":"2030-01-01T00:09:00Z","Status":{"State":"failed","ContainerStatus":{"ExitCode":3}}},
                 {"ID":"t2","ServiceID":"s1","JobIteration":{"Index":2},"UpdatedAt":"2030-01-01T00:01:00Z","Status":{"State":"failed","ContainerStatus":{"ExitCode":7}}}]
                """);
        var run = passesOn ? await CliRun.RunAsync(daemon, "service", "wait", "--exit-code", "job") : await CliRun.RunAsync(daemon, "service", "wait", "job");
        Assert.That((run.ExitCode, run.Out), Is.EqualTo((exitCode, printed + "\n")));
        Assert.That(run.Error, outcome == "complete" ? Is.Empty : Is.EqualTo("Run 2 of job failed: 1 of 1 tasks failed for good\n"));
    }

    [TestCase("wait")]
    [TestCase("run")]
    public async Task Wait_and_run_reject_a_service_that_is_not_a_job(string verb)
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /services/web", """{"ID":"s1","Version":{"Index":1},"Spec":{"Name":"web","Mode":{"Replicated":{"Replicas":1}}}}""");
        var run = await CliRun.RunAsync(daemon, "service", verb, "web");
        Assert.That(run.ExitCode, Is.EqualTo(1));
        Assert.That(run.Error, Does.Contain("service web is not a job"));
    }

    [TestCase("--schedule", "* * * * *", """ "swarmnet.schedule":"* * * * *" """)]
    [TestCase("--concurrency", "forbid", """ "swarmnet.schedule.concurrency":"forbid" """)]
    [TestCase("--missed", "skip", """ "swarmnet.schedule.missed":"skip" """)]
    [TestCase("--backoff-limit", "3", """ "swarmnet.backoff-limit":"3" """)]
    [TestCase("--ttl-after-finished", "1h30m", """ "swarmnet.ttl-after-finished":"1h30m0s" """)]
    [TestCase("--update-deadline", "90s", """ "swarmnet.update-deadline":"1m30s" """)]
    [TestCase("--ready-http", ":80/ok", """ "swarmnet.ready.http":":80/ok" """)]
    [TestCase("--live-start-period", "1m", """ "swarmnet.live.start-period":"1m0s" """)]
    [TestCase("--live-retries", "5", """ "swarmnet.live.retries":"5" """)]
    [TestCase("--update-canary", "2", """ "swarmnet.update-canary":"2" """)]
    public async Task Options_without_a_Docker_field_are_sent_as_labels(string flag, string value, string label)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /services/create", """{"ID":"s1"}""", 201);
        var run = await CliRun.RunAsync(daemon, "service", "create", "-d", "--no-resolve-image", "--mode", "replicated-job", flag, value, "app:1");
        Assert.That(run.ExitCode, Is.Zero, run.Error);
        Assert.That(daemon.Seen.Last(request => request.Method == "POST").Body, Does.Contain(label.Trim()));
    }

    private static string Job(string run) =>
        """{"ID":"job","Version":{"Index":1},"Spec":{"Name":"job","Mode":{"ReplicatedJob":{}}},"JobStatus":{"JobIteration":{"Index":2},"Runs":[RUN]}}"""
            .Replace("RUN", run, StringComparison.Ordinal);
}
