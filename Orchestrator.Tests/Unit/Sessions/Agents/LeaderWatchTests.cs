using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Support.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Sessions.Agents;

/// <summary>An agent learns of a new leader from other managers, long before pings to the old one time out.</summary>
[TestFixture]
internal sealed class LeaderWatchTests
{
    private const ulong Term = 5;

    /// <summary>Long enough that no ping or heartbeat occurs during a test.</summary>
    private static readonly TimeSpan NoPing = TimeSpan.FromMinutes(10);

    private Channel<LeaderPoll> _polls = null!;
    private AgentRig _rig = null!;
    private ScriptedManager _first = null!;
    private ScriptedManager _second = null!;
    private Relay _relay = null!;

    [SetUp]
    public async Task SetUp()
    {
        _polls = Channel.CreateBounded<LeaderPoll>(100);
        _rig = new AgentRig();
        _first = await _rig.AddManagerAsync();
        _second = await _rig.AddManagerAsync();
        _relay = new Relay(_first.Address);
        _second.Other = HandlePollAsync;
        _first.Settings = new SessionSettings
        {
            HeartbeatPeriod = NoPing, Term = Term, Managers = [_relay.Address, _second.Address],
        };
    }

    [TearDown]
    public async Task TearDown()
    {
        await _rig.DisposeAsync();
        await _relay.DisposeAsync();
    }

    [Test]
    public async Task An_agent_leaves_an_unresponsive_leader_as_soon_as_another_is_elected()
    {
        await ConnectAsync();
        var poll = await NextPollAsync();
        Assert.That(poll.Query, Is.EqualTo($"?{ClusterPaths.AfterTerm}={Term}"));
        _relay.Freeze();
        _second.Settings = _first.Settings with { Term = Term + 1 }; // the agent refuses a leader of an earlier term

        poll.Answer.SetResult(new LeaderInfo { Term = Term + 1, Address = _second.Address });

        await (await _second.SessionAsync()).HearAsync<AgentHello>();
        await _relay.AgentHungUp.WaitAsync(TimeSpan.FromSeconds(20));
    }

    [TestCase(Term)]
    [TestCase(Term - 1)]
    public async Task A_leader_of_no_later_term_is_not_followed(ulong term)
    {
        var session = await ConnectAsync();
        var poll = await NextPollAsync();

        poll.Answer.SetResult(new LeaderInfo { Term = term, Address = _second.Address });

        await NextPollAsync();
        await session.SendAsync(Tests.Support.Builders.Assignments.Complete(1, Tests.Support.Builders.Assignments.Of()));
        await session.HearAsync<AgentStatusReport>();
    }

    [TestCase("")]
    [TestCase("no address")]
    public async Task What_is_no_address_is_not_followed(string address)
    {
        var session = await ConnectAsync();
        var poll = await NextPollAsync();

        poll.Answer.SetResult(new LeaderInfo { Term = Term + 1, Address = address });

        await NextPollAsync();
        Assert.That(session.Ended.IsCompleted, Is.False);
    }

    [Test]
    public async Task A_failed_leader_poll_does_not_end_the_session()
    {
        _second.Other = async context =>
        {
            await _polls.Writer.WriteAsync(new LeaderPoll(""));
            context.Response.StatusCode = StatusCodes.Status404NotFound;
        };
        var session = await ConnectAsync();
        await NextPollAsync();
        await NextPollAsync();

        Assert.That(session.Ended.IsCompleted, Is.False);
    }

    [Test]
    public async Task Ending_the_session_cancels_the_leader_poll()
    {
        var session = await ConnectAsync();
        var poll = await NextPollAsync();

        await _rig.StopAsync();

        await session.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        await poll.GivenUp.Task.WaitAsync(TimeSpan.FromSeconds(20));
    }

    private async Task<RunningManager> ConnectAsync()
    {
        _rig.Start(_relay.Address);
        return await _first.SessionAsync();
    }

    private async Task<LeaderPoll> NextPollAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        return await _polls.Reader.ReadAsync(limit.Token);
    }

    private async Task HandlePollAsync(HttpContext context)
    {
        Assert.That(context.Request.Path.Value, Is.EqualTo(ClusterPaths.Leader));
        var poll = new LeaderPoll(context.Request.QueryString.Value!);
        context.RequestAborted.Register(() => poll.GivenUp.TrySetResult());
        await _polls.Writer.WriteAsync(poll);
        var answer = await poll.Answer.Task.WaitAsync(context.RequestAborted);
        await context.Response.Body.WriteAsync(RecordSerializer.Serialize(answer), context.RequestAborted);
    }

    private sealed record LeaderPoll(string Query)
    {
        public TaskCompletionSource<LeaderInfo> Answer { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource GivenUp { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
