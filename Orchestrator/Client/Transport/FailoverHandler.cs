using System.Net;
using System.Net.Http.Headers;

namespace Orchestrator.Client.Transport;

/// <summary>
/// Sends each request, with its credential, to a healthy manager. A failed read is repeated on another manager; a
/// write only if it certainly had no effect.
/// </summary>
internal sealed class FailoverHandler(TlsTarget target, HttpMessageHandler inner, TimeProvider clock)
    : DelegatingHandler(inner)
{
    /// <summary>Marks a streaming read. Other responses are buffered, so that their requests can be retried.</summary>
    public static readonly HttpRequestOptionsKey<bool> IsStream = new(nameof(IsStream));

    /// <summary>Almost the time of a request: probes run concurrently, so a slow manager delays no other.</summary>
    public static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(25);

    /// <summary>A read that takes this long triggers a health probe, which has the same timeout.</summary>
    private static readonly TimeSpan SlowRead = TimeSpan.FromSeconds(2);

    private readonly ManagerSelector _managers = new(target, clock);

    public TlsTarget Target => target;

    public override string ToString() =>
        $"tcp://{_managers.Current}{(target.Context is { } name ? $" (context {name})" : "")}";

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var (ct, path) = (cancellationToken, request.RequestUri!.PathAndQuery);
        var token = await target.Token(ct);
        var isRead = request.Method == HttpMethod.Get;
        // The HTTP client itself repeats a request without content when its connection closes, so give a write content.
        if (!isRead)
            request.Content ??= new ByteArrayContent([]);
        for (var retries = 0; ; retries++)
        {
            var host = await _managers.ChooseAsync(!isRead, (peer, stop) => ProbeAsync(peer, token, stop), ct);
            var isLast = target.Hosts.Count == 1 || retries >= target.Hosts.Count;
            SetDestination(request, host, path, token);
            var (response, failure) = await TrySendAsync(request, host, token, hasWatchdog: isRead && !isLast, ct);
            if (failure is null)
            {
                _managers.Confirm(host);
                return response!;
            }
            _managers.Reject(host);
            // A streamed upload cannot be resent after a response, because its content has been consumed.
            var canResend = response is null || request.Content is ByteArrayContent;
            var mayRetry = isRead || (failure.HadNoEffect && canResend);
            if (!mayRetry)
                return response ?? throw failure.OutcomeUnknown();
            if (isLast)
                return response ?? throw ManagerFailure.Unreachable(target, [failure]);
            response?.Dispose();
        }
    }

    private async Task<(HttpResponseMessage? Response, ManagerFailure? Failure)> TrySendAsync(
        HttpRequestMessage request, string host, string? token, bool hasWatchdog, CancellationToken ct)
    {
        HttpResponseMessage? response = null;
        try
        {
            response = await (hasWatchdog ? FetchWithWatchdogAsync(request, host, token, ct) : FetchAsync(request, ct));
            return (response, await ManagerFailure.OfAsync(host, response, ct));
        }
        catch (Exception e) when (ManagerFailure.IsTransportError(e) && !ct.IsCancellationRequested)
        {
            return (response, ManagerFailure.Of(host, e));
        }
    }

    private static void SetDestination(HttpRequestMessage request, string host, string path, string? token)
    {
        request.RequestUri = new Uri($"https://{host}{path}");
        request.Headers.Host = TlsTarget.ServerName; // also the name that the certificate must have
        request.Headers.Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token);
    }

    private async Task<HttpResponseMessage> FetchAsync(HttpRequestMessage request, CancellationToken ct)
    {
        var response = await base.SendAsync(request, ct);
        try
        {
            if (response.StatusCode >= HttpStatusCode.BadRequest
                || (request.Method == HttpMethod.Get && !request.Options.TryGetValue(IsStream, out _)))
                await response.Content.LoadIntoBufferAsync(ApiClient.MaxBody, ct);
            return response;
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    /// <summary>Sends a read, and cancels it if the manager fails a health probe that another one passes.</summary>
    private async Task<HttpResponseMessage> FetchWithWatchdogAsync(
        HttpRequestMessage request, string host, string? token, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var response = FetchAsync(request, stop.Token);
        var watchdog = UntilUnhealthyAsync(host, token, stop.Token);
        await Task.WhenAny(response, watchdog);
        if (!response.IsCompleted)
            await stop.CancelAsync();
        try
        {
            return await response;
        }
        finally
        {
            await stop.CancelAndWaitAsync(watchdog);
        }
    }

    private async Task UntilUnhealthyAsync(string host, string? token, CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(SlowRead, clock, ct);
            if (await AreAllUnhealthyAsync([host]) && !await AreAllUnhealthyAsync(target.Hosts.Except([host])))
                return;
        }

        async Task<bool> AreAllUnhealthyAsync(IEnumerable<string> hosts)
        {
            using var deadline = new Deadline(SlowRead, clock, ct);
            var failures = await Task.WhenAll(hosts.Select(other => ProbeAsync(other, token, deadline.Token)));
            return Array.TrueForAll(failures, failure => failure is not null);
        }
    }

    /// <returns>null for a healthy manager, which includes one that rejects the credential</returns>
    private async Task<ManagerFailure?> ProbeAsync(string host, string? token, CancellationToken ct)
    {
        using var request = new HttpRequestMessage();
        SetDestination(request, host, target.HealthPath, token);
        using var deadline = new Deadline(ProbeTimeout, clock, ct);
        try
        {
            using var response = await FetchAsync(request, deadline.Token);
            return await ManagerFailure.OfAsync(host, response, deadline.Token);
        }
        catch (Exception e) when (ManagerFailure.IsTransportError(e))
        {
            return ManagerFailure.Of(host, e);
        }
    }
}
