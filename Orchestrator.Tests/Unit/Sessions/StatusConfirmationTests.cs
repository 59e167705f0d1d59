using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

[CancelAfter(60_000)]
public sealed class StatusConfirmationTests
{
    [Test]
    public async Task A_session_begins_with_a_request_and_an_older_agent_confirms_by_heartbeat(
        [Values] bool isOlder, CancellationToken ct)
    {
        await using var manager = await ManagerUnderTest.StartAsync(Defaults.HeartbeatPeriod);
        using var node = manager.AddNode();
        await using var agent = await ScriptedAgent.OpenAsync(manager, node, ct);
        await agent.SayAsync(new AgentHello { ConfirmsStatuses = !isOlder }, ct);
        await agent.ReceiveAsync<AssignmentSet>(ct);
        if (!isOlder)
        {
            await agent.ReceiveAsync<StatusRequest>(ct);
            await agent.SayAsync(new AgentHeartbeat(), ct);
        }
        await agent.ReportAsync(1, ct);
        await agent.ReceiveAsync<StatusAck>(ct); // so an older agent has got no request
        Assert.That(await IsConfirmedAsync(), Is.False);

        for (ulong report = 2; !await IsConfirmedAsync(); report++)
        {
            await agent.SayAsync(isOlder ? new AgentHeartbeat() : new StatusConfirmation(), ct);
            await agent.ReportAsync(report, ct);
            await agent.ReceiveAsync<StatusAck>(ct);
        }

        async Task<bool> IsConfirmedAsync() =>
            (await manager.Dispatcher.Confirmations.ReadAsync([], ct)).ConfirmedUntil.ContainsKey(node.NodeId.Value);
    }
}
