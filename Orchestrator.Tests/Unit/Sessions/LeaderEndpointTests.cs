using System.Net;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

/// <summary>Any manager serves the long poll by which nodes learn of a new leader.</summary>
[CancelAfter(60_000)]
public sealed class LeaderEndpointTests
{
    private TaskCompletionSource<LeaderInfo?> nextLeader = null!;
    private TaskCompletionSource<ulong> requested = null!;
    private TaskCompletionSource canceled = null!;
    private ManagerUnderTest manager = null!;
    private NodeIdentity node = null!;

    [SetUp]
    public async Task SetUp()
    {
        nextLeader = new(TaskCreationOptions.RunContinuationsAsynchronously);
        requested = new(TaskCreationOptions.RunContinuationsAsynchronously);
        canceled = new(TaskCreationOptions.RunContinuationsAsynchronously);
        manager = await ManagerUnderTest.StartAsync();
        manager.Leading = null;
        manager.NextLeader = (term, ct) =>
        {
            requested.TrySetResult(term);
            ct.Register(() => canceled.TrySetResult());
            return nextLeader.Task.WaitAsync(ct);
        };
        node = manager.AddNode();
    }

    [TearDown]
    public async Task TearDown()
    {
        await manager.DisposeAsync();
        node.Dispose();
    }

    [Test]
    public async Task The_poll_returns_when_there_is_a_leader_of_a_later_term(CancellationToken ct)
    {
        var notice = new LeaderInfo { Term = 8, Address = "10.0.0.3:2377" };
        using var client = manager.ClientOf(node);
        var pending = GetAsync(client, "7", ct);
        Assert.That(await requested.Task.WaitAsync(ct), Is.EqualTo(7));
        Assert.That(pending.IsCompleted, Is.False);
        nextLeader.SetResult(notice);
        using var response = await pending;
        var body = await response.Content.ReadAsByteArrayAsync(ct);
        Assert.That(RecordSerializer.Deserialize<LeaderInfo>(body), Is.EqualTo(notice));
    }

    [Test]
    public async Task A_manager_outside_the_Raft_group_responds_with_503(CancellationToken ct)
    {
        nextLeader.SetResult(null);
        using var client = manager.ClientOf(node);
        using var response = await GetAsync(client, "7", ct);
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.ServiceUnavailable));
    }

    [TestCase("")]
    [TestCase("-1")]
    [TestCase("seven")]
    public async Task An_invalid_term_is_rejected(string term, CancellationToken ct)
    {
        using var client = manager.ClientOf(node);
        using var response = await GetAsync(client, term, ct);
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.BadRequest));
    }

    [Test]
    public async Task A_leader_poll_without_a_node_certificate_is_forbidden(CancellationToken ct)
    {
        using var client = manager.ClientOf(null);
        using var response = await GetAsync(client, "7", ct);
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.Forbidden));
    }

    [Test]
    public async Task The_poll_is_canceled_when_the_agent_disconnects(CancellationToken ct)
    {
        using var client = manager.ClientOf(node);
        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var pending = GetAsync(client, "7", leaving.Token);
        await requested.Task.WaitAsync(ct);
        await leaving.CancelAsync();
        Assert.That(() => pending, Throws.InstanceOf<OperationCanceledException>());
        await canceled.Task.WaitAsync(ct);
    }

    private static Task<HttpResponseMessage> GetAsync(HttpClient client, string term, CancellationToken ct) =>
        client.GetAsync(new Uri($"{ClusterPaths.Leader}?{ClusterPaths.AfterTerm}={term}", UriKind.Relative), ct);
}
