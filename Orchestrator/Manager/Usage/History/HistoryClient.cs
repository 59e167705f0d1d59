using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Usage.History;

/// <summary>Requests <see cref="HistoryExchange.Route"/>, over connections that Raft does not use.</summary>
internal sealed class HistoryClient(ClusterConnector connector, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(20);

    /// <summary>A new connection presents the current certificate, and replaces one that died silently.</summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(2);

    private HttpClient? _client;

    /// <param name="manager"><c>ip:port</c></param>
    /// <exception cref="IOException">the manager is unreachable or too slow</exception>
    public async Task<byte[]> FetchAsync(string manager, HistoryRequest request, CancellationToken ct)
    {
        using var deadline = new Deadline(CallTimeout, time, ct);
        try
        {
            using var body = new ByteArrayContent(RecordSerializer.Serialize(request));
            using var response = await (_client ??= Connect()).PostAsync(
                new Uri($"https://{manager}{HistoryExchange.Route}"), body, deadline.Token);
            return await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(deadline.Token);
        }
        catch (Exception e) when (e is HttpRequestException or UriFormatException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            throw new IOException(e.Message, e);
        }
    }

    public void Dispose() => _client?.Dispose();

    private HttpClient Connect() =>
        connector.CreateClient(Timeout.InfiniteTimeSpan, HistoryExchange.MaxResponseBytes, ConnectionLifetime);
}
