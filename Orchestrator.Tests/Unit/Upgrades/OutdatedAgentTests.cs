using Orchestrator.Core.Upgrades;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Upgrades;

internal sealed class OutdatedAgentTests
{
    [TestCase("0.1.0", true), TestCase("0.6.0", true), TestCase("0.6.9-rc.1", true), TestCase("0.6.0+abc", true)]
    [TestCase("0.7.0", false), TestCase("0.8.0", false), TestCase("0.10.0", false), TestCase("1.0.0", false)]
    [TestCase("", false, Description = "the node has not connected yet")]
    public void Only_releases_before_the_previous_one_are_outdated(string version, bool isOutdated) =>
        Assert.That(UpgradeGate.IsOutdated(version), Is.EqualTo(isOutdated));

    [TestCase("0.2.0", TaskState.Shutdown, false), TestCase("0.6.0", TaskState.Shutdown, false), TestCase("0.7.0", TaskState.Running, true)]
    [CancelAfter(120_000)]
    public async Task An_outdated_agent_keeps_its_session_and_running_tasks_and_starts_no_other(
        string version, TaskState ofNewTask, bool isAvailable, CancellationToken ct)
    {
        await using var manager = await ManagerUnderTest.StartAsync();
        using var node = manager.AddNode();
        var service = manager.AddService();
        var (running, assigned) = (manager.AddTask(service, node.NodeId, TaskState.Running), manager.AddTask(service, node.NodeId));
        await using var agent = await ScriptedAgent.OpenAsync(manager, node, ct);

        await agent.SayAsync(Hello(version), ct);

        var desired = (await agent.ReceiveAsync<AssignmentSet>(ct)).Put.ToDictionary(task => task.TaskId, task => task.Desired);
        Assert.That((desired[running.Id], desired[assigned.Id]), Is.EqualTo((TaskState.Running, ofNewTask)));
        var stored = manager.State.Node(node.NodeId)!;
        Assert.That((stored.IsReady, stored.IsAvailable), Is.EqualTo((true, isAvailable)));
    }

    [TestCase("0.2.0", false), TestCase("0.3.0", true), TestCase("0.7.0", true)]
    public void An_agent_gets_only_the_message_types_that_it_can_parse(string version, bool isSent)
    {
        foreach (var message in new ManagerMessage[] { new TaskTokenSet(), new PluginSet(), new SecretOrConfigSet(), new NetworkUpdate() })
            Assert.That(OutdatedAgents.Adapt(message, Hello(version)), isSent ? Is.SameAs(message) : Is.Null);
    }

    [Test]
    public void Every_agent_gets_the_messages_that_keep_its_session_and_its_lease([Values("0.1.0", "0.2.0", "0.6.0")] string version)
    {
        foreach (var message in new ManagerMessage[] { new SessionSettings(), new StatusAck(), new NodeRemoved() })
            Assert.That(OutdatedAgents.Adapt(message, Hello(version)), Is.SameAs(message));
    }

    [TestCase("upgraded"), TestCase("outdated"), TestCase("down")]
    [CancelAfter(120_000)]
    public async Task A_version_from_before_the_migration_is_trusted_only_once_the_node_has_confirmed_it(string outcome, CancellationToken ct)
    {
        var (plane, time) = (new ControlPlane(), new FakeTimeProvider());
        plane.AddNode("one", node => node with { Description = Hello("0.6.0").Description });
        string? connected = null;
        var confirmation = StoredVersions.ConfirmAsync(plane.Store, _ => connected, time, ct);
        Assert.That(confirmation.IsCompleted, Is.False);
        connected = "0.8.0";
        Assert.That(StoredVersions.ConfirmAsync(plane.Store, _ => connected, time, ct).IsCompleted, Is.False, "not stored yet");

        if (outcome == "upgraded")
            plane.ChangeNode("one", node => node with { Description = Hello("0.8.0").Description });
        else if (outcome == "outdated")
            connected = "0.6.0";
        else
            plane.SetNodeState("one", NodeState.Down);
        time.Advance(TimeSpan.FromSeconds(1));

        await confirmation;
    }

    internal static AgentHello Hello(string version) => new()
    {
        Description = new NodeDescription { Hostname = "host", DaemonVersion = version }, SupportsStreams = version is not ("0.1.0" or "0.2.0"),
    };
}
