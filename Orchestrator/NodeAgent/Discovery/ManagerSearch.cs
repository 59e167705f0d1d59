using System.Collections.Concurrent;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Tries a source's addresses concurrently, so that wrong or hanging ones cannot block the rest.</summary>
internal sealed class ManagerSearch(IDiscoverySource source, string url, TimeProvider time)
{
    private const int MaxAddressesPerName = 16;

    private readonly Randomness _random = new();

    /// <summary>Runs one round. The first success cancels the other attempts.</summary>
    /// <param name="attempt">receives <c>ip:port</c>, must have a timeout, and returns null on success</param>
    /// <returns>null on success, else the most informative failure</returns>
    public async Task<string?> RunAsync(
        Func<string, CancellationToken, Task<SearchFailure?>> attempt, CancellationToken ct)
    {
        DiscoveredAddresses listed;
        try
        {
            listed = await source.ListAsync(ct);
        }
        catch (DiscoveryException e)
        {
            return $"cannot read {url}: {e.Message}";
        }
        var ignored = listed.Ignored.Length > 0 ? $" (ignored: {listed.Ignored})" : "";
        if (listed.Addresses.IsEmpty)
            return $"{url} lists no managers{ignored}";

        // A new random order in each round: no entry is always last, and nodes spread over the managers.
        var entries = listed.Addresses.OrderBy(_ => _random.Next()).Take(AddressList.MaxAddresses).ToArray();
        var failures = new ConcurrentQueue<SearchFailure>();
        using var done = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var options = new ParallelOptions { MaxDegreeOfParallelism = 128, CancellationToken = done.Token };
        try
        {
            await Parallel.ForEachAsync(entries, options, TryEntryAsync);
        }
        catch (OperationCanceledException) when (done.IsCancellationRequested)
        {
            // A success, or the caller's cancellation.
        }
        ct.ThrowIfCancellationRequested();
        if (done.IsCancellationRequested)
            return null;
        // Sorted, so that an unchanged situation gives the same text, which is then logged only once.
        var best = failures.OrderByDescending(failure => failure.Stage)
            .ThenBy(failure => failure.Message, StringComparer.Ordinal).FirstOrDefault();
        return best?.Stage == SearchStage.Verified
            ? best.Message
            : $"no manager of the cluster responded at any address from {url} ({entries.Length} tried){ignored}: "
                + best?.Message;

        async ValueTask TryEntryAsync(string entry, CancellationToken token)
        {
            try
            {
                var addresses = await DnsSource.ResolveAsync(entry, time, token);
                await Task.WhenAll(addresses.Take(MaxAddressesPerName).Select(async address =>
                {
                    if (await attempt(address, token) is { } failure)
                        failures.Enqueue(failure);
                    else
                        await done.CancelAsync();
                }));
            }
            catch (DiscoveryException e)
            {
                failures.Enqueue(new SearchFailure(SearchStage.Unreachable, e.Message));
            }
        }
    }
}

/// <summary>How far an attempt got.</summary>
internal enum SearchStage
{
    Unreachable,

    /// <summary>A server responded, but it is not a manager with a trusted certificate.</summary>
    Untrusted,

    /// <summary>A manager of another CA, or of another Raft group, responded.</summary>
    OtherCa,

    /// <summary>A manager of this cluster responded.</summary>
    Verified,
}

internal sealed record SearchFailure(SearchStage Stage, string Message);
