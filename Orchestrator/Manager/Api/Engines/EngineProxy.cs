using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Core.Access;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Forwards a request to an engine. Bodies are streamed, so their size and duration have no limit.</summary>
internal static class EngineProxy
{
    /// <summary>Hop-by-hop headers, and those that describe this server.</summary>
    private static readonly HashSet<string> SkippedHeaders = new(StringComparer.OrdinalIgnoreCase)
    {
        "Host", "Connection", "Upgrade", "Keep-Alive", "Transfer-Encoding", "TE", "Trailer", "Expect", "Authorization",
        "Date", "Server", "Api-Version", "Docker-Experimental", "Ostype", ApiAuthenticator.TokenHeader,
    };

    public static int Version(this HttpContext http) => http.Features.GetRequiredFeature<RequestVersion>().Minor;

    /// <summary>The request's escaped path and query, without its version.</summary>
    public static string Target(this HttpContext http) =>
        http.Request.Path.ToUriComponent() + http.Request.QueryString.ToUriComponent();

    /// <param name="target">escaped path and query; null for the request's own</param>
    /// <param name="body">replaces the request's body</param>
    public static async Task ForwardAsync(
        this NodeEngine engine, HttpContext http, string? target = null, JsonNode? body = null)
    {
        using var request = await RequestOfAsync(engine, http, target, body);
        using var response = await engine.SendAsync(request, http.RequestAborted);
        await RelayAsync(http, response);
    }

    /// <summary>Forwards a request whose response is one JSON value, which may come long after the headers.</summary>
    public static async Task ForwardEditedAsync(
        this NodeEngine engine, HttpContext http, string target, Action<JsonNode?> edit)
    {
        var ct = http.RequestAborted;
        using var request = await RequestOfAsync(engine, http, target, null);
        using var response = await engine.SendAsync(request, ct);
        if (response.StatusCode != HttpStatusCode.OK)
        {
            await RelayAsync(http, response);
            return;
        }
        await Respond.BeginAsync(http, Respond.JsonType);
        try
        {
            var body = await JsonNode.ParseAsync(await response.Content.ReadAsStreamAsync(ct), cancellationToken: ct);
            edit(body);
            await http.Response.WriteAsync($"{body?.ToJsonString()}\n", ct);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or JsonException)
        {
            http.Abort(); // a truncated response must not look complete
        }
    }

    /// <summary>Forwards a request whose connection carries raw bytes both ways after the response headers.</summary>
    public static async Task HijackAsync(this NodeEngine engine, HttpContext http, string? target = null)
    {
        var client = http.Features.Get<RawConnection>()
            ?? throw ApiException.NotImplemented("this listener cannot attach to containers: use the API socket");
        // Browsers let any site open a WebSocket to the loopback listener.
        if (http.Connection.RemoteIpAddress is not null && http.Request.Headers.Origin.Count > 0)
            throw ApiException.Forbidden("web pages may not attach to containers");
        using var request = await RequestOfAsync(engine, http, target, null);
        if (http.Request.Headers.Upgrade is [{ } protocol, ..])
        {
            request.Headers.TryAddWithoutValidation("Upgrade", protocol);
            request.Headers.TryAddWithoutValidation("Connection", "Upgrade");
        }
        var (response, connection) = await engine.SendUnpooledAsync(request, http.RequestAborted);
        await using (connection)
        using (response)
        {
            // A client that does not request the upgrade gets a 200 without a length.
            if (response.StatusCode == HttpStatusCode.SwitchingProtocols
                || (response is { StatusCode: HttpStatusCode.OK, Content.Headers.ContentLength: null }
                    && response.Headers.TransferEncodingChunked != true))
                await SpliceAsync(http, client.Hijack(http), response, connection);
            else
                await RelayAsync(http, response);
        }
    }

