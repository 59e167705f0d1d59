using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Sessions;

public interface ILeaderViewSource
{
    /// <param name="nodes">the leader first requests a confirmation from these, and awaits it briefly</param>
    /// <returns>null if no leader responds</returns>
    Task<LeaderView?> ReadAsync(ImmutableArray<NodeId> nodes, CancellationToken ct);

    /// <inheritdoc cref="Dispatcher.NodesBehind"/>
    /// <returns>null if no leader responds</returns>
    Task<IReadOnlyList<NodeId>?> NodesBehindAsync(ulong index, CancellationToken ct);
}

/// <summary>Reads the <see cref="LeaderView"/> on any manager.</summary>
/// <param name="getDispatcher">null unless this manager is the leader</param>
/// <param name="leaderAddress"><c>ip:port</c> of another manager that is the leader; empty when none is known</param>
internal sealed class LeaderViewSource(
    LiveIdentity identity, TimeProvider time, Func<Dispatcher?> getDispatcher, Func<string> leaderAddress)
    : ILeaderViewSource, IDisposable
{
    private const int MaxBytes = 16 * 1024 * 1024;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    private readonly HttpClient _client = ClusterConnector.ForNode(identity, time).CreateClient(CallTimeout, MaxBytes);

    public async Task<LeaderView?> ReadAsync(ImmutableArray<NodeId> nodes, CancellationToken ct)
    {
        if (getDispatcher() is { } dispatcher)
            return await dispatcher.Confirmations.ReadAsync(nodes, ct);
        if (await FetchAsync(new() { Nodes = nodes }, ct) is not { } view)
            return null;
        var until = view.Nodes.ToDictionary(node => node.Id, node => node.Until);
        return new(view.Now, view.Index, until) { TermStart = view.TermStart };
    }

    public async Task<IReadOnlyList<NodeId>?> NodesBehindAsync(ulong index, CancellationToken ct) =>
        getDispatcher()?.NodesBehind(index) ?? (await FetchAsync(new() { RoutesIndex = index }, ct))?.Behind;

    public void Dispose() => _client.Dispose();

    private async Task<LeaderViewResponse?> FetchAsync(LeaderViewRequest request, CancellationToken ct)
    {
        if (leaderAddress() is not { Length: > 0 } leader)
            return null;
        try
        {
            using var body = new ReadOnlyMemoryContent(RecordSerializer.Serialize(request));
            using var response =
                await _client.PostAsync(new Uri($"https://{leader}{ClusterPaths.LeaderView}"), body, ct);
            return response.IsSuccessStatusCode
                ? RecordSerializer.Deserialize<LeaderViewResponse>(await response.Content.ReadAsByteArrayAsync(ct))
                : null;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidDataException
            or ObjectDisposedException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            return null;
        }
    }
}
