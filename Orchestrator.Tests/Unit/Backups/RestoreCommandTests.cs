using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Service db runs on node b with a host port, and has the volumes data and wal.</summary>
internal sealed class RestoreCommandTests
{
    private const string Create = "service create -d --no-resolve-image -p mode=host,published=5432,target=5432";

    private CommandCluster _shop = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.Cluster.Set(Availability.Pause, "a", "c");
        await _shop.SucceedAsync($"{Create} --name db --mount src=data,dst=/d --mount src=wal,dst=/w app");
        _shop.Cluster.Set(Availability.Active, "a", "c");
        var settings = new BackupSettings { Repository = new() { Location = "/backups", PasswordSecret = "restic" } };
        _shop.Cluster.Plane.Apply(Change.Create(new BackupPolicy { Volume = "data", Settings = settings }));
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase(NodeState.Down, 2, "", true)]
    [TestCase(NodeState.Down, 1, "", false)]
    [TestCase(NodeState.Ready, 2, "--node c", true)]
    [TestCase(NodeState.Ready, 2, "", false)]
    public async Task A_restore_warns_if_the_task_cannot_run_on_its_node(
        NodeState source, int takenPorts, string flags, bool warns)
    {
        await _shop.SucceedAsync($"{Create} --name other --replicas {takenPorts} app");
        _shop.Cluster.Set(source, "b");
        Assert.That(await _shop.SucceedAsync($"volume restore -d {flags} data"),
            warns ? Does.Match("will wait.*cannot take task db.1.*5432") : Does.Not.Contain("will wait"));
    }

    [TestCase("data", "data, wal")]
    [TestCase("--from data wal", "wal")]
    public async Task The_audit_entry_names_every_volume_that_the_restore_may_replace(string arguments, string target)
    {
        using var audit = new TemporaryAuditLog(_shop.Host);
        await _shop.SucceedAsync($"volume restore -d {arguments}");
        Assert.That((await audit.Log.SearchAsync(new(), default)).Single().Target, Is.EqualTo(target));
    }

    [Test]
    public async Task Accepting_data_is_recorded_in_the_run()
    {
        await _shop.SucceedAsync("volume backup -d --accept data");
        Assert.That(_shop.Cluster.State.All(StoredKinds.BackupRuns).Values.Single().AcceptsData);
    }

    [Test]
    public async Task Each_warning_of_a_restore_is_printed_once_when_it_appears()
    {
        const string Path = "/swarmnet/v1/volume-backups/data";
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On($"POST {Path}/restore", $$"""{"Runs":{{Runs("queued", "")}},"Warnings":[]}""")
            .On($"GET {Path}/runs", Runs("starting", "no copy"))
            .On($"GET {Path}/runs", Runs("importing", "no copy"))
            .On($"GET {Path}/runs", Runs("failed", "no copy; partial data"));

        var outcome = await CliRun.RunAsync(daemon, "volume", "restore", "data");

        Assert.That(outcome.Error, Does.StartWith("""
            Warning: no copy.
            data: starting the task on the new copy, without traffic
            data: running the restore command
            Warning: partial data.
            """));

        static string Runs(string phase, string warning) =>
            $$"""[{"Id":"1","Volume":"data","Operation":"restore","Phase":"{{phase}}","Warning":"{{warning}}"}]""";
    }
}
