using System.Text;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Records whether HttpClient has written a request. One that was never sent is safe to retry.</summary>
/// <remarks>The error alone does not tell. If a request crashes its task, HttpClient retries it silently and reports
/// "connection refused", just as for a request that was never sent.</remarks>
internal static class SentRequests
{
    private static readonly HttpRequestOptionsKey<string> Sent = new("sent");

    /// <summary>Used as a send hook: HttpClient calls it for each header, and only once it has a connection.</summary>
    public static Encoding SelectEncoding(string header, HttpRequestMessage request)
    {
        // Every forwarded request has this header.
        if (header.Equals(ForwardingHeaders.For, StringComparison.OrdinalIgnoreCase))
            request.Options.Set(Sent, "");
        return Encoding.Latin1;
    }

    public static bool Contains(HttpRequestMessage request) => request.Options.TryGetValue(Sent, out _);
}
