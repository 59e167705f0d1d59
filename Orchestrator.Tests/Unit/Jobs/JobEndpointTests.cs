using System.Globalization;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Jobs;

/// <summary>The meaning of schedules, and what clients see of an update that waits for a job.</summary>
public sealed class JobEndpointTests
{
    private static readonly DateTimeOffset Friday = new(2026, 12, 25, 12, 0, 0, TimeSpan.Zero);

    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("0 3 1 * MON", "12-28 01-01")]
    [TestCase("30 0 3 L * 7", "12-27 12-31")]
    [TestCase("0 3 30 2 MON", "02-01 02-08")]
    [TestCase("0 3 28 * MON", "12-28 01-04")]
    [TestCase("0 3 */2 * MON", "01-11 01-25")]
    [TestCase("0 3 1 * ?", "01-01 02-01")]
    [TestCase("@weekly", "12-27 01-03")]
    public async Task Day_of_month_and_weekday_combine_as_in_crontab(string schedule, string days)
    {
        await CreateAsync("job", "--mode", "replicated-job", "--schedule", schedule);
        Assert.That(NextDays(), Is.EqualTo(days));
    }

    [Test]
    public async Task A_stored_schedule_keeps_its_meaning_until_it_is_changed()
    {
        await _host.ApplyAsync([.. Revisions.First(_host.State, new Service
        {
            Id = new ServiceId("stored"),
            Meta = ApiHost.Now(),
            Spec = new ServiceSpec
            {
                Name = "job",
                Labels = StringMap.Empty.Add(ServiceOptions.Schedule.Label, "0 3 1 * MON"),
                Mode = new ServiceMode { Kind = ModeKind.ReplicatedJob },
                Template = new TaskTemplate { Container = new ContainerSpec { Image = "app" } },
            },
        })]);
        await SucceedAsync("update", "-d", "--env-add", "A=1", "job");

        await SucceedAsync("update", "-d", "--env-add", "A=2", "job");
        Assert.That(NextDays(), Is.EqualTo("02-01 03-01"));
        await SucceedAsync("update", "-d", "--schedule", "0 4 1 * MON", "job");
        await SucceedAsync("update", "-d", "--env-add", "A=3", "job");
        Assert.That(NextDays(), Is.EqualTo("12-28 01-01"));
        await SucceedAsync("rollback", "-d", "--to", "1", "job");
        Assert.That(NextDays(), Is.EqualTo("02-01 03-01"));
    }

    [Test]
    public async Task An_update_names_the_job_that_it_waits_for_and_fails_with_it()
    {
        await CreateAsync("job", "--mode", "replicated-job");
        await CreateAsync("web", "--depends-on", "job:completed", "--update-canary", "1");
        await SucceedAsync("update", "-d", "--env-add", "A=1", "web");
        var status = (await _host.GetAsync("/services/web")).Json["UpdateStatus"]!;
        Assert.That($"{status["State"]}: {status["Message"]}", Is.EqualTo("updating: update waits for job to complete"));

        var job = _host.State.ServiceNamed("job")!;
        var failed = job.Job!.Newest! with { EndedAt = Friday, Outcome = JobOutcome.Failed };
        await _host.ApplyAsync(Change.Update(job with { Job = job.Job with { Runs = [failed] } }));
        var outcome = await RunAsync("update", "--env-add", "A=2", "web");
        Assert.That(outcome.ExitCode, Is.EqualTo(6));
        Assert.That(outcome.Error, Does.Contain("due to failure of job"));
    }

    private string NextDays()
    {
        Assert.That(JobSchedule.TryParse(_host.State.ServiceNamed("job")!.Spec, out var schedule, out _));
        var first = schedule!.NextAfter(Friday)!.Value;
        return string.Create(CultureInfo.InvariantCulture, $"{first:MM-dd} {schedule.NextAfter(first):MM-dd}");
    }

    private Task CreateAsync(string name, params string[] flags) =>
        SucceedAsync(["create", "-d", "--no-resolve-image", "--name", name, .. flags, "app"]);

    private async Task SucceedAsync(params string[] arguments)
    {
        var outcome = await RunAsync(arguments);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    private Task<CliOutcome> RunAsync(params string[] arguments) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), "service", .. arguments]);
}
