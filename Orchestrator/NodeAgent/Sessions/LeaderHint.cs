using System.Net;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>Parses the leader address that a follower returns when it rejects a request.</summary>
internal static class LeaderHint
{
    private const int MaxLength = 64;

    /// <returns><c>ip:port</c>; empty if the header is missing or invalid</returns>
    public static string Read(HttpResponseMessage response) =>
        response.Headers.TryGetValues(ClusterPaths.LeaderHeader, out var values) ? Parse(values.First()) : "";

    /// <returns><c>ip:port</c>; empty if invalid</returns>
    public static string Parse(string text) =>
        text.Length <= MaxLength && IPEndPoint.TryParse(text, out var leader) && leader.Port > 0
            ? leader.ToString()
            : "";
}
