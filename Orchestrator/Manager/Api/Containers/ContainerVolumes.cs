using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Keeps standalone containers on the current copies of their volumes.</summary>
/// <remarks>A copy is a volume on one node. A copy that replaces another may have a new name on the engine.</remarks>
internal static class ContainerVolumes
{
    /// <summary>The volume names that were replaced with the names of their copies, separated by commas.</summary>
    private const string ResolvedLabel = "swarmnet.volume.names";

    /// <summary>Rewrites the body of a create request to mount the current copies.</summary>
    public static async Task MountCurrentAsync(EngineGuard guard, JsonObject body, CancellationToken ct)
    {
        var resolved = await guard.ResolveAsync(ContainerRequest.VolumesOf(body), ct);
        if (resolved.FirstOrDefault(volume => volume.Refusal.Length > 0) is { } refused)
            throw ApiException.Conflict(refused.Refusal);
        var copies = resolved.Where(volume => volume.EngineName != volume.Name)
            .ToDictionary(volume => volume.Name, volume => volume.EngineName);
        if (copies.Count == 0 || body.Field("HostConfig") is not JsonObject host)
            return;
        host.Set("Binds", host.Texts("Binds").Select(bind => bind.Split(':', 2) is [var source, var rest]
            ? $"{copies.GetValueOrDefault(source, source)}:{rest}"
            : bind).ToJson());
        foreach (var mount in host.Field("Mounts").Items().OfType<JsonObject>())
            if (mount.Text("Type") == "volume" && copies.TryGetValue(mount.Text("Source"), out var copy))
                mount.Set("Source", copy);
        body.Set("Labels", body.Map("Labels").SetItem(ResolvedLabel, string.Join(',', copies.Keys)).ToJson());
    }

    /// <summary>The mounts of an existing container cannot follow a restore, a move or a reset.</summary>
    /// <param name="container">the engine's inspect response</param>
    public static async Task RequireCurrentAsync(EngineGuard guard, JsonNode container, CancellationToken ct)
    {
        var mounted = ContainerRequest.VolumesOf(container).ToArray();
        var replaced = container.Field("Config").Field("Labels").Text(ResolvedLabel)
            .Split(',', StringSplitOptions.RemoveEmptyEntries)
            // An image that was committed from such a container passes the label on.
            .Where(name => mounted.Any(copy => copy.StartsWith($"{name}-", StringComparison.Ordinal)));
        foreach (var volume in await guard.ResolveAsync(mounted.Union(replaced), ct))
        {
            if (volume.Refusal.Length > 0)
                throw ApiException.Conflict(volume.Refusal);
            if (!mounted.Contains(volume.EngineName))
                throw ApiException.Conflict($"the container mounts a stale copy of volume {volume.Name}, which was "
                    + "restored, moved or reset: remove the container and create it again");
        }
    }
}
