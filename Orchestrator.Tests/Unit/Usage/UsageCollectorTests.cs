using Orchestrator.Control.Usage;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Usage;
using Orchestrator.Tests.Support.Sessions;
using Orchestrator.Tests.Unit.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Usage;

[CancelAfter(60_000)]
internal sealed class UsageCollectorTests
{
    [Test]
    public async Task A_report_reaches_the_leader_and_a_follower_but_no_worker(CancellationToken ct)
    {
        await using var leader = await ManagerUnderTest.StartAsync();
        using var node = leader.AddNode();
        using var follower = leader.Pki.Manager(ManagerUnderTest.Now);
        leader.Members[follower.NodeId] = true;
        var task = leader.AddTask(leader.AddService(), node.NodeId, TaskState.Running);
        await using var agent = await ScriptedAgent.ConnectAsync(leader, node, ct);
        Assert.That(agent.Settings.UsagePeriod, Is.EqualTo(TimeSpan.FromSeconds(5)));

        var sample = new TaskSample { TaskId = task.Id, ServiceId = task.ServiceId, Rates = new(0.5, 1, 2, 3) };
        var requests = new RequestSample { ServiceId = task.ServiceId, PerSecond = 7 };
        await agent.SayAsync(new UsageReport { Host = sample.Rates, Tasks = [sample], Requests = [requests] }, ct);
        await Eventually.Get("the sample", () => Task.FromResult(leader.Dispatcher.Usage), usage => usage.Of(task) is not null);

        var time = new FakeTimeProvider();
        time.Set(ManagerUnderTest.Now - time.GetUtcNow());
        using var relay = new UsageRelay(new LiveIdentity(follower), time, () => leader.Address.Authority);
        var fetched = await relay.ReadAsync(ct);
        Assert.That(fetched.Of(task), Is.EqualTo(sample));
        Assert.That(fetched.Nodes[node.NodeId].Predicted, Is.EqualTo(sample.Rates));
        Assert.That(fetched.RequestsOf(task.ServiceId), Is.EqualTo(new ServiceRequests(7, 0, true)));
        Assert.That(await relay.ReadAsync(ct), Is.SameAs(fetched));
        time.Advance(fetched.Period);
        Assert.That(await relay.ReadAsync(ct), Is.Not.SameAs(fetched));

        using var ofWorker = new UsageRelay(new LiveIdentity(node), time, () => leader.Address.Authority);
        Assert.That(await ofWorker.ReadAsync(ct), Is.SameAs(UsageSnapshot.Empty));
        await using var older = await ScriptedManager.StartAsync(follower);
        using var toOlder = new UsageRelay(new LiveIdentity(follower), time, () => older.Address);
        Assert.That(await toOlder.ReadAsync(ct), Is.SameAs(UsageSnapshot.Empty));
    }

    [Test]
    public async Task An_autoscaled_service_shortens_the_period_of_open_sessions(CancellationToken ct)
    {
        await using var leader = await ManagerUnderTest.StartAsync();
        using var node = leader.AddNode();
        var id = leader.AddService();
        await using var agent = await ScriptedAgent.ConnectAsync(leader, node, ct);
        var service = leader.State.Service(id)!;
        leader.Update(service with { Spec = service.Spec with { Labels = StringMap.Empty.Add("swarmnet.autoscale", "max=3,cpu=70%") } });
        await agent.SayAsync(new UsageReport(), ct);
        Assert.That((await agent.ReceiveAsync<SessionSettings>(ct)).UsagePeriod, Is.EqualTo(TimeSpan.FromSeconds(2)));
    }
}
