using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.LogArchive;

/// <summary>Calls the archive's routes of any manager, over connections that Raft and the sessions do not use.
/// </summary>
public sealed class ArchiveClient(ClusterConnector connector, TimeProvider time) : IDisposable
{
    /// <summary>Enough for a large batch on a slow link.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A new connection presents the current certificate, and replaces one that died silently.</summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(2);

    private readonly Lazy<HttpClient> _client =
        new(() => connector.CreateClient(Timeout.InfiniteTimeSpan, ArchiveBatch.MaxBytes, ConnectionLifetime));

    /// <param name="manager"><c>ip:port</c></param>
    /// <exception cref="IOException">the manager is unreachable or too slow, or cannot store the batch</exception>
    public Task<ArchiveReceipt> SendAsync(string manager, ArchiveBatch batch, CancellationToken ct) =>
        CallAsync<ArchiveBatch, ArchiveReceipt>(manager, ClusterPaths.Archive, batch, ct);

    /// <inheritdoc cref="SendAsync"/>
    public Task<ArchiveBatch> CopyAsync(string manager, ArchiveInventory held, CancellationToken ct) =>
        CallAsync<ArchiveInventory, ArchiveBatch>(manager, ClusterPaths.ArchiveCopy, held, ct);

    public void Dispose()
    {
        if (_client.IsValueCreated)
            _client.Value.Dispose();
    }

    private async Task<TResponse> CallAsync<TRequest, TResponse>(
        string manager, string path, TRequest request, CancellationToken ct)
    {
        using var deadline = new Deadline(CallTimeout, time, ct);
        try
        {
            using var body = new ByteArrayContent(RecordSerializer.Serialize(request));
            using var response = await _client.Value.PostAsync(
                new Uri($"https://{manager}{path}"), body, deadline.Token);
            return response.IsSuccessStatusCode
                ? RecordSerializer.Deserialize<TResponse>(await response.Content.ReadAsByteArrayAsync(deadline.Token))
                : throw new IOException(await response.Content.ReadAsStringAsync(deadline.Token));
        }
        catch (Exception e) when (e is HttpRequestException or UriFormatException or InvalidDataException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            throw new IOException(e.Message, e);
        }
    }
}
