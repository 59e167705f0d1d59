using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Orchestrator.Executable.Configuration;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.WebUi;

/// <summary>Sets security headers, and rejects DNS rebinding and cross-site request forgery (CSRF).</summary>
internal sealed class BrowserGuard(RequestDelegate next, ApiContext api, DaemonOptions options)
{
    /// <summary>Allows only this server's scripts, and forbids framing.</summary>
    private const string ContentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; "
        + "img-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'none'; frame-ancestors 'none'";

    public Task InvokeAsync(HttpContext http)
    {
        var headers = http.Response.Headers;
        headers.ContentSecurityPolicy = ContentPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";
        headers.CacheControl = "no-store";
        if (!IsKnownHost(http.Request.Host))
            return Respond.ErrorAsync(http, StatusCodes.Status421MisdirectedRequest,
                $"unknown host name {http.Request.Host.Host}: use the daemon's IP address, or set --ui-url");
        if (!IsSameOrigin(http.Request.Headers.Origin, http.Request.Host))
            return Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "cross-origin requests are not allowed");
        return next(http);
    }

    /// <summary>DNS rebinding needs a host name that the attacker controls.</summary>
    private bool IsKnownHost(HostString host) => IPAddress.TryParse(host.Host.Trim('[', ']'), out _)
        || IsName(host, "localhost") || IsName(host, api.Node.Engine.Hostname)
        || (options.WebUiUrl is { } url && IsName(host, url.Host));

    private static bool IsName(HostString host, string name) =>
        host.Host.Equals(name, StringComparison.OrdinalIgnoreCase);

    private bool IsSameOrigin(StringValues origin, HostString host)
    {
        if (StringValues.IsNullOrEmpty(origin))
            return true;
        if (!Uri.TryCreate(origin.ToString(), UriKind.Absolute, out var source))
            return false;
        var isRequestHost = Uri.TryCreate($"{source.Scheme}://{host.Value}", UriKind.Absolute, out var own)
            && source.Authority.Equals(own.Authority, StringComparison.OrdinalIgnoreCase);
        return isRequestHost || (options.WebUiUrl is { } url
            && source.GetLeftPart(UriPartial.Authority) == url.GetLeftPart(UriPartial.Authority));
    }
}
