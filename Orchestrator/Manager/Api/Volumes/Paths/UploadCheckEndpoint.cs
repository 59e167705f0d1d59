using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Leader.Volumes;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Reports whether a volume would take a client's project files, so that files which it would not take, such
/// as a developer's own database, never leave the client. Only the volume's nodes know that.</summary>
internal sealed class UploadCheckEndpoint(ApiContext context)
{
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(10);

    public void Map(IEndpointRouteBuilder routes) =>
        routes.MapPost("/swarmnet/v1/paths/check-upload", CheckAsync).OnlyReads().Requires(Verb.Read, "service");

    private async Task CheckAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var upload = await RequestBody.ReadAsync(http, PathJson.Wire.UploadCheckDto);
        // A prefix or a slash could select the volume of another namespace.
        if (upload.Volume is not [_, ..] name || name.Contains('/') || EngineNames.NamespaceOf(name).Length > 0)
            throw ApiException.Bad("Volume: expected the name of a volume");
        var state = manager.State;
        var copies = state.CopiesOf(EngineNames.Of(manager.Namespace, name)).Where(
            copy => copy is { IsActive: true, IsCreated: true } && state.Node(copy.NodeId) is { IsOutdated: false })
            .ToList();
        using var deadline = new Deadline(NodeTimeout, manager.Time, http.RequestAborted);
        var reports = await Task.WhenAll(copies.Where(copy => state.Node(copy.NodeId)!.IsReady)
            .Select(copy => manager.Streams.QueryAsync<UploadReport>(copy.NodeId, RequestFor(copy), deadline.Token)));
        // A lost node must not block a stack whose volume gets files with every deployment.
        if (copies.Count > 0 && reports.All(report => report is null) && !HasContent(state, upload.Secret))
            throw ApiException.Conflict($"node {copies[0].Hostname} has not reported whether volume {name} takes the "
                + "local files, so they were not sent: deploy again when the node responds, or move the files away");
        var verdict = new UploadVerdictDto { HasOnlyData = reports.Any(report => report is { HasOnlyData: true }) };
        await Respond.JsonAsync(http, verdict, PathJson.Wire.UploadVerdictDto);

        UploadStreamRequest RequestFor(Volume copy) => new()
        {
            Volume = VolumeReference.To(copy), Folders = Wire.Strings(upload.Folders),
            Files = Wire.Strings(upload.Files),
        };
    }

    /// <summary>Whether an earlier upload is stored that has more than folders and empty files.</summary>
    private static bool HasContent(StateSnapshot state, string? secretName)
    {
        if (state.SecretNamed(secretName ?? "") is not { } secret || !secret.Labels.ContainsKey(UploadNames.PathLabel))
            return false;
        try
        {
            return FileBundle.Unpack(secret.Data.ToArray()).Exists(entry => entry.Content.Length > 0);
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            return false; // a user has replaced the secret's data
        }
    }
}
