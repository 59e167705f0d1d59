using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Tests.Unit.Api;

/// <summary>A response reflects every write that any manager confirmed, or the request fails.</summary>
public sealed class FreshnessTests
{
    private const string NoLeader = "The swarm does not have a leader. It's possible that too few managers are online. "
        + "Make sure more than half of the managers are online.";

    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task A_read_sees_writes_confirmed_by_other_managers()
    {
        host.Proposer.Barrier = _ => CreateNodeAsync("node2id");
        Assert.That((await host.GetAsync("/nodes")).Json.AsArray(), Has.Count.EqualTo(2));
    }

    [Test]
    public async Task A_write_sees_writes_confirmed_by_other_managers()
    {
        host.Proposer.Barrier = _ => CreateNodeAsync("node2id");
        Assert.That((await host.SendAsync("DELETE", "/nodes/node2id?force=1")).Status, Is.EqualTo(200));
        Assert.That(host.State.Node(new NodeId("node2id")), Is.Null);
    }

    [Test]
    public async Task The_event_stream_starts_after_previously_confirmed_writes()
    {
        host.Proposer.Barrier = _ => CreateNodeAsync("node2id");
        using var response = await host.Client.GetAsync("/events", HttpCompletionOption.ResponseHeadersRead);
        using var events = new StreamReader(await response.Content.ReadAsStreamAsync());
        await CreateNodeAsync("node3id");
        Assert.That(await events.ReadLineAsync().WaitAsync(ApiHost.Patience), Does.Contain("node3id"));
    }

