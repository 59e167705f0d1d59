using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.DryRuns;

/// <summary>Runs a request's own handler on a private copy of the state, and reports the changes. A dry run therefore
/// has the checks, permissions and warnings of the real request.</summary>
internal static class DryRunRequests
{
    /// <summary>Declares that the handler changes nothing except through its <see cref="ManagerContext"/>.</summary>
    public static T AllowsDryRun<T>(this T endpoints)
        where T : IEndpointConventionBuilder => endpoints.WithMetadata(new Allowed());

    /// <returns>null unless the request is a dry run</returns>
    public static ManagerContext? ManagerOf(HttpContext http) => http.Features.Get<Requested>()?.Manager;

    /// <summary>Middleware between the namespace's prefix and the API version.</summary>
    public static Task RemovePrefixAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Request.Path.StartsWithSegments(DryRunDto.Prefix, StringComparison.Ordinal, out var rest))
        {
            http.Features.Set(new Requested());
            http.Request.Path = rest;
        }
        return next(http);
    }

    /// <summary>Middleware after the read barrier.</summary>
    public static Task InvokeAsync(HttpContext http, RequestDelegate next, ApiContext context)
    {
        if (http.Features.Get<Requested>() is not { } request)
            return next(http);
        var metadata = http.GetEndpoint()?.Metadata;
        if (metadata?.GetMetadata<Allowed>() is not null)
            return RunAsync(
                http, next, request, context.Manager ?? throw NodeRoleErrors.NotManager(context.Node.Status));
        var onlyReads = metadata?.GetMetadata<OnlyReads>() is not null || http.RequiredPermission()?.Verb == Verb.Read;
        return onlyReads ? next(http) : throw ApiException.NotImplemented("this operation has no dry run");
    }

    private static async Task RunAsync(HttpContext http, RequestDelegate next, Requested request, ManagerContext real)
    {
        var cluster = new DryRunCluster(real);
        request.Manager = cluster.Manager with { IsWholeRequest = true };
        http.Features.Get<AuditTarget>()?.IsDryRun = true;
        var body = await CaptureAsync(http, next);
        var warnings = WarningHeader.Decode(http.Response.Headers[WarningHeader.Name].OfType<string>())
            .Concat(body?["Warnings"]?.AsArray().Select(warning => $"{warning}") ?? []).ToList();
        http.Response.Headers.Remove(WarningHeader.Name);
        http.Response.Headers[DryRunDto.Header] = "true";
        var now = real.Time.GetUtcNow();
        var plan = DryRunChanges.Between(cluster.Start, cluster.State, now) with
        {
            Warnings = warnings, Outages = DryRunOutages.Between(cluster.Start, cluster.State, now),
        };
        await Respond.JsonAsync(http, plan, DeploymentJson.Wire.DryRunDto);
    }

    /// <summary>A handler reports a failure by an exception.</summary>
    /// <returns>the handler's response, which the client never gets: it may have a credential</returns>
    private static async Task<JsonNode?> CaptureAsync(HttpContext http, RequestDelegate next)
    {
        var original = http.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using var buffer = new MemoryStream();
        var captured = new StreamResponseBodyFeature(buffer);
        http.Features.Set<IHttpResponseBodyFeature>(captured);
        try
        {
            await next(http);
            await captured.CompleteAsync();
        }
        finally
        {
            http.Features.Set(original);
        }
        return buffer.Length == 0 ? null : JsonNode.Parse(buffer.ToArray());
    }

    private sealed record Allowed;

    private sealed class Requested
    {
        public ManagerContext? Manager { get; set; }
    }
}
