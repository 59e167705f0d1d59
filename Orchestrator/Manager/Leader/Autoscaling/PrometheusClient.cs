using System.Net.Http.Headers;
using System.Text;
using Orchestrator.Control.Autoscaling;

namespace Orchestrator.Manager.Leader.Autoscaling;

/// <summary>Runs instant queries. Errors are shown to a namespace's users, so they omit the server's name.</summary>
internal sealed class PrometheusClient(TimeProvider time) : IDisposable
{
    private const int MaxResponseBytes = 64 * 1024;

    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(4);

    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ActivityHeadersPropagator = null,
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
    })
    {
        MaxResponseContentBufferSize = MaxResponseBytes,
        Timeout = Timeout.InfiniteTimeSpan,
    };

    public async Task<QueryResult> QueryAsync(ClusterSpec? cluster, string query, CancellationToken ct)
    {
        if (PrometheusUrl.Of(cluster) is not { } url)
            return QueryResult.Failed("the cluster has no Prometheus server: an administrator sets it with "
                + "swarmnet update --prometheus-url");
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(url, "api/v1/query"))
        {
            Content = new FormUrlEncodedContent([new("query", query), new("timeout", $"{TimeLimit.Seconds}s")]),
        };
        request.Headers.Authorization = AuthorizationOf(cluster!.PrometheusCredentials);
        using var deadline = new Deadline(TimeLimit, time, ct);
        try
        {
            using var response = await _http.SendAsync(request, deadline.Token);
            return PrometheusResponse.Read(
                (int)response.StatusCode, await response.Content.ReadAsByteArrayAsync(deadline.Token));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return QueryResult.Failed($"Prometheus did not respond within {TimeLimit.Seconds} s");
        }
        catch (HttpRequestException e)
        {
            return QueryResult.Failed(e.HttpRequestError switch
            {
                HttpRequestError.ConfigurationLimitExceeded =>
                    $"the response is larger than {MaxResponseBytes / 1024} KiB: aggregate the query, as with sum()",
                HttpRequestError.NameResolutionError => "the host name of Prometheus could not be resolved",
                HttpRequestError.SecureConnectionError =>
                    "the TLS handshake with Prometheus failed: the managers' hosts must trust its certificate",
                _ => "the connection to Prometheus failed",
            });
        }
    }

    public void Dispose() => _http.Dispose();

    private static AuthenticationHeaderValue? AuthorizationOf(string credentials)
    {
        if (credentials.Contains(':'))
            return new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials)));
        return credentials.Length == 0 ? null : new("Bearer", credentials);
    }
}
