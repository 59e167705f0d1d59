using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Webhooks;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Leader.Webhooks;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Problems;

/// <summary>The signals that do not depend on the event history.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class AlarmTests : IDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private ApiHost _host = null!;
    private HookReceiver _receiver = null!;
    private WebhookSender _sender = null!;

    private WebhookContext Context => new(_host.Store, _host.Proposer, _sender, _clock);

    private string[] Received => [.. _receiver.Events.Select(one => (string)one.Json["type"]!)];

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _receiver = await HookReceiver.StartAsync();
        _sender = new WebhookSender(() => [], TimeProvider.System);
    }

    public void Dispose() => _sender.Dispose();

    [TearDown]
    public async Task StopAsync()
    {
        await _receiver.DisposeAsync();
        await _host.DisposeAsync();
    }

    [Test]
    public async Task One_surviving_manager_reports_the_loss_of_quorum_and_its_end()
    {
        Assert.That((await CreateAsync("--event", "problem.*")).ExitCode, Is.Zero);
        // As after a restart, only the log has the webhook.
        var restarted = new WebhookContext(new StateStore(), _host.Proposer, _sender, _clock);
        QuorumAlarm[] alarms =
        [
            new(restarted, _host.Group, new("m1"), _ => Task.FromResult(_host.State)),
            new(Context, _host.Group, new("m2"), _ => Task.FromResult(_host.State)),
        ];
        GroupMember[] members = [.. Enumerable.Range(1, 5).Select(number => FakeGroup.Member($"m{number}", number <= 2))];
        _host.Group.Status = FakeGroup.Of(null, members);
        await StepAsync(TimeSpan.Zero);
        await StepAsync(QuorumAlarm.Delay / 2);
        Assert.That(_receiver.Tries, Is.Zero);

        _receiver.IsDown = true;
        await StepAsync(QuorumAlarm.Delay);
        _receiver.IsDown = false;
        await StepAsync(QuorumAlarm.Delay);
        await StepAsync(QuorumAlarm.Delay);
        _host.Group.Status = FakeGroup.Of("m1", [.. members.Select(member => member with { IsReachable = true })]);
        await StepAsync(TimeSpan.Zero);
        await StepAsync(TimeSpan.Zero);
        Assert.That(Received, Is.EqualTo(["swarmnet.problem.open", "swarmnet.problem.resolve"]));
        Assert.That(_receiver.Events.Select(one => one.Id), Is.Unique);

        async Task StepAsync(TimeSpan after)
        {
            _clock.Advance(after);
            foreach (var alarm in alarms)
                await alarm.StepAsync(default);
        }
    }

    [TestCase("m2", 1)]
    [TestCase("m1", 0)] // a follower may only lack connections to the other followers
    public async Task A_leader_reports_that_too_few_managers_store_changes(string leader, int events)
    {
        Assert.That((await CreateAsync("--event", "problem.*")).ExitCode, Is.Zero);
        var alarm = new QuorumAlarm(Context, _host.Group, new("m2"), _ => Task.FromResult(_host.State));
        _host.Group.Status = FakeGroup.Of(leader, [.. Enumerable.Range(1, 5).Select(number => FakeGroup.Member($"m{number}", number <= 2))]);
        await alarm.StepAsync(default);
        _clock.Advance(QuorumAlarm.Delay);
        await alarm.StepAsync(default);
        Assert.That(Received, Has.Length.EqualTo(events));
    }

    [Test]
    public async Task A_second_loss_of_quorum_is_a_new_event_although_a_webhook_missed_the_end_of_the_first()
    {
        await using var added = await HookReceiver.StartAsync();
        Assert.That((await CreateAsync("--event", "problem.*")).ExitCode, Is.Zero);
        var alarm = new QuorumAlarm(Context, _host.Group, new("m1"), _ => Task.FromResult(_host.State));
        var healthy = _host.Group.Status;
        var lost = FakeGroup.Of(null, [.. Enumerable.Range(1, 3).Select(number => FakeGroup.Member($"m{number}", number == 1))]);
        await StayAsync(lost);
        _receiver.IsDown = true;
        await StayAsync(healthy);
        Assert.That((await CreateAsync("added", added, ["--event", "problem.*"])).ExitCode, Is.Zero);

        await StayAsync(lost);
        _receiver.IsDown = false;
        await StayAsync(healthy);

        Assert.That(Received, Is.EqualTo(["swarmnet.problem.open", "swarmnet.problem.resolve"]));
        Assert.That(added.Events.Select(one => (string)one.Json["type"]!), Is.EqualTo(Received));
        Assert.That(added.Events.First().Id, Is.Not.EqualTo(_receiver.Events.First().Id));

        async Task StayAsync(GroupStatus status)
        {
            _host.Group.Status = status;
            await alarm.StepAsync(default);
            _clock.Advance(QuorumAlarm.Delay);
            await alarm.StepAsync(default);
        }
    }

    [Test]
    public async Task The_heartbeat_stops_without_a_quorum()
    {
        Assert.That((await CreateAsync("--heartbeat", "1m")).ExitCode, Is.Zero);
        using var end = new CancellationTokenSource();
        var loop = new HeartbeatLoop(Context, NullLogger.Instance).RunAsync(end.Token);
        await _clock.UntilTimerAsync(TimeSpan.FromMinutes(1));
        _clock.Advance(TimeSpan.FromMinutes(1));
        await _clock.UntilTimerAsync(TimeSpan.FromMinutes(1));
        _host.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.Overloaded, "no quorum");
        _clock.Advance(TimeSpan.FromMinutes(1));
        await _clock.UntilTimerAsync(TimeSpan.FromSeconds(10));
        await end.CancelAsync();
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(Received, Is.EqualTo(["swarmnet.cluster.heartbeat", "swarmnet.cluster.heartbeat"]));
    }

    [Test]
    public async Task A_heartbeat_that_is_not_delivered_shows_its_error_until_one_is()
    {
        Assert.That((await CreateAsync("--heartbeat", "1m")).ExitCode, Is.Zero);
        _receiver.IsDown = true;
        using var end = new CancellationTokenSource();
        var loop = new HeartbeatLoop(Context, NullLogger.Instance).RunAsync(end.Token);
        await _clock.UntilTimerAsync(TimeSpan.FromSeconds(10));
        Assert.That(WebhookMapper.ToDto(_host.State.EventWebhooks.Values.Single()).Problem, Is.Not.Null);
        _receiver.IsDown = false;
        _clock.Advance(TimeSpan.FromSeconds(10));
        await _clock.UntilTimerAsync(TimeSpan.FromMinutes(1));
        Assert.That(WebhookMapper.ToDto(_host.State.EventWebhooks.Values.Single()).Problem, Is.Null);
        await end.CancelAsync();
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [TestCase("from 1s to 24h", "--heartbeat", "10ms")]
    [TestCase("a second webhook", "--heartbeat", "1m", "--event", "*")]
    [TestCase("payload cloudevents", "--heartbeat", "1m", "--payload", "slack")]
    public async Task A_heartbeat_that_could_mislead_its_monitor_is_refused(string message, params string[] options) =>
        Assert.That((await CreateAsync(options)).Error, Does.Contain(message));

    [Test]
    public async Task A_test_message_ignores_the_filters_and_reports_the_response()
    {
        Assert.That((await CreateAsync("--event", "problem.*", "--filter", "service=web")).ExitCode, Is.Zero);
        string[] test = ["-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), "webhook", "test", "hook"];
        var accepted = await CliRun.RunAsync(test);
        Assert.That((accepted.ExitCode, accepted.Out[..6]), Is.EqualTo((0, "HTTP 2")), accepted.Error);
        await CliRun.RunAsync(test);
        Assert.That(Received, Is.EqualTo(["swarmnet.webhook.test", "swarmnet.webhook.test"]));
        Assert.That(_receiver.Events.Select(one => one.Id), Is.Unique.And.All.StartsWith("test-"));

        _receiver.IsDown = true;
        var rejected = await CliRun.RunAsync(test);
        Assert.That((rejected.ExitCode, rejected.Error.Contains("not delivered")), Is.EqualTo((1, true)), rejected.Error);
        Assert.That(_host.State.EventWebhooks.Values.Single().Progress.Blocking, Is.Null);
    }

    private Task<CliOutcome> CreateAsync(params string[] options) => CreateAsync("hook", _receiver, options);

    private Task<CliOutcome> CreateAsync(string name, HookReceiver receiver, string[] options) => CliRun.RunAsync(
    [
        "-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), "webhook", "create", "--allow-local",
        "--url", receiver.Url, .. options, name,
    ]);
}
