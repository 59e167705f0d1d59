using Orchestrator.Control.Usage;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Usage;

/// <summary>Fetches the leader's usage snapshot for a follower. Callers share one fetch and its result.</summary>
/// <param name="leaderAddress"><c>ip:port</c> of another manager that is the leader; empty when none is known</param>
internal sealed class UsageRelay(LiveIdentity identity, TimeProvider time, Func<string> leaderAddress) : IDisposable
{
    private const int MaxBytes = 256 * 1024 * 1024;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MinLifetime = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HttpClient _client = ClusterConnector.ForNode(identity, time).CreateClient(CallTimeout, MaxBytes);
    private Task<Fetched>? _fetch;

    /// <returns><see cref="UsageSnapshot.Empty"/> if the leader does not respond in time</returns>
    public async Task<UsageSnapshot> ReadAsync(CancellationToken ct)
    {
        Task<Fetched> fetch;
        lock (_gate)
            fetch = _fetch is { IsFaulted: false } ? _fetch : _fetch = FetchAsync();
        var isCached = fetch.IsCompleted;
        var (snapshot, at) = await fetch.WaitAsync(ct);
        var age = time.GetElapsedTime(at);
        if (!isCached || age < MinLifetime || age < snapshot.Period / 2)
            return snapshot;
        // The cached snapshot has expired. Only the first caller to notice starts a new fetch.
        lock (_gate)
            fetch = _fetch == fetch ? _fetch = FetchAsync() : _fetch;
        return (await fetch.WaitAsync(ct)).Snapshot;
    }

    public void Dispose() => _client.Dispose();

    private async Task<Fetched> FetchAsync()
    {
        var snapshot = UsageSnapshot.Empty;
        try
        {
            if (leaderAddress() is { Length: > 0 } leader)
            {
                using var response = await _client.PostAsync(
                    new Uri($"https://{leader}{ClusterPaths.Usage}"), content: null, CancellationToken.None);
                if (response.IsSuccessStatusCode)
                    snapshot = RecordSerializer.Deserialize<UsageTransfer>(
                        await response.Content.ReadAsByteArrayAsync(CancellationToken.None)).ToSnapshot();
            }
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidDataException
            or ObjectDisposedException or OperationCanceledException)
        {
            // The usage is unknown until the next fetch.
        }
        return new(snapshot, time.GetTimestamp());
    }

    private sealed record Fetched(UsageSnapshot Snapshot, long At);
}
