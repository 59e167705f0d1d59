using System.Threading.Channels;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PullFallbackTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Channel<string> _pulls = Channel.CreateUnbounded<string>();
    private readonly Channel<string> _copies = Channel.CreateUnbounded<string>();

    [TestCase("", "no peer", "", 1)]
    [TestCase("denied", "", "", 0)]
    [TestCase("denied", "no peer", "denied; no peer", 0)]
    public async Task A_copy_is_requested_only_after_a_failed_pull(string pull, string copy, string result, int unusedCopies)
    {
        _pulls.Writer.TryWrite(pull);
        _copies.Writer.TryWrite(copy);
        Assert.That((await RunAsync(new(_time)), _copies.Reader.Count), Is.EqualTo((result, unusedCopies)));
    }

    [Test]
    public async Task A_copy_replaces_a_pull_that_has_stalled()
    {
        var fallback = new PullFallback(_time);
        _copies.Writer.TryWrite("");
        var running = RunAsync(fallback);
        fallback.ReportProgress("app");
        await _time.UntilTimerAsync(TimeSpan.FromSeconds(30));
        _time.Advance(TimeSpan.FromSeconds(30));
        Assert.That(await running, Is.Empty);
    }

    [Test]
    public async Task The_failed_way_is_retried_while_the_other_hangs([Values] bool registryHangs)
    {
        var failing = (registryHangs ? _copies : _pulls).Writer;
        failing.TryWrite("unavailable");
        failing.TryWrite("");
        var running = RunAsync(new(_time));
        if (registryHangs)
            _time.Advance(TimeSpan.FromSeconds(15));
        await _time.UntilTimerAsync(TimeSpan.FromMinutes(1));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.That(await running, Is.Empty);
    }

    private Task<string> RunAsync(PullFallback fallback) => fallback
        .RunAsync("app", ct => _pulls.Reader.ReadAsync(ct).AsTask(), ct => _copies.Reader.ReadAsync(ct).AsTask(), default)
        .WaitAsync(Eventually.Patience);
}
