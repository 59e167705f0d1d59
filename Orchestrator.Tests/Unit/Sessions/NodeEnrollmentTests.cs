using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class NodeEnrollmentTests
{
    private ManagerUnderTest manager = null!;

    [SetUp]
    public async Task SetUp() => manager = await ManagerUnderTest.StartAsync();

    [TearDown]
    public async Task TearDown() => await manager.DisposeAsync();

    [Test, CancelAfter(60_000)]
    public async Task A_host_with_a_worker_token_becomes_a_worker(CancellationToken ct)
    {
        Assert.That(JoinToken.TryParse(manager.Cluster.WorkerToken, out var token, out _));
        using var ca = await ClusterCa.FetchAsync(manager.Address, token!, ct);
        using var key = new KeyAndRequest();
        var answer = await JoinAsync(Request(key) with { Hostname = "box", Availability = Availability.Pause }, ct);
        var joined = RecordSerializer.Deserialize<JoinResponse>(await answer.Content.ReadAsByteArrayAsync(ct));
        using var identity = key.Complete(joined.Certificate, ca.ExportCertificatePem());
        Assert.That(
            identity.Peer, Is.EqualTo(new PeerIdentity(joined.NodeId, NodeRole.Worker, manager.Cluster.Id)));
        Assert.That(joined.ClusterId, Is.EqualTo(manager.Cluster.Id));

        var node = manager.State.Node(joined.NodeId)!;
        Assert.That(node.Description.Hostname, Is.EqualTo("box"));
        Assert.That(node.Spec.Role, Is.EqualTo(NodeRole.Worker));
        Assert.That(node.Spec.Availability, Is.EqualTo(Availability.Pause));
        Assert.That(node.Status.State, Is.EqualTo(NodeState.Unknown));
        await using var agent = await ScriptedAgent.ConnectAsync(manager, identity, ct);
        Assert.That(manager.State.Node(joined.NodeId)!.Status.State, Is.EqualTo(NodeState.Ready));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_retry_after_a_lost_response_gets_the_same_node(CancellationToken ct)
    {
        using var lost = await JoinWithKeyAsync("first host", ct);
        using var retried = await JoinWithKeyAsync("first host", ct);
        Assert.That(retried.NodeId, Is.EqualTo(lost.NodeId));
        Assert.That(manager.State.Nodes, Has.Count.EqualTo(1));

        using var other = await JoinWithKeyAsync("second host", ct);
        Assert.That(other.NodeId, Is.Not.EqualTo(lost.NodeId));
    }

    [Test, CancelAfter(60_000)]
    public async Task An_idempotency_key_gives_no_certificate_for_a_node_that_has_connected(CancellationToken ct)
    {
        using var first = await JoinWithKeyAsync("key", ct);
        await using var agent = await ScriptedAgent.ConnectAsync(manager, first, ct);
        using var second = await JoinWithKeyAsync("key", ct);
        Assert.That(second.NodeId, Is.Not.EqualTo(first.NodeId));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_worker_with_an_expired_certificate_rejoins_as_the_same_node(CancellationToken ct)
    {
        using var formerKey = new KeyAndRequest();
        var peer = new PeerIdentity(new NodeId(IdSource.Secure.Next()), NodeRole.Worker, manager.Pki.ClusterId);
        var certificate = manager.Pki.Ca.Issue(peer, formerKey.RequestPem, ManagerUnderTest.Now.AddHours(-12), TimeSpan.FromHours(2));
        using var expired = formerKey.Complete(certificate, manager.Pki.Ca.CertificatePem);
        manager.Proposer.Apply(Change.Create(new Node { Id = expired.NodeId, Tls = expired.Tls }));
        using var key = new KeyAndRequest();
        var answer = await JoinAsync(Request(key) with { Former = Rejoining.Prove(expired, key.RequestPem, true) }, ct);
        var joined = RecordSerializer.Deserialize<JoinResponse>(await answer.Content.ReadAsByteArrayAsync(ct));
        Assert.That((joined.NodeId, manager.State.Nodes.Count), Is.EqualTo((expired.NodeId, 1)));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_join_with_plain_overlay_traffic_creates_no_node_but_a_node_can_rejoin(CancellationToken ct)
    {
        var plain = new JoiningNetwork { HasNetworks = true };
        using var node = manager.AddNode();
        await RefusedAsync(request => request with { Network = plain }, HttpStatusCode.ServiceUnavailable, "has not reported yet", ct);
        manager.Update(manager.State.Node(node.NodeId)! with { Description = new() { Networking = new() { AllowsPlainOverlay = false } } });
        await RefusedAsync(request => request with { Network = plain }, HttpStatusCode.Conflict, "WireGuard is missing", ct);
        Assert.That(manager.State.Nodes, Has.Count.EqualTo(1));

        using var key = new KeyAndRequest();
        var answer = await JoinAsync(Request(key) with { Network = plain, Former = Rejoining.Prove(node, key.RequestPem, true) }, ct);
        Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.OK));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_rejoin_needs_the_key_of_a_worker_that_is_not_connected(CancellationToken ct)
    {
        using var node = manager.AddNode();
        using var other = manager.AddNode();
        await RefusedAsync(
            request => request with { Former = Proof(other, request) with { Certificate = node.CertificatePem } },
            HttpStatusCode.Conflict, "not a node", ct);
        await RefusedAsync(
            request => request with { Token = manager.Cluster.ManagerToken, Former = Proof(node, request) },
            HttpStatusCode.Conflict, "only a worker", ct);
        await using var agent = await ScriptedAgent.ConnectAsync(manager, node, ct);
        await RefusedAsync(
            request => request with { Former = Proof(node, request) }, HttpStatusCode.Conflict, "is connected", ct);

        static FormerIdentity Proof(NodeIdentity former, JoinRequest request) =>
            Rejoining.Prove(former, request.CertificateRequest, isRequired: true);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_rotated_token_is_refused_as_such(CancellationToken ct)
    {
        var old = manager.Cluster.WorkerToken;
        var next = JoinToken.Create(manager.Pki.CaCertificate, IdSource.Secure).Reveal();
        manager.Update(manager.Cluster with { WorkerToken = next });
        await RefusedAsync(request => request with { Token = old }, HttpStatusCode.Forbidden, "rotated", ct);
        Assert.That(manager.State.Nodes, Is.Empty);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_token_that_is_rotated_while_the_host_joins_is_refused(CancellationToken ct)
    {
        var next = JoinToken.Create(manager.Pki.CaCertificate, IdSource.Secure).Reveal();
        manager.Proposer.BeOvertakenBy(Change.Update(manager.Cluster with { WorkerToken = next }));
        await RefusedAsync(request => request, HttpStatusCode.Forbidden, "rotated", ct);
        Assert.That(manager.State.Nodes, Is.Empty);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_change_of_other_settings_meanwhile_does_not_stop_a_join(CancellationToken ct)
    {
        var spec = manager.Cluster.Spec with { TaskHistoryLimit = 7 };
        manager.Proposer.BeOvertakenBy(Change.Update(manager.Cluster with { Spec = spec }));
        using var key = new KeyAndRequest();
        var answer = await JoinAsync(Request(key), ct);
        Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.OK));
        Assert.That(manager.State.Nodes, Has.Count.EqualTo(1));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_token_of_another_cluster_is_refused_as_such(CancellationToken ct)
    {
        using var other = new TestPki();
        var token = JoinToken.Create(other.CaCertificate, IdSource.Secure).Reveal();
        await RefusedAsync(
            request => request with { Token = token }, HttpStatusCode.Forbidden, "belongs to another cluster", ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_host_with_a_manager_token_gets_a_managers_certificate_and_row(CancellationToken ct)
    {
        using var key = new KeyAndRequest();
        var answer = await JoinAsync(Request(key) with { Token = manager.Cluster.ManagerToken }, ct);
        var joined = RecordSerializer.Deserialize<JoinResponse>(await answer.Content.ReadAsByteArrayAsync(ct));
        using var identity = key.Complete(joined.Certificate, manager.Cluster.CaCertificate);
        Assert.That(identity.Role, Is.EqualTo(NodeRole.Manager));
        Assert.That(manager.State.Node(joined.NodeId)!.Spec.Role, Is.EqualTo(NodeRole.Manager));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_token_is_accepted_until_it_expires(CancellationToken ct)
    {
        var ordinary = manager.Cluster.WorkerToken;
        var expired = ExpiringJoinToken.Derive(ordinary, new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.Zero));
        await RefusedAsync(request => request with { Token = expired }, HttpStatusCode.Forbidden,
            "the join token expired at 2020-01-02 03:04:05Z: `swarmnet join-token --for 1h worker`", ct);
        Assert.That(manager.State.Nodes, Is.Empty);

        using var key = new KeyAndRequest();
        await JoinAsync(Request(key) with { Token = ExpiringJoinToken.Derive(ordinary, ManagerUnderTest.Now.AddDays(1)) }, ct);
        Assert.That(manager.State.Nodes.Values.Single().Spec.Role, Is.EqualTo(NodeRole.Worker));
    }

    [Test, CancelAfter(60_000)]
    public async Task Malformed_join_requests_are_rejected_with_a_reason(CancellationToken ct)
    {
        await RefusedAsync(request => request with { Token = "x" }, HttpStatusCode.BadRequest, "SWMTKN-1-", ct);
        await RefusedAsync(
            request => request with { CertificateRequest = "x" }, HttpStatusCode.BadRequest, "certificate request", ct);
        await RefusedAsync(
            request => request with { Hostname = new string('h', 300) }, HttpStatusCode.BadRequest, "hostname", ct);
        await RefusedAsync(
            request => request with { Hostname = new string('h', 100_000) },
            HttpStatusCode.RequestEntityTooLarge, "65536 bytes", ct);
        using var client = manager.ClientOf(null);
        var junk = await client.PostAsync(
            new Uri(ClusterPaths.Join, UriKind.Relative), new ByteArrayContent([0xc1, 1, 2]), ct);
        Assert.That(junk.StatusCode, Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That(manager.State.Nodes, Is.Empty);
    }

    [Test]
    public void A_flood_of_joins_is_slowed_down()
    {
        var time = new FakeTimeProvider();
        var context = new DispatchingContext(manager.Store, manager.Proposer, time, IdSource.Secure);
        var admission = new NodeEnrollment(context, new NodeWriter(context), NullLogger.Instance);
        int Join() => Assert.Throws<RejectedException>(() => admission.RequireJoinToken("x"))!.Status;
        Assert.That(Enumerable.Range(0, 101).Select(_ => Join()).ToArray(), Is.EqualTo(Enumerable.Repeat(400, 100).Append(429)));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.That(Enumerable.Range(0, 21).Select(_ => Join()).ToArray(), Is.EqualTo(Enumerable.Repeat(400, 20).Append(429)));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_follower_rejects_joins_but_serves_the_CA(CancellationToken ct)
    {
        manager.Leading = null;
        await RefusedAsync(request => request, HttpStatusCode.ServiceUnavailable, "is not the leader", ct);
        using var client = manager.ClientOf(null);
        var ca = await client.GetStringAsync(new Uri(ClusterPaths.Ca, UriKind.Relative), ct);
        Assert.That(ca, Is.EqualTo(manager.Cluster.CaCertificate));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_node_renews_its_certificate_with_the_current_one(CancellationToken ct)
    {
        using var node = manager.AddNode();
        using var next = await RenewAsync(node, ct);
        Assert.That(next.Peer, Is.EqualTo(node.Peer));
        Assert.That(next.CertificatePem, Is.Not.EqualTo(node.CertificatePem));
        Assert.That(next.Validity.NotAfter, Is.GreaterThanOrEqualTo(node.Validity.NotAfter));
    }

    [TestCase(NodeRole.Manager, false, NodeRole.Manager)]
    [TestCase(NodeRole.Worker, true, NodeRole.Manager)]
    [TestCase(NodeRole.Worker, false, NodeRole.Worker)]
    [CancelAfter(60_000)]
    public async Task Renewal_issues_a_manager_certificate_to_a_desired_manager_or_Raft_member(
        NodeRole wanted, bool isMember, NodeRole role, CancellationToken ct)
    {
        using var node = manager.AddNode(row => row with { Spec = row.Spec with { Role = wanted } });
        if (isMember)
            manager.Members[node.NodeId] = true;
        using var next = await RenewAsync(node, ct);
        Assert.That(next.Role, Is.EqualTo(role));
    }

    [Test, CancelAfter(60_000)]
    public async Task Renewal_sees_a_demotion_that_another_leader_committed(CancellationToken ct)
    {
        using var node = manager.AddNode(row => row with { Spec = row.Spec with { Role = NodeRole.Manager } });
        manager.Proposer.Barrier = _ =>
        {
            var row = manager.State.Node(node.NodeId)!;
            manager.Update(row with { Spec = row.Spec with { Role = NodeRole.Worker } });
            return Task.CompletedTask;
        };
        using var next = await RenewAsync(node, ct);
        Assert.That(next.Role, Is.EqualTo(NodeRole.Worker));
    }

    [Test, CancelAfter(60_000)]
    public async Task Renewal_fails_when_the_read_barrier_fails(CancellationToken ct)
    {
        using var node = manager.AddNode();
        manager.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.NoLeader, "nobody leads");
        using var client = manager.ClientOf(node);
        using var key = new KeyAndRequest();
        var answer = await PostAsync(
            client, ClusterPaths.Renew, new RenewRequest { CertificateRequest = key.RequestPem }, ct);
        Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.ServiceUnavailable));
        Assert.That(await answer.Content.ReadAsStringAsync(ct), Is.EqualTo("nobody leads"));
    }

    [Test]
    public async Task Renewal_times_out_when_the_read_barrier_hangs()
    {
        var time = new FakeTimeProvider();
        var proposer = new DirectProposer(manager.Store) { Barrier = new TaskCompletionSource().Task.WaitAsync };
        var context = new DispatchingContext(manager.Store, proposer, time, IdSource.Secure);
        var admission = new NodeEnrollment(context, new NodeWriter(context), NullLogger.Instance);
        using var node = manager.AddNode();
        var renewing = admission.RenewAsync(node.Peer, new RenewRequest(), default);
        await time.UntilTimerAsync(TimeSpan.FromSeconds(5));
        time.Advance(TimeSpan.FromSeconds(5));
        var why = (await Assert.ThrowsAsync<RejectedException>(() => renewing))!;
        Assert.That(why.Status, Is.EqualTo(503));
        Assert.That(why.Message, Does.Contain("did not confirm the node's role within 5 s"));
    }

    [TestCase(ClusterPaths.Renew)]
    [TestCase(ClusterPaths.Leave)]
    [TestCase(ClusterPaths.Withdraw)]
    [TestCase(ClusterPaths.Session)]
    [CancelAfter(60_000)]
    public async Task Without_a_certificate_nothing_else_is_served(string path, CancellationToken ct)
    {
        using var client = manager.ClientOf(null);
        var answer = await PostAsync(client, path, new RenewRequest(), ct);
        Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That(await answer.Content.ReadAsStringAsync(ct), Does.Contain("certificate"));
    }

    [TestCase(ClusterPaths.Renew)]
    [TestCase(ClusterPaths.Leave)]
    [CancelAfter(60_000)]
    public async Task A_removed_node_is_refused(string path, CancellationToken ct)
    {
        using var node = manager.AddNode();
        manager.Proposer.Apply(Change.Delete(manager.State.Node(node.NodeId)!));
        using var client = manager.ClientOf(node);
        using var key = new KeyAndRequest();
        var answer = await PostAsync(client, path, new RenewRequest { CertificateRequest = key.RequestPem }, ct);
        Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That(await answer.Content.ReadAsStringAsync(ct), Does.Contain("was removed"));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_sixteenth_manager_is_rejected_but_a_worker_can_join(CancellationToken ct)
    {
        var nodes = Enumerable.Range(0, ManagerCount.Max)
            .Select(_ => manager.AddNode(row => row with { Spec = row.Spec with { Role = NodeRole.Manager } })).ToArray();
        await RefusedAsync(
            request => request with { Token = manager.Cluster.ManagerToken }, HttpStatusCode.Conflict,
            ManagerCount.TooMany(ManagerCount.Max), ct);
        using var key = new KeyAndRequest();
        Assert.That((await JoinAsync(Request(key), ct)).StatusCode, Is.EqualTo(HttpStatusCode.OK));
        foreach (var node in nodes)
            node.Dispose();
    }

    [Test, CancelAfter(60_000)]
    public async Task Withdrawing_a_failed_join_deletes_the_node_and_is_idempotent(
        CancellationToken ct)
    {
        using var node = manager.AddNode();
        using var client = manager.ClientOf(node);
        for (var time = 0; time < 2; time++)
        {
            var answer = await client.PostAsync(new Uri(ClusterPaths.Withdraw, UriKind.Relative), null, ct);
            Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.OK));
            Assert.That(manager.State.Nodes, Is.Empty);
        }
    }

    [Test, CancelAfter(60_000)]
    public async Task A_node_in_use_cannot_be_withdrawn(CancellationToken ct)
    {
        using var used = manager.AddNode();
        manager.AddTask(manager.AddService(), used.NodeId);
        using var connected = manager.AddNode();
        await using var agent = await ScriptedAgent.ConnectAsync(manager, connected, ct);
        foreach (var node in new[] { used, connected })
        {
            using var client = manager.ClientOf(node);
            var answer = await client.PostAsync(new Uri(ClusterPaths.Withdraw, UriKind.Relative), null, ct);
            Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.Conflict));
            Assert.That(await answer.Content.ReadAsStringAsync(ct), Does.Contain("in use"));
        }
        Assert.That(manager.State.Nodes, Has.Count.EqualTo(2));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_node_that_leaves_is_down_at_once(CancellationToken ct)
    {
        using var node = manager.AddNode();
        await using var agent = await ScriptedAgent.ConnectAsync(manager, node, ct);
        using var client = manager.ClientOf(node);
        var answer = await client.PostAsync(new Uri(ClusterPaths.Leave, UriKind.Relative), null, ct);
        Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.OK));
        var status = manager.State.Node(node.NodeId)!.Status;
        Assert.That(status.State, Is.EqualTo(NodeState.Down));
        Assert.That(status.Message, Is.EqualTo("left"));
        await agent.UntilClosedAsync(ct);
    }

    private JoinRequest Request(KeyAndRequest key) =>
        new() { Token = manager.Cluster.WorkerToken, CertificateRequest = key.RequestPem };

    private async Task<NodeIdentity> JoinWithKeyAsync(string idempotencyKey, CancellationToken ct)
    {
        using var key = new KeyAndRequest();
        var answer = await JoinAsync(Request(key) with { IdempotencyKey = idempotencyKey }, ct);
        var joined = RecordSerializer.Deserialize<JoinResponse>(await answer.Content.ReadAsByteArrayAsync(ct));
        return key.Complete(joined.Certificate, manager.Cluster.CaCertificate);
    }

    private async Task<NodeIdentity> RenewAsync(NodeIdentity node, CancellationToken ct)
    {
        using var client = manager.ClientOf(node);
        using var key = new KeyAndRequest();
        var answer = await PostAsync(
            client, ClusterPaths.Renew, new RenewRequest { CertificateRequest = key.RequestPem }, ct);
        var renewed = RecordSerializer.Deserialize<JoinResponse>(await answer.Content.ReadAsByteArrayAsync(ct));
        return key.Complete(renewed.Certificate, manager.Cluster.CaCertificate);
    }

    private async Task RefusedAsync(
        Func<JoinRequest, JoinRequest> change, HttpStatusCode status, string why, CancellationToken ct)
    {
        using var key = new KeyAndRequest();
        var answer = await JoinAsync(change(Request(key)), ct);
        var text = await answer.Content.ReadAsStringAsync(ct);
        Assert.That(answer.StatusCode, Is.EqualTo(status), text);
        Assert.That(answer.Content.Headers.ContentType!.MediaType, Is.EqualTo("text/plain"));
        Assert.That(text, Does.Contain(why));
    }

    private async Task<HttpResponseMessage> JoinAsync(JoinRequest request, CancellationToken ct)
    {
        using var client = manager.ClientOf(null);
        return await PostAsync(client, ClusterPaths.Join, request, ct);
    }

    private static Task<HttpResponseMessage> PostAsync<T>(
        HttpClient client, string path, T request, CancellationToken ct) => client.PostAsync(
            new Uri(path, UriKind.Relative), new ByteArrayContent(RecordSerializer.Serialize(request)), ct);
}
