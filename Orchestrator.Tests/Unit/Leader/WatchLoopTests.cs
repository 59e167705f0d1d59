using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Tests.Unit.Leader;

[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class WatchLoopTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly StateStore _store = new();

    [Test]
    public async Task Unrelated_commits_run_no_step_but_a_watched_one_does(CancellationToken ct)
    {
        var seen = Channel.CreateBounded<bool>(10);
        var loop = RunAsync(
            [() => new(OnChange: change => seen.Writer.TryWrite(true) && change.Snapshot.Nodes.ContainsKey("watched"))], ct);
        foreach (var name in new[] { "a", "b", "c" })
        {
            AddNode(name);
            await seen.Reader.ReadAsync(ct);
        }
        Assert.That(loop.IsCompleted, Is.False);
        AddNode("watched");
        await loop;
    }

    [Test]
    public Task A_change_during_a_step_runs_another_step(CancellationToken ct) => RunAsync(
        [() =>
        {
            AddNode("a");
            return new(OnChange: new TableSet(Table.Nodes).IsAffectedBy);
        }], ct);

    [Test]
    public async Task The_end_of_a_job_runs_a_step(CancellationToken ct)
    {
        var job = new TaskCompletionSource();
        var loop = RunAsync([() => new(OnCompletion: [job.Task])], ct);
        Assert.That(loop.IsCompleted, Is.False);
        job.SetResult();
        await loop;
    }

    [Test]
    public async Task Failures_are_retried_with_a_backoff_that_a_success_resets(CancellationToken ct)
    {
        var loop = RunAsync(
            [
                () => Requeue.Retry, () => throw new ProposalException(ProposalFailure.NoLeader, "no leader"),
                () => Requeue.Retry, () => new(TimeSpan.FromMilliseconds(7)), () => Requeue.Retry,
            ], ct);
        foreach (var milliseconds in new[] { 250, 500, 1000, 7, 250 })
        {
            await _time.UntilTimerAsync(TimeSpan.FromMilliseconds(milliseconds));
            _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        }
        await loop;
    }

    private void AddNode(string name) =>
        _store.Apply(_store.Current.Index + 1, Transaction.Of(Change.Create(new Node { Id = new NodeId(name) })));

    /// <summary>Completes at the step after the given ones, in which the Raft log shuts down.</summary>
    private async Task RunAsync(Func<Requeue>[] steps, CancellationToken ct)
    {
        var left = new Queue<Func<Requeue>>(steps);
        var shutdown = new ProposalException(ProposalFailure.ShuttingDown, "shut down");
        var loop = new WatchLoop("test", _store, _time, NullLogger.Instance)
            .RunAsync(_ => Task.FromResult(left.TryDequeue(out var step) ? step() : throw shutdown), ct);
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(loop.Exception?.InnerException, Is.SameAs(shutdown));
    }
}