    [TestCase("GET", "/nodes")]
    [TestCase("GET", "/nodes/manager1")]
    [TestCase("GET", "/services")]
    [TestCase("GET", "/services/web")]
    [TestCase("GET", "/services/web/logs?stdout=1")]
    [TestCase("GET", "/networks")]
    [TestCase("GET", "/networks/ingress")]
    [TestCase("GET", "/tasks")]
    [TestCase("GET", "/tasks/t")]
    [TestCase("GET", "/tasks/t/logs?stdout=1")]
    [TestCase("GET", "/swarm")]
    [TestCase("GET", "/events")]
    [TestCase("GET", "/nodes?consistency=strong")]
    [TestCase("POST", "/services/create")]
    [TestCase("POST", "/services/web/update?version=1")]
    [TestCase("DELETE", "/services/web")]
    [TestCase("POST", "/nodes/manager1/update?version=1")]
    [TestCase("DELETE", "/nodes/manager1")]
    [TestCase("POST", "/swarm/update?version=1")]
    [TestCase("POST", "/swarmnet/v1/rotate-key")]
    public async Task Without_a_leader_nothing_of_the_cluster_is_shown_or_changed(string method, string path)
    {
        host.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.NoLeader, "one more must run");
        var answer = await host.SendAsync(method, path, method == "POST" ? "{}" : null);
        Assert.That(answer.Status, Is.EqualTo(500));
        Assert.That(answer.Message, Is.EqualTo(NoLeader + " (one more must run)"));
    }

    [TestCase("GET", "/_ping")]
    [TestCase("GET", "/info")]
    [TestCase("GET", "/version")]
    [TestCase("GET", "/containers/json")]
    [TestCase("GET", "/nodes?consistency=stale")]
    [TestCase("GET", "/services?consistency=stale")]
    [TestCase("GET", "/networks?consistency=stale")]
    [TestCase("GET", "/networks/bridge?consistency=stale")]
    [TestCase("GET", "/swarm?consistency=stale")]
    [TestCase("POST", "/swarm/leave?force=1")]
    public async Task Without_a_leader_local_and_stale_requests_succeed(string method, string path)
    {
        host.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.NoLeader, "why");
        Assert.That((await host.SendAsync(method, path)).Status, Is.EqualTo(200));
    }

    [Test]
    public async Task Without_a_quorum_the_problems_name_the_unreachable_managers()
    {
        await CreateNodeAsync("node2id");
        host.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.NoLeader, "why");
        Assert.That((await host.GetAsync("/swarmnet/v1/problems")).Status, Is.EqualTo(500), "an election ends soon");

        var lost = new Manager.Clustering.GroupMember(new("node2id"), "192.0.2.2:2377", IsVoter: true, IsReachable: false, "");
        host.Group.Status = host.Group.Status with { Members = host.Group.Status.Members.Add(lost), FaultTolerance = -1 };
        var answer = await host.GetAsync("/swarmnet/v1/problems");

        Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
        Assert.That(answer.Body, Does.Contain($"unreachable: {host.State.Node(lost.Node)!.Description.Hostname}"));
    }

    [Test]
    public async Task Without_a_leader_the_doctor_endpoint_responds()
    {
        host.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.NoLeader, "why");
        host.Node.Facts = new HostDiagnostics
        {
            Disk = new DiskDiagnostics { Directory = "/data", Error = "gone" }, Engine = new EngineDiagnostics(),
            Group = new GroupDiagnostics { Voters = 3, Reachable = 1 },
        };
        var answer = await host.GetAsync("/swarmnet/v1/doctor");
        Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
        Assert.That(answer.Body, Does.Contain("3 managers, 1 reachable: 2 are needed"));
    }

    /// <summary>An endpoint in this list must not need cluster state, or must run its own read barrier.</summary>
    [Test]
    public void Only_these_endpoints_skip_the_read_barrier()
    {
        var exempt = host.Endpoints.Where(endpoint => endpoint.Metadata.GetMetadata<SkipsReadBarrier>() is not null)
            .Select(endpoint => endpoint.RoutePattern.RawText!.Split('/')[1]).Distinct().Order();
        Assert.That(exempt, Is.EqualTo(new[]
        {
            "_ping", "auth", "build", "commit", "containers", "distribution", "exec", "grpc", "images", "info", "metrics", "plugins", "session",
            "swarm", "swarmnet", "system", "version", "volumes", "{**path}",
        }));
        var swarm = host.Endpoints.Where(endpoint => endpoint.RoutePattern.RawText!.StartsWith("/swarm", StringComparison.Ordinal)
            && endpoint.Metadata.GetMetadata<SkipsReadBarrier>() is not null).Select(endpoint => endpoint.RoutePattern.RawText).Distinct();
        Assert.That(swarm, Is.EquivalentTo(new[]
        {
            "/swarm/init", "/swarm/join", "/swarm/leave", "/swarm/unlock", "/swarmnet/v1/doctor", "/swarmnet/v1/restore",
            "/swarmnet/v1/log-level", "/swarmnet/v1/whoami", "/swarmnet/v1/audit", "/swarmnet/v1/features",
        }));
    }

    [TestCase("GET", "/nodes?consistency=eventual", "consistency: unknown value 'eventual': use 'strong'")]
    [TestCase("GET", "/nodes?consistency=stale&consistency=stale", "consistency: unknown value 'stale,stale'")]
    [TestCase("DELETE", "/services/web?consistency=stale", "consistency: 'stale' is only valid for reads")]
    public async Task An_invalid_consistency_is_rejected(string method, string path, string message)
    {
        var answer = await host.SendAsync(method, path);
        Assert.That(answer.Status, Is.EqualTo(400));
        Assert.That(answer.Message, Does.StartWith(message));
    }

    [Test]
    public async Task The_read_barrier_times_out_after_five_seconds()
    {
        var time = new FakeTimeProvider();
        var asked = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        host.Context.Manager = host.Context.Manager! with { Time = time };
        host.Proposer.Barrier = ct =>
        {
            asked.SetResult(ct);
            return new TaskCompletionSource().Task.WaitAsync(ct);
        };
        var answer = host.GetAsync("/services");
        var given = await asked.Task.WaitAsync(ApiHost.Patience);
        time.Advance(TimeSpan.FromSeconds(4.9));
        Assert.That(given.IsCancellationRequested, Is.False);
        time.Advance(TimeSpan.FromSeconds(0.1));
        Assert.That((await answer).Status, Is.EqualTo(500));
        Assert.That((await answer).Message, Does.StartWith(NoLeader).And.Contain("within 5 s"));
    }

    [Test]
    public async Task A_change_rejected_after_a_leader_change_reports_that_cause()
    {
        host.Proposer.Refusal = new Rejection(RefusalKind.Stale, "leadership");
        var answer = await host.PostAsync("/services/create", """{"TaskTemplate":{"ContainerSpec":{"Image":"a"}}}""");
        Assert.That(answer.Status, Is.EqualTo(503));
        Assert.That(answer.Message, Does.StartWith("the change was not applied because the leader changed"));
    }

    private Task CreateNodeAsync(string id) => host.ApplyAsync(Change.Create(ApiHost.SampleNode(id, id)));
}
