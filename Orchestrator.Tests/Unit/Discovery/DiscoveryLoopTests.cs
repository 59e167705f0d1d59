using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Discovery;

namespace Orchestrator.Tests.Unit.Discovery;

[CancelAfter(60_000)]
public sealed class DiscoveryLoopTests
{
    [Test]
    public async Task Hanging_and_false_entries_do_not_block_a_true_one(CancellationToken ct)
    {
        var problem = await Search("192.0.2.[1:100]").RunAsync(async (address, attempt) =>
        {
            if (address.EndsWith("0:2377", StringComparison.Ordinal))
                return new SearchFailure(SearchStage.OtherCa, "another cluster");
            if (address != "192.0.2.77:2377")
                await new TaskCompletionSource().Task.WaitAsync(attempt);
            return null;
        }, ct);
        Assert.That(problem, Is.Null);
    }

    [Test]
    public async Task The_refusal_of_a_true_manager_is_reported_before_other_failures(CancellationToken ct)
    {
        var problem = await Search("192.0.2.[1:9]").RunAsync((address, _) => Task.FromResult<SearchFailure?>(
            address == "192.0.2.5:2377" ? new(SearchStage.Verified, "wrong token") : new(SearchStage.OtherCa, "a stranger")), ct);
        Assert.That(problem, Is.EqualTo("wrong token"));
    }

    [Test]
    public async Task Rounds_back_off_until_a_watched_file_changes(CancellationToken ct)
    {
        using var directory = new TemporaryDirectory();
        var time = new FakeTimeProvider();
        var retry = new SearchRetry(
            "join", new Backoff(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(4), Jitter: 0), [directory.Child("token")], time, NullLogger.Instance);
        var rounds = new ConcurrentQueue<double>();
        var start = time.GetTimestamp();
        var running = retry.RunAsync(() => rounds.Count < 7, _ =>
        {
            rounds.Enqueue(time.GetElapsedTime(start).TotalSeconds);
            return rounds.Count == 2 ? throw new InvalidOperationException("a bug") : Task.FromResult<string?>("no token");
        }, ct);

        await AdvanceAsync(time, seconds: 12);
        Assert.That(retry.Problem, Is.EqualTo("no token"));
        await File.WriteAllTextAsync(directory.Child("token"), "x", ct);
        await AdvanceAsync(time, seconds: 1);
        time.Advance(SearchRetry.PollInterval);
        await running;

        Assert.That(string.Join(' ', rounds), Is.EqualTo("0 1 3 7 11 12.5 13.5"));
        Assert.That(retry.Problem, Is.Empty);
    }

    [Test]
    public async Task A_manager_renews_its_entry_through_an_outage_and_removes_it_when_demoted(CancellationToken ct)
    {
        var time = new FakeTimeProvider();
        var registry = new RecordingRegistry();
        ManagerRegistration? wanted = null;
        var loop = new RegistrationLoop(registry, () => wanted, TimeSpan.FromSeconds(30), time, NullLogger.Instance);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var running = loop.RunAsync(stop.Token);

        await AdvanceAsync(time, seconds: 5);
        Assert.That(registry.Calls, Is.Empty, "a worker");
        wanted = new ManagerRegistration("n1", "192.0.2.1:2377");
        await AdvanceAsync(time, seconds: 21);
        Assert.That(string.Join(' ', registry.Calls), Is.EqualTo("+n1 +n1 +n1"));

        registry.IsDown = true;
        await AdvanceAsync(time, seconds: 60);
        Assert.That(loop.Problem, Is.EqualTo("down"));
        registry.IsDown = false;
        await AdvanceAsync(time, seconds: 10);
        Assert.That(loop.Problem, Is.Empty);

        registry.Calls.Clear();
        wanted = null;
        await AdvanceAsync(time, seconds: 30);
        Assert.That(registry.Calls.Single(), Is.EqualTo("-n1"));
        await stop.CancelAsync();
        Assert.That(() => running, Throws.InstanceOf<OperationCanceledException>());
    }

    private static ManagerSearch Search(string list) => new(
        DiscoverySources.Create(DiscoverySettings.Parse($"nodes://{list}"), Core.Plugins.NoPlugins.Instance, TimeProvider.System),
        list, TimeProvider.System);

    /// <summary>Returns when the loop waits again.</summary>
    private static async Task AdvanceAsync(FakeTimeProvider time, int seconds)
    {
        await time.UntilTimerAsync(SearchRetry.PollInterval);
        for (var passed = TimeSpan.Zero; passed.TotalSeconds < seconds; passed += SearchRetry.PollInterval)
        {
            time.Advance(SearchRetry.PollInterval);
            await time.UntilTimerAsync(SearchRetry.PollInterval);
        }
    }

    private sealed class RecordingRegistry : IManagerRegistry
    {
        public ConcurrentQueue<string> Calls { get; } = new();

        public bool IsDown { get; set; }

        public Task<bool> RegisterAsync(ManagerRegistration entry, CancellationToken ct)
        {
            Calls.Enqueue($"+{entry.NodeId}");
            return IsDown ? throw new DiscoveryException("down") : Task.FromResult(true);
        }

        public Task DeregisterAsync(ManagerRegistration entry, CancellationToken ct)
        {
            Calls.Enqueue($"-{entry.NodeId}");
            return Task.CompletedTask;
        }
    }
}
