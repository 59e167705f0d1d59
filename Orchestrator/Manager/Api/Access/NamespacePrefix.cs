using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Access;

/// <summary>The path prefix <c>/ns/NAME</c> selects a request's namespace.</summary>
internal static class NamespacePrefix
{
    private const string Prefix = "/ns/";

    /// <returns>null when the request selects none</returns>
    public static string? Selected(HttpContext http) => http.Features.Get<Selection>()?.Name;

    /// <summary>Middleware that removes the prefix. It belongs before routing and the API version.</summary>
    public static Task RemoveAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Request.Path.Value is not { } path || !path.StartsWith(Prefix, StringComparison.Ordinal))
            return next(http);
        var end = path.IndexOf('/', Prefix.Length);
        if (end < 0 || !Namespaces.IsValid(path[Prefix.Length..end]))
            return Respond.ErrorAsync(http, StatusCodes.Status400BadRequest,
                $"the path must begin with /ns/NAMESPACE/; a namespace's name has {Namespaces.Rule}");
        http.Features.Set(new Selection(path[Prefix.Length..end]));
        http.Request.Path = new PathString(path[end..]);
        return next(http);
    }

    private sealed record Selection(string Name);
}
