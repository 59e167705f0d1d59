using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.WebUi;

internal sealed class FileEndpoints(WebUiFiles files)
{
    public const string Kind = "web-ui-file";
    public const string PublicKind = "sign-in";

    private const string SignIn = "/signin.html";

    public void Map(IEndpointRouteBuilder routes)
    {
        string[] methods = [HttpMethods.Get, HttpMethods.Head];
        foreach (var path in (string[])[SignIn, "/signin.css", "/signin.js", "/icon.svg"])
            routes.MapMethods(path, methods, http => ServeAsync(http, path)).Requires(Verb.Read, PublicKind);
        routes.MapMethods("/{**path}", methods, http => ServeAsync(http, PathOf(http))).Requires(Verb.Read, Kind);
    }

    /// <summary>Responds to a browser without a valid cookie. A navigation gets the sign-in form.</summary>
    public Task ChallengeAsync(HttpContext http)
    {
        var file = files.Find(PathOf(http));
        http.Response.StatusCode = file is null ? StatusCodes.Status404NotFound : StatusCodes.Status401Unauthorized;
        return file?.Name == WebUiFiles.Index ? WriteAsync(http, files.Find(SignIn)!) : Task.CompletedTask;
    }

    private static string PathOf(HttpContext http) => http.Request.Path.Value ?? "/";

    private Task ServeAsync(HttpContext http, string path)
    {
        if (files.Find(path) is not { } file)
            return Respond.EmptyAsync(http, StatusCodes.Status404NotFound);
        http.Response.Headers.CacheControl = "no-cache";
        http.Response.Headers.ETag = file.ETag;
        if (http.Request.Headers.IfNoneMatch != file.ETag)
            return WriteAsync(http, file);
        http.Response.StatusCode = StatusCodes.Status304NotModified;
        return Task.CompletedTask;
    }

    private static async Task WriteAsync(HttpContext http, WebUiFile file)
    {
        http.Response.ContentType = file.ContentType;
        http.Response.ContentLength = file.Content.Length;
        if (!HttpMethods.IsHead(http.Request.Method))
            await http.Response.Body.WriteAsync(file.Content, http.RequestAborted);
    }
}
