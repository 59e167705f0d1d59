using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>Rejects requests that Kestrel accepts but a task could read differently.</summary>
internal static class RequestValidation
{
    private static readonly LocalReply NoTunnel = new(400, "CONNECT is not supported on a domain or an --http-port");

    /// <summary>Also sets <see cref="Exchange.Target"/>.</summary>
    /// <returns>null if the request is valid</returns>
    public static LocalReply? Check(Exchange exchange)
    {
        var request = exchange.Http.Features.GetRequiredFeature<IHttpRequestFeature>();
        var headers = request.Headers;

        // Kestrel renames a Content-Length that comes with Transfer-Encoding.
        if (headers.TransferEncoding is { Count: > 0 } coding
            && (!"chunked".Equals(coding, StringComparison.OrdinalIgnoreCase) || headers.ContainsKey("X-Content-Length")
                || HttpProtocol.IsHttp10(request.Protocol)))
            return LocalReply.AmbiguousLength;
        if (OriginForm(request.RawTarget) is not { } target || target.AsSpan().ContainsAnyExceptInRange('!', '~')
            || target.Contains('#'))
            return HttpMethods.IsConnect(request.Method) ? NoTunnel : LocalReply.InvalidTarget;
        exchange.Target = exchange.ForwardedTarget = target;
        return null;
    }

    /// <returns>the path and query, or null if the target has no path</returns>
    private static string? OriginForm(string? target)
    {
        if (target is ['/', ..] or null)
            return target;
        var scheme = target.IndexOf("://", StringComparison.Ordinal);
        if (scheme < 0)
            return null;
        var path = target.IndexOfAny(['/', '?'], scheme + 3);
        var rest = path < 0 ? "" : target[path..];
        return rest.StartsWith('/') ? rest : $"/{rest}";
    }
}
