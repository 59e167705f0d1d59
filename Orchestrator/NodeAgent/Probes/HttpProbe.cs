using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Orchestrator.NodeAgent.Probes;

internal static class HttpProbe
{
    private const int MaxRequests = 10;

    /// <returns>why it failed; null for a success</returns>
    [SuppressMessage("Security", "CA5359", Justification = "the connection does not leave the task's namespace")]
    public static async Task<string?> GetAsync(TaskProbe probe, ProbeDialer dialer, CancellationToken ct)
    {
        using var handler = dialer.CreateHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
        using var client = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        var target = new Uri(probe.Target);
        for (var sent = 0; sent < MaxRequests; sent++)
        {
            using var request = CreateRequest(target, probe.Headers);
            using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
            var code = (int)response.StatusCode;
            if (!probe.FollowsRedirects || LocalRedirect(response, target, dialer.Address) is not { } next)
                return code is >= 200 and < 400 ? null : $"{code} {response.ReasonPhrase}".TrimEnd();
            target = next;
        }
        return $"stopped after {MaxRequests} redirects";
    }

    private static HttpRequestMessage CreateRequest(Uri target, ImmutableArray<string> headers)
    {
        var request = new HttpRequestMessage(HttpMethod.Get, target);
        var given = headers.Select(header => header.Split(':', 2, StringSplitOptions.TrimEntries)).ToList();
        AddDefault("Connection", "close");
        AddDefault("User-Agent", "swarmnet-probe");
        AddDefault("Accept", "*/*");
        // An empty value only removes the default.
        foreach (var header in given.Where(header => header[1].Length > 0))
            if (!request.Headers.TryAddWithoutValidation(header[0], header[1]))
                (request.Content ??= new ByteArrayContent([])).Headers.TryAddWithoutValidation(header[0], header[1]);
        return request;

        void AddDefault(string name, string value)
        {
            if (!given.Exists(header => header[0].Equals(name, StringComparison.OrdinalIgnoreCase)))
                given.Add([name, value]);
        }
    }

    /// <summary>As in Kubernetes, a redirect to another host is a success, and is not followed.</summary>
    private static Uri? LocalRedirect(HttpResponseMessage response, Uri from, IPAddress task) =>
        (int)response.StatusCode is 301 or 302 or 303 or 307 or 308
        && response.Headers.Location is { } location && Uri.TryCreate(from, location, out var next)
        && (next.Scheme == Uri.UriSchemeHttp || next.Scheme == Uri.UriSchemeHttps)
        && (next.IsLoopback || next.Host == task.ToString())
            ? next
            : null;
}
