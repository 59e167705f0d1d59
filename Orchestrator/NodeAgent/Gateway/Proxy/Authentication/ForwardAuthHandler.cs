using System.Net;
using Microsoft.Extensions.Primitives;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Authentication;

/// <summary>The headers that an authentication service has added to a request that it approved.</summary>
/// <param name="Cookies">cookies for the response, such as a renewed session</param>
internal sealed record AuthResult(ImmutableArray<GatewayHeader> Headers, StringValues Cookies);

/// <summary>Forward authentication: a request passes only if a task of another service responds with 2xx.</summary>
internal sealed class ForwardAuthHandler(ForwardAuth auth, Dictionary<ServiceId, Upstream> upstreams)
{
    private const int MaxAttempts = 3;
    private const int MaxBodyBytes = 1024 * 1024;
    private const string SetCookie = "Set-Cookie";

    /// <summary>These headers could misdescribe the request, or make the response conditional.</summary>
    private static readonly string[] WithheldPrefixes =
        ["X-Forwarded-", "X-Original-", "Forwarded", "X-Real-IP", "Host", "If-", "Range", "Sec-WebSocket-"];

    private readonly Uri _url = new(auth.Url);
    private readonly Upstream? _server = auth.Server is null ? null : upstreams.GetValueOrDefault(auth.Server.Service);

    /// <summary>While the authentication service has no ready task, the request may be held (queued).</summary>
    /// <returns>the proxy's own response to the client; null if the request is approved</returns>
    public async Task<LocalReply?> AuthenticateAsync(Exchange exchange, HeldRequests held)
    {
        var reply = await SendAsync(exchange);
        if (reply == LocalReply.NoTask && _server?.Service.Http.Hold is { } policy)
        {
            if (RequestHold.TryBegin(exchange, _server, held, policy) is not { } hold)
                return LocalReply.TooManyHeld;
            try
            {
                while (reply == LocalReply.NoTask)
                {
                    // The current tasks have just been tried, so wasRefused makes the wait begin with a pause.
                    if (await hold.WaitAsync(now => ChooseBackend([], now), wasRefused: true) is null)
                        return hold.Rejection;
                    reply = await SendAsync(exchange);
                }
            }
            finally
            {
                hold.Release();
            }
        }
        return reply == LocalReply.NoTask ? LocalReply.AuthUnavailable : reply;
    }

    /// <summary>Sends the request to up to <see cref="MaxAttempts"/> tasks, until one is reachable.</summary>
    /// <returns>null for an approval, <see cref="LocalReply.NoTask"/> if no task is reachable, or a denial</returns>
    private async Task<LocalReply?> SendAsync(Exchange exchange)
    {
        var aborted = exchange.Http.RequestAborted;
        using var deadline = new Deadline(TimeSpan.FromSeconds(10), exchange.Time, aborted);
        ForwardingHeaders.RemoveForged(exchange);
        List<Backend> tried = [];
        while (tried.Count < MaxAttempts && ChooseBackend(tried, exchange.Time.GetTimestamp()) is { } backend)
        {
            tried.Add(backend);
            using var request = RequestFor(exchange, backend);
            try
            {
                if (backend.Enter() is not { } client)
                    continue;
                using var response = await client.SendAsync(request, deadline.Token);
                await response.Content.LoadIntoBufferAsync(MaxBodyBytes, deadline.Token);
                if ((int)response.StatusCode is < 200 or >= 500)
                    return Failed(backend);
                backend.Breaker.RecordSuccess();
                return ReplyFor(exchange, response, await response.Content.ReadAsByteArrayAsync(deadline.Token));
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException
                or ObjectDisposedException)
            {
                if (!MayRetry(request, e))
                    return aborted.IsCancellationRequested ? LocalReply.ClientClosed : Failed(backend);
                _server!.RecordFailure(backend, isUnreachable: true);
            }
            finally
            {
                backend.Leave();
            }
        }
        return LocalReply.NoTask;
    }

    private LocalReply Failed(Backend backend)
    {
        _server!.RecordFailure(backend, isUnreachable: false);
        return LocalReply.AuthUnavailable;
    }

