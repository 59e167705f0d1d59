using System.Net.Http.Headers;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>Requests to one CA, one at a time: nonces, signatures, limits and errors.</summary>
internal sealed class AcmeConnection(HttpMessageHandler handler, TimeProvider time) : IDisposable
{
    private const int MaxResponseBytes = 256 * 1024;
    private const int NonceAttempts = 20;
    private const int MaxThrottledRequests = 5;

    private static readonly TimeSpan MaxThrottleDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    private readonly HttpClient _http = new(handler)
    {
        MaxResponseContentBufferSize = MaxResponseBytes, Timeout = Timeout.InfiniteTimeSpan,
    };

    private string? _nonce;
    private int _throttled;

    public static HttpMessageHandler CreateHandler(AcmeSettings settings) =>
        ExternalHttp.CreateHandler(settings.DirectoryUrl, settings.Roots);

    /// <exception cref="AcmeException">no response, or an error</exception>
    public Task<AcmeResponse> GetAsync(string url, CancellationToken ct) => FetchAsync(HttpMethod.Get, url, ct);

    /// <inheritdoc cref="GetAsync"/>
    /// <param name="payload">null for POST-as-GET</param>
    public async Task<AcmeResponse> PostAsync(
        AcmeSigner signer, string url, JsonObject? payload, CancellationToken ct)
    {
        for (var attempt = 1; ; attempt++)
        {
            if (_nonce is null)
                await FetchAsync(HttpMethod.Head, signer.NewNonceUrl, ct);
            var nonce = _nonce ?? throw new AcmeException("the CA sent no nonce") { IsTransient = true };
            _nonce = null;
            var body = AcmeSignatures.Sign(signer.Key, signer.AccountUrl, url, nonce, payload);
            var response = await SendAsync(HttpMethod.Post, url, body, ct);
            if (await WaitIfThrottledAsync(response, ct))
                continue;
            if (response.Status < 400 || response.ToException().Type != "badNonce" || attempt >= NonceAttempts)
                return Successful(response);
        }
    }

    public void Dispose() => _http.Dispose();

    private static AcmeResponse Successful(AcmeResponse response) =>
        response.Status is >= 200 and < 300 ? response : throw response.ToException();

    private async Task<AcmeResponse> FetchAsync(HttpMethod method, string url, CancellationToken ct)
    {
        while (true)
        {
            var response = await SendAsync(method, url, null, ct);
            if (!await WaitIfThrottledAsync(response, ct))
                return Successful(response);
        }
    }

    /// <summary>Let's Encrypt refuses bursts, which concurrent orders cause, with 503 and a Retry-After.</summary>
    /// <returns>whether to repeat the request</returns>
    private async Task<bool> WaitIfThrottledAsync(AcmeResponse response, CancellationToken ct)
    {
        if (response is not { Status: 503, RetryAfter: { } wait } || wait > MaxThrottleDelay
            || ++_throttled > MaxThrottledRequests)
            return false;
        await Task.Delay(TimeSpan.FromSeconds(Math.Max(wait.TotalSeconds, _throttled)), time, ct);
        return true;
    }

    private async Task<AcmeResponse> SendAsync(HttpMethod method, string url, string? body, CancellationToken ct)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var target) || target.Scheme != Uri.UriSchemeHttps)
            throw new AcmeException("the CA's response lacks a required https URL");
        using var request = new HttpRequestMessage(method, target);
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("swarmnet", null));
        if (body is not null)
        {
            // CAs refuse a charset parameter.
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/jose+json");
        }
        using var deadline = new Deadline(RequestTimeout, time, ct);
        try
        {
            using var response = await _http.SendAsync(request, deadline.Token);
            if (response.Headers.TryGetValues("Replay-Nonce", out var nonces))
                _nonce = nonces.First();
            return new AcmeResponse(
                (int)response.StatusCode,
                Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(deadline.Token)),
                response.Headers.Location is { } location ? new Uri(target, location).OriginalString : "",
                response.Headers.RetryAfter is { } after ? after.Delta ?? after.Date - time.GetUtcNow() : null);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw Unreachable($"no response within {RequestTimeout.Seconds} s", isTimeout: true);
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            throw Unreachable(e.GetBaseException().Message + (e.InnerException is AuthenticationException
                ? "; for a private CA, use 'swarmnet certificate settings --acme-root FILE'"
                : ""));
        }

        AcmeException Unreachable(string reason, bool isTimeout = false) =>
            new($"the leader cannot reach the CA at {target.Authority}: {reason}")
            {
                IsTransient = true, IsTimeout = isTimeout,
            };
    }
}

/// <param name="AccountUrl">empty for the request that registers the key</param>
internal sealed record AcmeSigner(ECDsa Key, string AccountUrl, string NewNonceUrl);