    private static async Task<HttpRequestMessage> RequestOfAsync(
        NodeEngine engine, HttpContext http, string? target, JsonNode? body)
    {
        var request = await engine.CreateRequestAsync(
            HttpMethod.Parse(http.Request.Method), target ?? http.Target(), http.Version(), http.RequestAborted);
        if (body is not null)
            request.Content = NodeEngine.Body(body);
        else if (http.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true)
        {
            StreamingBody.Allow(http);
            request.Content = new StreamedBody(http.Request.Body);
        }
        foreach (var (name, values) in http.Request.Headers.Where(header => !SkippedHeaders.Contains(header.Key)))
        {
            // Request headers reject those of the body, such as Content-Type. They do not describe a replaced body.
            var isBodyHeader = !request.Headers.TryAddWithoutValidation(name, AsLines(name, values));
            if (isBodyHeader && body is null)
                request.Content?.Headers.TryAddWithoutValidation(name, AsLines(name, values));
        }
        return request;
    }

    /// <summary>HttpClient joins the values of a repeated header with commas, but BuildKit expects one per line.
    /// Kestrel has already rejected values that contain line breaks.</summary>
    private static string AsLines(string name, IEnumerable<string?> values) => string.Join($"\r\n{name}: ", values);

    private static async Task RelayAsync(HttpContext http, HttpResponseMessage response)
    {
        var ct = http.RequestAborted;
        http.Response.StatusCode = (int)response.StatusCode;
        foreach (var (name, value) in HeadersOf(response))
            if (!SkippedHeaders.Contains(name))
                http.Response.Headers.Append(name, value);
        if (HttpMethods.IsHead(http.Request.Method)
            || response.StatusCode is HttpStatusCode.NoContent or HttpStatusCode.NotModified)
            return;
        Action<ReadOnlySpan<byte>>? observe = null;
        // A build, pull, push, load or plugin installation reports its failure in the body, after the status 200.
        if (HttpMethods.IsPost(http.Request.Method) && response.StatusCode == HttpStatusCode.OK
            && http.RequiredPermission() is { Kind: "engine-image" or "engine-host" })
        {
            observe = new EngineProgress(http).Observe;
            http.Response.ContentLength = null; // the audit log waits for the end of a response without a length
        }
        // `docker run` starts its container only after it receives the response headers of `wait`.
        if (http.Response.ContentLength is null)
            await Respond.BeginAsync(http, http.Response.ContentType ?? Respond.JsonType);
        try
        {
            await StreamCopy.CopyAsync(await response.Content.ReadAsStreamAsync(ct), http.Response.Body, observe, ct);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            AuditTarget.Fail(http);
            http.Abort(); // a truncated response must not look complete
        }
    }

    private static async Task SpliceAsync(
        HttpContext http, IDuplexPipe client, HttpResponseMessage response, Stream engine)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        var head = $"HTTP/1.1 {(int)response.StatusCode} {response.ReasonPhrase}\r\n"
            + string.Concat(HeadersOf(response).Select(header => $"{header.Name}: {header.Value}\r\n")) + "\r\n";
        var input = ForwardInputAsync(client.Input, engine, stop.Token);
        try
        {
            await client.Output.WriteAsync(Encoding.Latin1.GetBytes(head), stop.Token);
            await using var output = client.Output.AsStream(leaveOpen: true);
            await StreamCopy.CopyAsync(await response.Content.ReadAsStreamAsync(stop.Token), output, stop.Token);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or OperationCanceledException)
        {
            // One side is gone. The raw stream has no way to report that.
        }
        finally
        {
            await stop.CancelAndWaitAsync(input);
            http.Abort();
        }
    }

    private static async Task ForwardInputAsync(PipeReader client, Stream engine, CancellationToken ct)
    {
        await using var input = client.AsStream(leaveOpen: true);
        await StreamCopy.CopyAsync(input, engine, ct);
        if (engine is NodeStream remote)
            await remote.CompleteWritesAsync(ct);
        else
            ((NetworkStream)engine).Socket.Shutdown(SocketShutdown.Send);
    }

    private static IEnumerable<(string Name, string Value)> HeadersOf(HttpResponseMessage response) =>
        response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated)
            .SelectMany(header => header.Value.Select(value => (header.Key, value)));

    internal sealed class StreamedBody(Stream source) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            StreamCopy.CopyAsync(source, stream, cancellationToken);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
