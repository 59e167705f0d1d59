using Orchestrator.Control.Store;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Upgrades;

/// <summary>State of version 0.2, which has format 9, is served but not changed until it has been migrated.</summary>
internal sealed class MigrationBarrierTests
{
    private const int OldFormat = 9;

    [Test, CancelAfter(120_000)]
    public async Task Sessions_renew_leases_but_nothing_is_written_or_assigned_before_the_migration(CancellationToken ct)
    {
        await using var manager = await ManagerUnderTest.StartAsync(format: OldFormat);
        using var reporting = manager.AddNode();
        using var leasing = manager.AddNode();
        var task = manager.AddTask(manager.AddService(), reporting.NodeId, TaskState.Starting);
        await using var first = await ScriptedAgent.OpenAsync(manager, reporting, ct);
        await using var second = await ScriptedAgent.OpenAsync(manager, leasing, ct);
        await first.SayAsync(OutdatedAgentTests.Hello("0.8.0"), ct);
        await second.SayAsync(OutdatedAgentTests.Hello("0.8.0"), ct);

        await first.ReportAsync(1, ct, new TaskStatusUpdate { TaskId = task.Id, Status = new() { State = TaskState.Running } });
        await first.ReportAsync(2, ct);
        Assert.That((await first.ReceiveAsync<StatusAck>(ct)).Number, Is.EqualTo(2));
        for (var renewal = 1UL; renewal <= 3; renewal++)
        {
            await second.ReportAsync(renewal, ct);
            Assert.That((await second.ReceiveAsync<StatusAck>(ct)).Number, Is.EqualTo(renewal));
        }
        Assert.That(manager.Proposer.Proposals, Is.Zero);

        manager.Proposer.Apply(new Transaction());

        Assert.That((await second.ReceiveAsync<AssignmentSet>(ct)).Complete);
        await first.SayAsync(new AgentHeartbeat(), ct);
        await manager.UntilAsync(state => state.Task(task.Id)!.Status.State == TaskState.Running, ct);
    }

    [TestCase("20 9 0", "upgrade the managers first: manager host2 (node host2) runs an older version of swarmnet")]
    [TestCase("20 19 9", "upgrade the managers first: managers host2 (node host2), host3 (node host3) run an older version")]
    [TestCase("20 20 0", "the state is migrated once all managers are upgraded, but manager host3 (node host3) cannot be reached")]
    [TestCase("20 20 20", null)]
    public void The_managers_that_hold_the_migration_back_are_named(string formats, string? expected)
    {
        var members = Members(formats);
        var store = new StateStore();
        store.Apply(1, new Transaction
        {
            Format = OldFormat,
            Changes = [.. members.Select(member => Change.Create(new Node { Id = member.Node, Description = new() { Hostname = member.Node.Value } }))],
        });
        var group = FakeGroup.Of("host1", members);
        Assert.That(MigrationBarrier.DescribeWait(group, store.Current), expected is null ? Is.Null : Does.StartWith(expected));
        Assert.That(
            ClusterProblems.Of(store.Current, group, default).Select(problem => problem.Id),
            expected is null ? Has.No.Member("outdated/cluster") : Is.EqualTo(["outdated/cluster"]));
        Assert.That(UpgradeProblems.OfMigration(store.Current, group with { FaultTolerance = -1 }), Is.Null);
        store.Apply(2, new Transaction());
        Assert.That(MigrationBarrier.DescribeWait(group, store.Current), Is.Null);
    }

    [Test]
    public async Task A_migration_of_several_entries_raises_the_format_only_when_it_is_applied([Values] bool isRejected)
    {
        var store = new StateStore();
        var proposer = new DirectProposer(store) { Format = OldFormat };
        var node = new Node { Id = new NodeId("a") };
        proposer.Apply(isRejected ? [Change.Create(node)] : []);
        var large = node with { Description = new() { Hostname = new string('a', IProposer.MaxCommandBytes) } };

        var applied = await proposer.ProposeAsync(Transaction.Of(Change.Create(large)), OldFormat, default);

        Assert.That(proposer.Proposals, Is.GreaterThan(1));
        Assert.That((applied.Accepted, MigrationBarrier.IsOpen(store.Current)), Is.EqualTo((!isRejected, !isRejected)));
    }

    [Test, CancelAfter(120_000)]
    public async Task The_API_serves_reads_and_backups_and_refuses_changes(CancellationToken ct)
    {
        await using var host = await ApiHost.StartAsync();
        await host.AsManagerAsync();
        await host.ApplyAsync(Change.Create(ControlPlane.Outdated(ApiHost.SampleNode("host2", "host2"))));
        var old = SerializedState.Of(host.State) with { Format = OldFormat };
        host.Store.ReadSnapshot(host.State.Index, Core.Serialization.RecordSerializer.Serialize(old))();
        host.Group.Status = FakeGroup.Of("host1", Members("20 20 0"));

        using var list = await host.Client.GetAsync(new Uri("/services", UriKind.Relative), ct);
        using var backup = await PostAsync(host, "/swarmnet/v1/backup", """{"Passphrase":"correct horse battery"}""", ct);
        using var change = await PostAsync(host, "/networks/create", """{"Name":"back","Driver":"overlay"}""", ct);

        Assert.That(new[] { list, backup, change }.Select(response => (int)response.StatusCode), Is.EqualTo([200, 200, 503]));
        Assert.That(await change.Content.ReadAsStringAsync(ct), Does.Contain("upgrade_required").And.Contain("host3"));
        Assert.That((await host.GetAsync("/metrics")).Body, Does.Match(@"kind=""outdated"".*\} 1"));
        Assert.That((await host.PostAsync("/swarmnet/v1/explain/services", "{}")).Message, Does.Contain("host3"));
        Assert.That((await host.GetAsync("/nodes")).Body, Does.Not.Contain("upgrade the node"));
        Assert.That(host.State.Format, Is.EqualTo(OldFormat));
    }

    private static async Task<HttpResponseMessage> PostAsync(ApiHost host, string path, string json, CancellationToken ct)
    {
        using var body = new StringContent(json, null, "application/json");
        return await host.Client.PostAsync(new Uri(path, UriKind.Relative), body, ct);
    }

    /// <param name="formats">the format of each manager; 0: unreachable</param>
    private static GroupMember[] Members(string formats) =>
    [
        .. formats.Split(' ').Select((format, at) =>
            FakeGroup.Member($"host{at + 1}", isReachable: format != "0") with { Format = int.Parse(format, null) }),
    ];
}
