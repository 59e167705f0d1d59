using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>The target that a request itself names, for requests that fail or change no stored object.</summary>
internal static class RequestedNames
{
    /// <returns>empty if the path and the query name none</returns>
    public static string OfUrl(HttpContext http) => (http.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText switch
    {
        "/build" => Query(http, "t"),
        "/commit" => Tagged(http, Query(http, "repo")),
        "/containers/create" => Query(http, "name"),
        "/images/create" => Tagged(http, Query(http, http.Argument("fromImage").Length > 0 ? "fromImage" : "repo")),
        "/images/{**id}" when HttpMethods.IsPost(http.Request.Method) => OfImageAction(http),
        "/service-hooks/create" => Query(http, "service"),
        "/swarmnet/v1/images/push" or "/swarmnet/v1/built-images/push" or "/swarmnet/v1/images/untag" =>
            Query(http, "image"),
        "/swarmnet/v1/paths/reset" => http.Argument("path"),
        _ => $"{http.RouteText("name")}{http.RouteText("host")} {http.RouteText("id")}".Trim(),
    };

    public static string OfBody(object body) => body is PathBindRequestDto bind
        ? string.Join(", ", bind.Paths?.Keys ?? [])
        : NameOrEmpty(NameOf(body));

    private static string? NameOf(object body) => body switch
    {
        ServiceSpecDto service => service.Name,
        TaskFileSpecDto file => file.Name,
        NetworkCreateDto network => network.Name,
        ServiceNameSpecDto name => name.Name,
        ServiceAccountRequestDto account => account.Name,
        HookSpecDto webhook => webhook.Name,
        NamespaceDto ns => ns.Name,
        RoleRequestDto role => role.Name,
        UserRequestDto user => user.Name,
        IdentityProviderDto provider => provider.Name,
        RegistryCredentials login => login.Server,
        JsonObject json => json.Text("Name"),
        _ => null,
    };

    /// <summary>The path ends with the action: <c>app/push</c> or <c>app/tag</c>.</summary>
    private static string OfImageAction(HttpContext http)
    {
        var path = http.RouteText("id");
        if (path.EndsWith("/push", StringComparison.Ordinal))
            return Tagged(http, path[..^"/push".Length]);
        return path.EndsWith("/tag", StringComparison.Ordinal)
            ? $"{path[..^"/tag".Length]} as {Tagged(http, Query(http, "repo"))}"
            : path;
    }

    private static string Tagged(HttpContext http, string image) =>
        Query(http, "tag") is { Length: > 0 } tag ? $"{image}{(ImageName.IsDigest(tag) ? '@' : ':')}{tag}" : image;

    private static string Query(HttpContext http, string name) =>
        string.Join(", ", http.Request.Query[name].Select(NameOrEmpty).Where(text => text.Length > 0));

    /// <summary>Text that is not a name may be a misplaced secret, or a URL with a password.</summary>
    private static string NameOrEmpty(string? text) => text is not null
        && (text.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-' or '/' or ':')
            || ImageName.TryParse(text, out _))
        ? text
        : "";
}
