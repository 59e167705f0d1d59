using Orchestrator.Tests.Integration.Chaos;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>Clients that put unique keys sequentially, at any member that accepts the write.</summary>
internal sealed class PeerLoad : IAsyncDisposable
{
    private const int Clients = 6;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    private static int _keys;

    private readonly CancellationTokenSource _stop = new();
    private readonly IPeerGroup _group;
    private readonly History _history;
    private readonly Task _running;

    public PeerLoad(IPeerGroup group, History history)
    {
        (_group, _history) = (group, history);
        _running = Task.WhenAll(Enumerable.Range(0, Clients).Select(RunAsync));
    }

    /// <summary>Puts a unique key.</summary>
    public static async Task<WriteOutcome> PutAsync(
        IPeerGroup group, int member, History history, TimeSpan? limit = null)
    {
        var key = $"{history.Story}-{Interlocked.Increment(ref _keys)}";
        history.Services.Try(key);
        var (url, body) = group.Write(key);
        var (outcome, _) = await WriteOutcomes.SendAsync(
            group.Apis[member], HttpMethod.Post, url, body.ToJsonString(), limit ?? Limit);
        history.Services.Created(key, outcome);
        history.Add(outcome);
        return outcome;
    }

    /// <summary>Completes when every client has received its last response.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _running;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task RunAsync(int client)
    {
        using var pace = new PeriodicTimer(Pace);
        var member = client;
        while (!_stop.IsCancellationRequested)
        {
            await pace.WaitForNextTickAsync(CancellationToken.None);
            if (await PutAsync(_group, member % _group.Apis.Length, _history) != WriteOutcome.Acknowledged)
                member++; // another member may be the leader
        }
    }
}
