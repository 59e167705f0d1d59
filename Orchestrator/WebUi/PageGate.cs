using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Orchestrator.Api;
using Orchestrator.Api.Http;
using Orchestrator.Configuration;
using Orchestrator.Model;
using Orchestrator.Security;

namespace Orchestrator.WebUi;

/// <summary>
/// Lets in who has a token, also from this very host: its other users are strangers. The token comes in a header, which
/// no other site can make a browser send. A cookie would be sent to every port of the host; so there is one for the
/// page's own files only, which are the same for everybody.
/// </summary>
internal sealed class PageGate(
    RequestDelegate next, ApiContext api, WebUiFiles files, DaemonOptions options, TimeProvider time)
{
    public const string Session = "/session";
    public const string Run = "/run";

    private const string Api = "/api/";
    private const string Cookie = "swarmnet-page";
    private const string Scheme = "Bearer ";

    /// <summary>Only what this server sends is run, and nobody may put the page into a frame.</summary>
    private const string ContentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; "
        + "img-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'none'; frame-ancestors 'none'";

    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(2);

    /// <summary>First parts of the API's paths that it reads. Not <c>swarm</c>: its tokens let hosts join.</summary>
    private static readonly HashSet<string> Readable = new(StringComparer.Ordinal)
    {
        "nodes", "services", "tasks", "networks", "secrets", "configs", "events", "info", "version", "swarmnet",
    };

    public Task InvokeAsync(HttpContext http)
    {
        var headers = http.Response.Headers;
        headers.ContentSecurityPolicy = ContentPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";
        headers.CacheControl = "no-store";
        if (!IsMeant(http.Request.Host))
            return Respond.ErrorAsync(http, StatusCodes.Status421MisdirectedRequest,
                $"this daemon does not go by the name {http.Request.Host.Host}: use its address, or set --ui-url");
        if (!IsOwn(http.Request.Headers.Origin, http.Request.Host))
            return Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "another site's page asks for this");
        var path = http.Request.Path.Value ?? "/";
        return path is Session or Run || path.StartsWith(Api, StringComparison.Ordinal)
            ? AnswerAsync(http, path)
            : SendFileAsync(http, path);
    }

    /// <summary>A site whose name is made to point here could read what is served otherwise.</summary>
    private bool IsMeant(HostString host) => IPAddress.TryParse(host.Host.Trim('[', ']'), out _)
        || IsName(host, "localhost") || IsName(host, api.Node.Engine.Hostname)
        || (options.PageUrl is { } url && IsName(host, url.Host));

    private static bool IsName(HostString host, string name) =>
        host.Host.Equals(name, StringComparison.OrdinalIgnoreCase);

    private bool IsOwn(StringValues origin, HostString host) => StringValues.IsNullOrEmpty(origin)
        || (Uri.TryCreate(origin.ToString(), UriKind.Absolute, out var from)
            && ((Uri.TryCreate($"{from.Scheme}://{host.Value}", UriKind.Absolute, out var own)
                    && from.Authority.Equals(own.Authority, StringComparison.OrdinalIgnoreCase))
                || (options.PageUrl is { } url && from.GetLeftPart(UriPartial.Authority) == url.GetLeftPart(
                    UriPartial.Authority))));

    private Task AnswerAsync(HttpContext http, string path)
    {
        if (api.Manager is null)
            return Respond.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable,
                "this host is no manager at the moment: open the page of another one");
        if (TokenOf(http) is not { } token)
            return Respond.ErrorAsync(http, StatusCodes.Status401Unauthorized,
                "the token of this page has ended or was revoked: run swarmnet ui on a manager");
        if (path == Session)
        {
            http.Response.Cookies.Append(Cookie, $"{token.Id}.{FilesKey(token)}", new CookieOptions
            {
                HttpOnly = true,
                SameSite = SameSiteMode.Strict,
                Secure = http.Request.IsHttps,
                Expires = token.ExpiresAt,
                Path = options.PageUrl?.AbsolutePath ?? "/",
            });
        }
        else if (path == Run)
        {
            if (token.LooksOnly)
                return Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "this token is for looking only");
        }
        else if (!HttpMethods.IsGet(http.Request.Method) || !Readable.Contains(path[Api.Length..].Split('/')[0]))
            return Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "the page does not do this");
        else
            http.Request.Path = path[(Api.Length - 1)..];
        http.Features.Set(token);
        return ServeAsync(http, token);
    }

    /// <summary>Streams end with their token.</summary>
    private async Task ServeAsync(HttpContext http, PageToken token)
    {
        var served = next(http);
        while (!served.IsCompleted)
        {
            await served.WaitAsync(LookAgain, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!served.IsCompleted && Find(token.Id) is null)
                http.Abort();
        }
        await served;
    }

    private PageToken? TokenOf(HttpContext http) =>
        http.Request.Headers.Authorization.ToString() is var text && text.StartsWith(Scheme, StringComparison.Ordinal)
            && AccessToken.TryParse(text[Scheme.Length..]) is { } given
            && Find(given.Id) is { } token && given.Fits(token.Digest)
            ? token
            : null;

    private PageToken? Find(string id) => api.Manager is { } manager
        && manager.Store.Current.PageTokens.TryGetValue(id, out var token) && token.ExpiresAt > manager.Time.GetUtcNow()
        ? token
        : null;

    private static string FilesKey(PageToken token) =>
        Convert.ToHexStringLower(SHA256.HashData([.. "files"u8, .. token.Digest.Span]));

    private bool MayReadFiles(HttpContext http) =>
        http.Request.Cookies[Cookie]?.Split('.') is [var id, var key] && Find(id) is { } token
        && CryptographicOperations.FixedTimeEquals(
            System.Text.Encoding.ASCII.GetBytes(key), System.Text.Encoding.ASCII.GetBytes(FilesKey(token)));

    private async Task SendFileAsync(HttpContext http, string path)
    {
        if (!HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsHead(http.Request.Method))
        {
            http.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
            return;
        }
        var file = files.Find(path);
        if (file is { IsForAll: false } && !MayReadFiles(http))
        {
            http.Response.StatusCode = StatusCodes.Status401Unauthorized;
            file = file.Name == WebUiFiles.Index ? files.Find($"/{WebUiFiles.SignIn}") : null;
        }
        else if (file is null)
            http.Response.StatusCode = StatusCodes.Status404NotFound;
        if (file is null)
            return;
        if (http.Response.StatusCode == StatusCodes.Status200OK)
        {
            http.Response.Headers.CacheControl = "no-cache";
            http.Response.Headers.ETag = file.Tag;
            if (http.Request.Headers.IfNoneMatch == file.Tag)
            {
                http.Response.StatusCode = StatusCodes.Status304NotModified;
                return;
            }
        }
        http.Response.ContentType = file.ContentType;
        http.Response.ContentLength = file.Content.Length;
        if (!HttpMethods.IsHead(http.Request.Method))
            await http.Response.Body.WriteAsync(file.Content, http.RequestAborted);
    }
}
