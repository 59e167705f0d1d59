using Orchestrator.Core.Primitives;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Raft.Transport;

/// <summary>Queries another manager's peer connectivity and clock.</summary>
public sealed class PeerProbe(ClusterConnector connector, TimeProvider time)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    /// <param name="address"><c>ip:port</c></param>
    /// <returns>null on a timeout, an error or an invalid response</returns>
    public async Task<ProbedPeer?> QueryAsync(string address, CancellationToken ct)
    {
        using var deadline = new Deadline(ProbeTimeout, time, ct);
        try
        {
            using var client = connector.CreateClient(Timeout.InfiniteTimeSpan, PeerLinks.MaxBytes);
            client.BaseAddress = new Uri($"https://{address}");
            // The first request includes the handshake, so only the second is timed.
            await client.GetByteArrayAsync(new Uri(PeerLinks.Path, UriKind.Relative), deadline.Token);
            var start = time.GetTimestamp();
            var body = await client.GetByteArrayAsync(new Uri(PeerLinks.Path, UriKind.Relative), deadline.Token);
            var roundTrip = time.GetElapsedTime(start);
            var links = RecordSerializer.Deserialize<PeerLinks>(body);
            return new ProbedPeer(links, links.Now - (time.GetUtcNow() - (roundTrip / 2)), roundTrip);
        }
        catch (Exception e) when (e is HttpRequestException or InvalidDataException or UriFormatException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            return null;
        }
    }
}

/// <param name="ClockOffset">the peer's clock offset from the local clock, assuming symmetric latency</param>
public sealed record ProbedPeer(PeerLinks Links, TimeSpan ClockOffset, TimeSpan RoundTrip);