    /// <summary>A request that was sent may have crashed the task, so no other task receives it.</summary>
    private static bool MayRetry(HttpRequestMessage request, Exception e) =>
        !SentRequests.Contains(request) && ForwardFailures.IsConnectFailure(e);

    /// <summary>Normalized as for route matching, so that no spelling bypasses the rules for the host.</summary>
    private static string AuthorityOf(Exchange exchange)
    {
        var host = exchange.Http.Request.Headers.Host.ToString().ToLowerInvariant();
        var colon = host.IndexOf(':', StringComparison.Ordinal);
        return $"{HostTable<PathTable>.NameOf(host)}{(colon < 0 ? "" : host[colon..])}";
    }

    private static string SchemeOf(Exchange exchange) => exchange.IsHttps ? "https" : "http";

    private static StringValues ValuesOf(HttpResponseMessage response, string name) =>
        response.Headers.NonValidated.TryGetValues(name, out var values) ? new([.. values]) : default;

    private static bool IsForwarded(string name) => RouteOptions.IsRequestHeader(name) && !WithheldPrefixes.Any(
        prefix => ReservedHeaders.Normalize(name).StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    /// <summary>A task that its circuit breaker has ejected is the last resort.</summary>
    private Backend? ChooseBackend(List<Backend> tried, long now)
    {
        var backend = _server?.Pool.Choose(new BackendQuery { Tried = tried, Now = now }, evenEjected: true);
        backend?.Breaker.OnChosen(now);
        return backend;
    }

    private HttpRequestMessage RequestFor(Exchange exchange, Backend backend)
    {
        var task = new IPEndPoint(IPAddress.Parse(backend.Spec.Address), auth.Server!.Port);
        var request = new HttpRequestMessage(HttpMethod.Get, $"{_url.Scheme}://{task}{_url.PathAndQuery}");
        var (original, scheme, authority) = (exchange.Http.Request, SchemeOf(exchange), AuthorityOf(exchange));
        foreach (var (name, values) in original.Headers)
            if (IsForwarded(name))
                request.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values);
        Add("Host", _url.Authority.Replace('_', '-')); // Django and Tomcat reject the underscore of STACK_SERVICE
        Add(ForwardingHeaders.For, exchange.Client.Text);
        Add(ForwardingHeaders.Proto, scheme);
        Add("X-Forwarded-Method", original.Method);
        Add("X-Forwarded-Host", authority);
        Add("X-Forwarded-Uri", exchange.Target);

        // Endpoints that were written for nginx read these headers.
        Add("X-Real-IP", exchange.Client.Text);
        Add("X-Original-Method", original.Method);
        Add("X-Original-URL", $"{scheme}://{authority}{exchange.Target}");
        return request;

        void Add(string name, string value) => request.Headers.TryAddWithoutValidation(name, value);
    }

    private LocalReply? ReplyFor(Exchange exchange, HttpResponseMessage response, byte[] body)
    {
        var cookies = ValuesOf(response, SetCookie);
        if (response.IsSuccessStatusCode)
        {
            var identity = auth.Headers.Select(
                name => new GatewayHeader { Name = name, Value = ValuesOf(response, name).ToString() });
            exchange.Approval = new AuthResult([.. identity], cookies);
            return null;
        }
        if (response.StatusCode == HttpStatusCode.Unauthorized && auth.SignIn.Length > 0)
        {
            var location = SignInUrl.Expand(
                auth.SignIn, exchange.Http.Request.Method, SchemeOf(exchange), AuthorityOf(exchange), exchange.Target);
            return new LocalReply(302, "") { Relayed = new([("Location", location), (SetCookie, cookies)], []) };
        }
        // Despite its name, IsRequestHeader suits a response too: it drops the headers of the connection and the body.
        var headers = response.Headers.NonValidated.Where(header => RouteOptions.IsRequestHeader(header.Key))
            .Concat(response.Content.Headers.NonValidated.Where(header => header.Key != "Content-Length"))
            .Select(header => (header.Key, new StringValues([.. header.Value])));
        return new LocalReply((int)response.StatusCode, "refused by the authentication service")
        {
            Relayed = new([.. headers], body),
        };
    }
}
