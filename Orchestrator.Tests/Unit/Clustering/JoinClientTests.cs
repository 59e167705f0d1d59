using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.Tests.Support.Harness;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Unit.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Clustering;

[TestFixture]
internal sealed class JoinClientTests
{
    private static readonly JoiningHost Host = new("alpha", Availability.Pause, "key");

    private readonly JoinClient _client = new(TimeProvider.System);
    private AgentRig _rig = null!;
    private JoinToken _token = null!;
    private List<JoinRequest> _requests = null!;

    [SetUp]
    public void SetUp()
    {
        _rig = new AgentRig();
        _requests = [];
        _token = JoinToken.Create(_rig.Pki.CaCertificate, IdSource.Secure);
    }

    [TearDown]
    public async Task TearDown() => await _rig.DisposeAsync();

    [Test, CancelAfter(60_000)]
    public async Task A_host_with_the_right_token_gets_its_identity()
    {
        var manager = await ManagerAsync();

        using var identity = await _client.JoinAsync(manager.Address, _token, Host, CancellationToken.None);

        Assert.That((identity.Role, identity.ClusterId), Is.EqualTo((NodeRole.Worker, _rig.Pki.ClusterId)));
        var request = _requests.Single();
        Assert.That((request.Token, request.Hostname), Is.EqualTo((_token.Reveal(), "alpha")));
        Assert.That((request.Availability, request.IdempotencyKey), Is.EqualTo((Availability.Pause, "key")));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_wrong_secret_is_rejected_with_the_managers_message()
    {
        var manager = await ManagerAsync(status: StatusCodes.Status403Forbidden);

        var problem = await ProblemAsync(manager.Address, _token);

        Assert.That(problem.Failure, Is.EqualTo(JoinFailure.WrongToken));
        Assert.That(problem.Message, Does.Contain(manager.Address).And.Contain("no such token"));
        Assert.That(problem.Message, Does.Not.Contain(_token.Reveal()));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_token_of_another_cluster_is_never_sent()
    {
        using var other = new TestPki();
        var manager = await ManagerAsync();

        var problem = await ProblemAsync(manager.Address, JoinToken.Create(other.CaCertificate, IdSource.Secure));

        Assert.That(problem.Failure, Is.EqualTo(JoinFailure.WrongCluster));
        Assert.That(_requests, Is.Empty);
    }

    [Test]
    public async Task A_port_where_nothing_listens_is_unreachable()
    {
        using var closed = new ClosedPort();
        var address = closed.Address;

        var problem = await ProblemAsync(address, _token);

        Assert.That(problem.Failure, Is.EqualTo(JoinFailure.Unreachable));
        Assert.That(problem.Message, Does.Contain(address));
    }

    [Test, CancelAfter(60_000)]
    [Category("Slow")]
    public async Task A_slow_manager_is_awaited()
    {
        await using var slow = new SlowRelay((await ManagerAsync()).Address);

        using var identity = await _client.JoinAsync(slow.Address, _token, Host, CancellationToken.None);

        Assert.That(identity.ClusterId, Is.EqualTo(_rig.Pki.ClusterId));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_manager_that_accepts_and_never_answers_is_unreachable_after_the_join_timeout()
    {
        var manager = await ManagerAsync(hangs: true);
        var clock = new FakeTimeProvider();
        clock.Set(TimeProvider.System.GetUtcNow() - clock.GetUtcNow());

        var joining = new JoinClient(clock).JoinAsync(manager.Address, _token, Host, CancellationToken.None);
        await Eventually.True("the join request", () => _requests.Count > 0);
        clock.Advance(TimeSpan.FromMinutes(1));
        var problem = (await Assert.ThrowsAsync<JoinException>(async () => await joining))!;

        Assert.That((problem.Failure, _requests.Count), Is.EqualTo((JoinFailure.Unreachable, 1)));
        Assert.That(problem.Message, Does.Contain("did not respond within 60 s: it may be overloaded"));
    }

    [Test]
    public async Task An_invalid_manager_address_is_reported()
    {
        var problem = await ProblemAsync("not an address", _token);

        Assert.That(problem.Failure, Is.EqualTo(JoinFailure.Unreachable));
        Assert.That(problem.Message, Does.StartWith("\"not an address\" is not a valid manager address"));
    }

    [Test]
    public async Task A_web_server_is_not_a_manager()
    {
        var manager = await _rig.AddManagerAsync();

        var problem = await ProblemAsync(manager.Address, _token);

        Assert.That(problem.Failure, Is.EqualTo(JoinFailure.NotAManager));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_garbled_response_is_reported_as_not_a_manager()
    {
        var manager = await ManagerAsync(answer: [0xc1]);

        Assert.That((await ProblemAsync(manager.Address, _token)).Failure, Is.EqualTo(JoinFailure.NotAManager));
    }

    [Test, CancelAfter(60_000)]
    public async Task Clocks_that_differ_are_named_as_the_reason()
    {
        var manager = await ManagerAsync();
        var client = new JoinClient(new StoppedClock(TimeProvider.System.GetUtcNow().AddYears(-1)));

        var problem = await Assert.ThrowsAsync<JoinException>(
            async () => await client.JoinAsync(manager.Address, _token, Host, CancellationToken.None));

        Assert.That(problem!.Failure, Is.EqualTo(JoinFailure.Clock));
        Assert.That(problem.Message, Does.Contain("clocks"));
        Assert.That(_requests, Is.Empty);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_node_renews_its_certificate_for_a_new_key()
    {
        var manager = await ManagerAsync();

        using var next = await _client.RenewAsync(manager.Address, _rig.Identity, CancellationToken.None);

        Assert.That(next.Certificate.PublicKey.EncodedKeyValue.RawData,
            Is.Not.EqualTo(_rig.Identity.Current.Certificate.PublicKey.EncodedKeyValue.RawData));
    }

    [Test]
    public async Task A_leaving_node_sends_a_leave_request()
    {
        var manager = await _rig.AddManagerAsync();
        PathString path = default;
        manager.Other = context =>
        {
            path = context.Request.Path;
            return Task.CompletedTask;
        };

        await _client.LeaveAsync(manager.Address, _rig.Identity, CancellationToken.None);

        Assert.That(path.Value, Is.EqualTo(ClusterPaths.Leave));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_host_joins_at_the_leader_that_another_manager_names()
    {
        var leader = await ManagerAsync();
        var follower = await FollowerAsync(leader.Address);

        using var identity = await _client.JoinAsync(follower.Address, _token, Host, CancellationToken.None);

        Assert.That(identity.ClusterId, Is.EqualTo(_rig.Pki.ClusterId));
        Assert.That(_requests, Has.Count.EqualTo(1));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_node_renews_and_leaves_at_the_leader_that_another_manager_names()
    {
        var leader = await ManagerAsync();
        var follower = await FollowerAsync(leader.Address);

        using var next = await _client.RenewAsync(follower.Address, _rig.Identity, CancellationToken.None);
        leader.Other = _ => Task.CompletedTask;
        await _client.LeaveAsync(follower.Address, _rig.Identity, CancellationToken.None);

        Assert.That(next.ClusterId, Is.EqualTo(_rig.Pki.ClusterId));
    }

    [Test]
    public async Task The_token_is_not_sent_to_a_named_leader_of_another_cluster()
    {
        using var foreign = new TestPki();
        var received = 0;
        var leader = await _rig.AddManagerAsync();
        leader.Other = async context =>
        {
            if (context.Request.Path == ClusterPaths.Ca)
                await context.Response.WriteAsync(foreign.Ca.CertificatePem);
            else
                Interlocked.Increment(ref received);
        };
        var follower = await FollowerAsync(leader.Address);

        var problem = await ProblemAsync(follower.Address, _token);

        Assert.That(problem.Failure, Is.EqualTo(JoinFailure.WrongCluster));
        Assert.That(received, Is.Zero);
    }

    [Test]
    public async Task Managers_that_name_each_other_are_unavailable()
    {
        var one = await FollowerAsync("");
        var two = await FollowerAsync(one.Address);
        Redirect(one, two.Address);

        var problem = await ProblemAsync(one.Address, _token);

        Assert.That(problem.Failure, Is.EqualTo(JoinFailure.Unavailable));
        Assert.That(problem.Message, Does.Contain("is not the leader"));
    }

    private async Task<ScriptedManager> FollowerAsync(string leader)
    {
        var manager = await _rig.AddManagerAsync();
        Redirect(manager, leader);
        return manager;
    }

    private void Redirect(ScriptedManager manager, string leader) => manager.Other = async context =>
    {
        if (context.Request.Path == ClusterPaths.Ca)
        {
            await context.Response.WriteAsync(_rig.Pki.Ca.CertificatePem);
            return;
        }
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        context.Response.Headers[ClusterPaths.LeaderHeader] = leader;
        await context.Response.WriteAsync("this manager is not the leader");
    };

    private async Task<JoinException> ProblemAsync(string manager, JoinToken token) =>
        (await Assert.ThrowsAsync<JoinException>(
            async () => await _client.JoinAsync(manager, token, Host, CancellationToken.None)))!;

    private async Task<ScriptedManager> ManagerAsync(int status = 200, byte[]? answer = null, bool hangs = false)
    {
        var manager = await _rig.AddManagerAsync();
        manager.Other = async context =>
        {
            if (context.Request.Path == ClusterPaths.Ca)
            {
                await context.Response.WriteAsync(_rig.Pki.Ca.CertificatePem);
                return;
            }
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body);
            context.Response.StatusCode = status;
            if (hangs)
                Respond(context.Request.Path, body.ToArray());
            else if (status != 200)
                await context.Response.WriteAsync("no such token");
            else
                await context.Response.Body.WriteAsync(answer ?? Respond(context.Request.Path, body.ToArray()));
            if (hangs)
                await Task.Delay(TimeSpan.FromSeconds(30), TimeProvider.System, context.RequestAborted)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        };
        return manager;
    }

    private byte[] Respond(PathString path, byte[] body)
    {
        var peer = new PeerIdentity(new NodeId(IdSource.Secure.Next()), NodeRole.Worker, _rig.Pki.ClusterId);
        string request;
        if (path == ClusterPaths.Join)
        {
            _requests.Add(RecordSerializer.Deserialize<JoinRequest>(body));
            request = _requests[^1].CertificateRequest;
        }
        else
        {
            request = RecordSerializer.Deserialize<RenewRequest>(body).CertificateRequest;
        }
        return RecordSerializer.Serialize(new JoinResponse
        {
            NodeId = peer.NodeId,
            ClusterId = peer.ClusterId,
            Certificate = _rig.Pki.Ca.Issue(peer, request, TimeProvider.System.GetUtcNow(), TestPki.Lifetime),
        });
    }
}
