using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Unit.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Clustering;

[TestFixture]
internal sealed class CertificateRenewalTests
{
    [Test]
    public async Task A_certificate_that_is_due_is_renewed_stored_and_used_for_a_new_session()
    {
        await using var rig = new AgentRig(age: TestPki.Lifetime * 0.9);
        var manager = await rig.AddManagerAsync();
        var old = rig.Identity.Current;
        var mayRespond = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        manager.Other = async context =>
        {
            await mayRespond.Task;
            await RespondAsync(rig, context);
        };
        rig.Start(manager.Address);
        var first = await manager.SessionAsync();

        mayRespond.SetResult();

        await first.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        var second = await manager.SessionAsync();
        Assert.That(rig.Identity.Current.Validity.NotAfter, Is.GreaterThan(old.Validity.NotAfter));
        Assert.That(rig.Saved.Single(), Is.SameAs(rig.Identity.Current));
        Assert.That(second.Peer, Is.EqualTo(old.Peer), "the same node, known by another certificate");
    }

    [Test]
    public async Task After_a_role_change_a_node_renews_until_its_certificate_has_the_role()
    {
        await using var rig = new AgentRig();
        var manager = await rig.AddManagerAsync();
        var requests = 0;
        manager.Other = context => RespondAsync(
            rig, context, Interlocked.Increment(ref requests) < 3 ? NodeRole.Worker : NodeRole.Manager);
        rig.Start(manager.Address);
        var first = await manager.SessionAsync();

        manager.Settings = new SessionSettings { Role = NodeRole.Manager };
        await first.SendAsync(manager.Settings);

        await first.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.That((await manager.SessionAsync()).Peer!.Role, Is.EqualTo(NodeRole.Manager));
        Assert.That(rig.Saved.Single(), Is.SameAs(rig.Identity.Current), "the same role again is no news");
        Assert.That(requests, Is.EqualTo(3));
    }

    [Test]
    public async Task A_node_with_the_desired_role_requests_no_renewal()
    {
        await using var rig = new AgentRig();
        var manager = await rig.AddManagerAsync();
        var requests = 0;
        manager.Other = context =>
        {
            Interlocked.Increment(ref requests);
            return RespondAsync(rig, context);
        };
        manager.Settings = new SessionSettings { Role = NodeRole.Worker };
        rig.Start(manager.Address);
        var session = await manager.SessionAsync();

        await session.SendAsync(manager.Settings);
        await session.SendAsync(Tests.Support.Builders.Assignments.Complete(1, Tests.Support.Builders.Assignments.Of()));

        await session.HearAsync(Tests.Support.Builders.Assignments.Id(1), TaskState.Running);
        Assert.That(requests, Is.Zero);
    }

    private static async Task RespondAsync(AgentRig rig, HttpContext context, NodeRole role = NodeRole.Worker)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        var request = RecordSerializer.Deserialize<RenewRequest>(body.ToArray());
        var node = rig.Identity.Current.Peer with { Role = role };
        var now = TimeProvider.System.GetUtcNow();
        await context.Response.Body.WriteAsync(RecordSerializer.Serialize(new JoinResponse
        {
            NodeId = node.NodeId,
            ClusterId = node.ClusterId,
            Certificate = rig.Pki.Ca.Issue(node, request.CertificateRequest, now, TestPki.Lifetime),
        }));
    }
}
