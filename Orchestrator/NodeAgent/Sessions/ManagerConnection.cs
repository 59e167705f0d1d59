using System.Net;
using System.Net.Http.Headers;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>One HTTP/2 connection to one manager, with the session and its log streams on it.</summary>
/// <param name="address"><c>ip:port</c></param>
/// <param name="ping">the idle time before a keep-alive ping, and the timeout for its response</param>
internal sealed class ManagerConnection(
    string address, ClusterConnector connector, TimeSpan ping, TimeSpan connectTimeout) : IDisposable
{
    private readonly HttpClient _client = connector.CreateStreamingClient(address, ping, connectTimeout);

    public string Address { get; } = address;

    /// <summary>Opens a bidirectional stream. The caller disposes the response.</summary>
    /// <param name="end">ends the body before a rejected response is disposed; see <see cref="PushContent"/></param>
    public async Task<HttpResponseMessage> OpenAsync(
        string path, Func<Stream, CancellationToken, Task> write, Func<Task> end, CancellationToken ct)
    {
        using var request = ClusterConnector.Request(HttpMethod.Post, path, new PushContent(write));
        request.Content!.Headers.ContentType = new MediaTypeHeaderValue(ClusterPaths.BodyType);
        var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
        if (response.IsSuccessStatusCode)
            return response;
        using (response)
        {
            var rejection = await ReadRejectionAsync(response, ct);
            await end();
            throw rejection;
        }
    }

    public void Dispose() => _client.Dispose();

    private static async Task<SessionException> ReadRejectionAsync(HttpResponseMessage response, CancellationToken ct)
    {
        var text = await ErrorBody.ReadAsync(response, ct);
        return new SessionException(text, response.StatusCode == HttpStatusCode.Gone)
        {
            IsClone = response.StatusCode == HttpStatusCode.Conflict,
            Leader = response.StatusCode == HttpStatusCode.ServiceUnavailable ? LeaderHint.Read(response) : null,
        };
    }
}

internal sealed class SessionException(string message, bool isRemoved = false) : Exception(message)
{
    public bool IsRemoved { get; } = isRemoved;

    /// <summary>Another host is connected with this node's identity.</summary>
    public bool IsClone { get; init; }

    /// <summary>Set if the manager is not the leader: the leader's <c>ip:port</c>, or empty if unknown.</summary>
    public string? Leader { get; init; }
}
