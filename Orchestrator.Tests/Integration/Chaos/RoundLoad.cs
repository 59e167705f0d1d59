namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>Clients that create services without tasks, at any manager that accepts the write.</summary>
internal sealed class RoundLoad : IAsyncDisposable
{
    private const int Clients = 6;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    private static int _keys;

    private readonly CancellationTokenSource _stop = new();
    private readonly ChaosGroup _group;
    private readonly History _history;
    private readonly Task _running;

    public RoundLoad(ChaosGroup group, History history)
    {
        (_group, _history) = (group, history);
        _running = Task.WhenAll(Enumerable.Range(0, Clients).Select(RunAsync));
    }

    /// <summary>Creates a service with a unique name.</summary>
    public static async Task<WriteOutcome> PutAsync(ApiSocket manager, History history, TimeSpan? limit = null)
    {
        var key = $"{history.Story}-{Interlocked.Increment(ref _keys)}";
        history.Services.Try(key);
        var body = ServiceSpecs.Service(key, 0, "sleep", "1");
        var (outcome, _) = await WriteOutcomes.SendAsync(
            manager, HttpMethod.Post, "/services/create", body.ToJsonString(), limit ?? Limit);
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
            if (await PutAsync(_group.Apis[member % _group.Apis.Count], _history) != WriteOutcome.Acknowledged)
                member++; // another member may be the leader
        }
    }
}
