using NUnit.Framework.Interfaces;
using Orchestrator.Tests.Integration.Operations;

namespace Orchestrator.Tests.Integration.Samples;

/// <summary>The tests share one cluster, and each leaves it healthy. No acknowledged row may be missing.</summary>
[Category("Lab"), Category("Long"), Category("Quiet")]
[NonParallelizable]
internal sealed class PostgresHaTests
{
    private const string BudgetReason = "pg_db has --max-unavailable 1";

    private FailoverLab _lab = null!;
    private bool _hasFailed;

    private Site Site => _lab.Site;

    private PostgresHa Database => _lab.Database;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        if (Programs.Find("restic") is null)
            Assert.Ignore("needs restic");
        _lab = await FailoverLab.CreateAsync("postgres-ha");
        await _lab.StartAsync();
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [SetUp]
    public void RequireHealthyCluster() =>
        Assert.That(_hasFailed, Is.False, $"an earlier test has failed; logs: {Site.Transcript.Folder}");

    [TearDown]
    public void RecordOutcome()
    {
        var test = TestContext.CurrentContext;
        _hasFailed |= test.Result.Outcome.Status == TestStatus.Failed;
        Site.Transcript.Add($"--- {test.Test.Name}: {test.Result.Outcome} {test.Result.Message}");
    }

    [Test]
    public async Task Writes_resume_without_the_host_of_the_primary_and_the_leading_manager()
    {
        var leader = await Site.LeaderAsync();
        await Database.MakePrimaryAsync(member => member.Host == leader);
        await LosePrimaryAsync();
    }

    [Test]
    public async Task Writes_resume_without_the_synchronous_standby()
    {
        await _lab.DisconnectAsync((await Database.SynchronousStandbyAsync()).Host);
        await _lab.ReconnectAsync();
    }

    [Test]
    public async Task An_update_causes_one_failover([Values(1, 2, 3)] int primarySlot)
    {
        await Database.MakePrimaryAsync(member => member.Slot == primarySlot);
        Assert.That((await _lab.UpdateAsync()).Failovers, Is.EqualTo(1));
    }

    [Test]
    public async Task A_drain_of_the_primary_causes_one_failover() =>
        Assert.That((await _lab.DrainPrimaryAsync()).Failovers, Is.EqualTo(1));

    [Test]
    [DependsOnTest(nameof(Writes_resume_without_the_host_of_the_primary_and_the_leading_manager))]
    public async Task No_operation_stops_a_second_member()
    {
        await _lab.DisconnectAsync((await Database.MembersAsync()).First(member => !member.IsPrimary).Host);
        await Site.WaitUntilDownAsync(Database.Absent);
        var standby = await Database.SynchronousStandbyAsync();
        var volume = $"pg_data-{standby.Slot}";
        var before = await ReadContainerStartsAsync();

        await RunAsync($"volume backup {PostgresHa.VolumeTemplate}");
        await RunAsync($"volume backup --consistency stop {volume}");
        await RunAsync($"volume backup -d {volume}");
        await WaitForReasonAsync($"volume backup --show {volume}");
        await RunAsync($"volume backup --cancel {volume}");
        await RunAsync($"volume backup --rm {volume}");

        await RunAsync($"volume move -d {volume} host{FailoverLab.Spare}");
        await WaitForReasonAsync($"volume inspect {volume}");
        await RunAsync($"volume move --cancel {volume}");

        await RunAsync($"node drain -d host{standby.Host}");
        await WaitForReasonAsync("service ps pg_db 2>&1");
        var afterDefaultDeadline = TimeProvider.System.GetUtcNow().AddSeconds(70);
        await Site.PollAsync("a write after the drain's deadline",
            () => Task.FromResult(Database.Ledger.All[^1]), row => row.Sent > afterDefaultDeadline);
        await RunAsync($"node update --availability active host{standby.Host}");

        await RunAsync("service update -d --force pg_db");
        await WaitForReasonAsync("service inspect pg_db --format '{{.UpdateStatus.Message}}'");
        await Database.VerifyAsync();
        Assert.That(await ReadContainerStartsAsync(), Has.Count.EqualTo(4).And.EqualTo(before));
        await _lab.ReconnectAsync();
        await _lab.WaitForUpdateAsync();
    }

    [Test]
    public async Task The_database_recovers_by_itself_after_all_hosts_lose_power()
    {
        await Task.WhenAll(Site.Hosts.Select(Site.Lab.Reboot));
        await Task.WhenAll(Site.Hosts.Select(host => Site.Daemon(host).StartAgainAsync()));
        await Site.WaitForNodesAsync();
        await Database.WaitUntilReplicatedAsync();
    }

    [Test]
    public Task A_dump_restores_into_a_new_stack() => Database.VerifyDumpAsync();

    /// <summary>Moves members to the spare host, so it follows the tests that need them on the managers.</summary>
    [Test]
    [DependsOnTest(nameof(No_operation_stops_a_second_member))]
    public async Task After_a_host_is_replaced_another_one_can_fail()
    {
        var dead = (await Database.PrimaryAsync()).Host;
        await _lab.DisconnectAsync(dead);
        await Database.ResetMembersAsync(await Site.ReplaceAsync(dead));
        await Site.Lab.Heal(dead);
        await Site.RejoinAsync(dead);
        Database.Absent = 0;
        await Database.WaitUntilReplicatedAsync();

        // etcd's quorum and the synchronous commits now depend on the new members.
        Assert.That((await Database.PrimaryAsync()).Host, Is.Not.EqualTo(FailoverLab.Spare));
        await LosePrimaryAsync();
    }

    private async Task LosePrimaryAsync()
    {
        var interruption = await _lab.DisconnectAsync((await Database.PrimaryAsync()).Host);
        Assert.That(interruption.Failovers, Is.EqualTo(1));
        await _lab.ReconnectAsync();
    }

    private Task<string> RunAsync(string arguments) => Site.EnsureAsync($"swarmnet {arguments}", Database.Manager);

    private Task<string[]> WaitForReasonAsync(string arguments) => Site.WaitAsync(
        $"swarmnet {arguments}", lines => lines.Any(line => line.Contains(BudgetReason)), Database.Manager);

    /// <summary>From the engines, because a backup restarts a container within the same task.</summary>
    private async Task<List<string>> ReadContainerStartsAsync()
    {
        var starts = new List<string>();
        foreach (var host in Database.PresentHosts)
            foreach (var id in Site.Lines(await Site.Lab.DockerAsync(host, "ps", "-qf", "name=pg_(db|etcd)")))
                starts.Add(await Site.Lab.DockerAsync(host, "inspect", "-f", "{{.Name}} {{.State.StartedAt}}", id));
        return starts;
    }
}
