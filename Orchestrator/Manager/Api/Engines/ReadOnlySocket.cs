using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Removes environment variables and file contents from the read-only socket's responses.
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
        if (!isReadOnly || Unredacted.Contains(http.RequiredPermission()?.Kind) || InspectSocket.ShowsVariables(http))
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
        Redact(json);
        await JsonTree.RespondAsync(http, json, http.Response.StatusCode);
    }

    public static void Redact(JsonNode? node)
    {
        foreach (var item in node.Items())
            Redact(item);
        foreach (var (name, value) in node.Members())
            if (name == "Env" && value is JsonArray variables)
                variables.Clear();
            else if (name == "Data" && value is JsonValue)
                node!.AsObject().Remove(name);
            else if (name != "Labels")
                Redact(value);
    }
}
