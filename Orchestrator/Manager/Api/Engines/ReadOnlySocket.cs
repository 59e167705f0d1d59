using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Removes variables, driver options and file contents from the read-only socket's responses.
/// <see cref="AccessRole.ReadOnlySocket"/> has already denied all changes.</summary>
internal static class ReadOnlySocket
{
    /// <summary>Kinds of permissions whose responses are streams without specs. All others are redacted.</summary>
    private static readonly string[] Unredacted = ["api", "event", "log", "container-log", "container-usage"];

    public static async Task FilterAsync(HttpContext http, RequestDelegate next)
    {
        var isReadOnly = RawConnection.KindOf(http) is ApiSocketKind.ReadOnlyTask or ApiSocketKind.InspectTask;
        // These routes describe specs in shapes that the redaction does not know.
        if (isReadOnly && http.Request.Path.StartsWithSegments("/swarmnet", StringComparison.OrdinalIgnoreCase))
            throw ApiException.Forbidden(
                $"a read-only socket serves only Docker's routes{InspectSocket.HintFor(http)}");
        InspectSocket.RequireNoConfigData(http);
        if (isReadOnly ? Unredacted.Contains(http.RequiredPermission()?.Kind) : !HidesVolumeOptions(http))
        {
            await next(http);
            return;
        }
        var client = http.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using var buffer = new MemoryStream();
        var buffering = new StreamResponseBodyFeature(buffer);
        http.Features.Set<IHttpResponseBodyFeature>(buffering);
        try
        {
            await next(http);
            await buffering.CompleteAsync();
        }
        finally
        {
            http.Features.Set(client);
        }
        http.RequestAborted.ThrowIfCancellationRequested();
        buffer.Position = 0;
        if (buffer.Length == 0 || await JsonNode.ParseAsync(buffer) is not { } json)
            return;
        if (isReadOnly && !InspectSocket.ShowsVariables(http))
            Redact(json);
        else
            DriverOptions.HideIn(json);
        await JsonTree.RespondAsync(http, json, http.Response.StatusCode);
    }

    public static void Redact(JsonNode? node)
    {
        DriverOptions.HideIn(node);
        RemoveVariablesAndData(node);
    }

    /// <summary>An engine's volumes may be forwarded unparsed, so a user's responses are also filtered here.</summary>
    private static bool HidesVolumeOptions(HttpContext http) => http.RequiredPermission() is { Verb: Verb.Read }
        && (http.Request.Path.StartsWithSegments("/volumes", StringComparison.OrdinalIgnoreCase)
            || http.Request.Path.StartsWithSegments("/system/df", StringComparison.OrdinalIgnoreCase))
        && VariableValues.AreHiddenInEngines(http);

    private static void RemoveVariablesAndData(JsonNode? node)
    {
        foreach (var item in node.Items())
            RemoveVariablesAndData(item);
        foreach (var (name, value) in node.Members())
            if (name == "Env" && value is JsonArray variables)
                variables.Clear();
            else if (name == "Data" && value is JsonValue)
                node!.AsObject().Remove(name);
            else if (name != "Labels")
                RemoveVariablesAndData(value);
    }
}
