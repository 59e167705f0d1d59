using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>The feature of a connection to one task's socket, which has <see cref="DockerSocketMode.Inspect"/>. It is a
/// default that the service's author may not know of, so refusals are reported.</summary>
/// <param name="Refused">receives the method and the route of a refused request</param>
internal sealed record InspectSocket(Action<string> Refused)
{
    public static bool Serves(HttpContext http) => RawConnection.KindOf(http) == ApiSocketKind.InspectTask;

    /// <summary>Only a container's details have their variables. Those of services would cover all nodes.</summary>
    public static bool ShowsVariables(HttpContext http) =>
        Serves(http) && RouteOf(http) is ("/containers/{id}/json" or "/containers/{node}/{id}/json");

    /// <summary>A tool that inspects a config needs its data, and would not notice that it is missing.</summary>
    /// <exception cref="ApiException">the request is for such data</exception>
    public static void RequireNoConfigData(HttpContext http)
    {
        if (Serves(http) && http.RequiredPermission()?.Kind == "config" && http.Request.RouteValues.Count > 0)
            throw ApiException.Forbidden($"a read-only socket does not show the data of configs{HintFor(http)}");
    }

    public static string HintFor(HttpContext http) =>
        Serves(http) ? $": to allow it, give the service the label {ServiceOptions.DockerSocket.Label}=cluster" : "";

    /// <summary>Middleware. It reports before the response is sent, because the task may then exit.</summary>
    public static Task ReportRefusalsAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Features.Get<InspectSocket>() is { } socket)
            http.Response.OnStarting(() =>
            {
                // Not the path, which the task chooses, and which everyone who sees the problem would read.
                if (http.Response.StatusCode == StatusCodes.Status403Forbidden && !IsForLog(http))
                    socket.Refused($"{http.Request.Method} {RouteOf(http)}".TrimEnd());
                return Task.CompletedTask;
            });
        return next(http);
    }

    /// <summary>A log shipper requests every log. It is refused only the output of commands, as intended.</summary>
    private static bool IsForLog(HttpContext http) =>
        http.RequiredPermission()?.Kind is "log" or "container-log"
        && !http.Request.Path.StartsWithSegments("/swarmnet");

    private static string? RouteOf(HttpContext http) => (http.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText;
}
