using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Manager.Streams;

/// <summary>Sends dial-backs (requests that an agent open a stream to this manager) through the leader.</summary>
/// <param name="currentDispatcher">null unless this manager is the leader</param>
/// <param name="leaderAddress"><c>ip:port</c> of another manager that is the leader; empty when none is known</param>
/// <param name="addressFor"><c>ip:port</c> at which a node reaches this manager</param>
internal sealed class DialBackSender(
    LiveIdentity identity, TimeProvider time, Func<Dispatcher?> currentDispatcher, Func<string> leaderAddress,
    Func<NodeId, string> addressFor) : IDisposable
{
    /// <summary>Short enough to try a silently failed leader's successor before the stream times out.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    private readonly HttpClient _client = ClusterConnector.ForNode(identity, time).CreateClient(CallTimeout);

    public async Task<DialBackOutcome> SendAsync(NodeId node, string streamId, CancellationToken ct)
    {
        var dialBack = new DialBackMessage { StreamId = streamId };
        if (currentDispatcher() is { } dispatcher)
            return dispatcher.SendDialBack(node, dialBack);
        if (leaderAddress() is not { Length: > 0 } leader)
            return DialBackOutcome.NoLeader;
        var request = new DialBackRequest { NodeId = node, DialBack = dialBack with { Manager = addressFor(node) } };
        try
        {
            using var body = new ByteArrayContent(RecordSerializer.Serialize(request));
            using var response = await _client.PostAsync(new Uri($"https://{leader}{ClusterPaths.Invite}"), body, ct);
            if (!response.IsSuccessStatusCode)
                return DialBackOutcome.NoLeader;
            var content = await response.Content.ReadAsByteArrayAsync(ct);
            return RecordSerializer.Deserialize<DialBackResponse>(content).Outcome;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or ObjectDisposedException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            return DialBackOutcome.NoLeader;
        }
    }

    public void Dispose() => _client.Dispose();
}
