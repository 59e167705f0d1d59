using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Ensures that standalone containers mount the Docker volume that has a volume's current data.</summary>
/// <remarks>After a restore, move or reset, a node's copy of the volume may have a different Docker name.</remarks>
internal static class ContainerVolumes
{
    /// <summary>Lists the requested volume names that were rewritten to a copy's name, separated by commas.</summary>
    private const string ResolvedLabel = LabelNames.VolumeNames;

    public static async Task MountCurrentAsync(EngineGuard guard, JsonObject body, CancellationToken ct)
    {
        var resolved = await guard.ResolveAsync(ContainerRequest.VolumesOf(body), ct);
        if (resolved.FirstOrDefault(volume => volume.Rejection.Length > 0) is { } rejected)
            throw ApiException.Conflict(rejected.Rejection);
        var engineNames = resolved.Where(volume => volume.EngineName != volume.Name)
            .ToDictionary(volume => volume.Name, volume => volume.EngineName);
        if (engineNames.Count == 0 || body.Field("HostConfig") is not JsonObject host)
            return;
        host.Set("Binds", host.Texts("Binds").Select(bind => bind.Split(':', 2) is [var source, var rest]
            ? $"{engineNames.GetValueOrDefault(source, source)}:{rest}"
            : bind).ToJson());
        foreach (var mount in host.Field("Mounts").Items().OfType<JsonObject>())
            if (mount.Text("Type") == "volume" && engineNames.TryGetValue(mount.Text("Source"), out var copy))
                mount.Set("Source", copy);
        body.Set("Labels", body.Map("Labels").SetItem(ResolvedLabel, string.Join(',', engineNames.Keys)).ToJson());
    }

    /// <summary>Rejects a container whose volume was replaced, because its mounts cannot be changed.</summary>
    /// <param name="container">the engine's inspect response</param>
    public static async Task RequireCurrentAsync(EngineGuard guard, JsonNode container, CancellationToken ct)
    {
        var mounted = ContainerRequest.VolumesOf(container).ToArray();
        var rewritten = container.Field("Config").Field("Labels").Text(ResolvedLabel)
            .Split(',', StringSplitOptions.RemoveEmptyEntries)
            // Ignore names that the container only inherited from its image: docker commit copies the label.
            .Where(name => mounted.Any(copy => copy.StartsWith($"{name}-", StringComparison.Ordinal)));
        foreach (var volume in await guard.ResolveAsync(mounted.Union(rewritten), ct))
        {
            if (volume.Rejection.Length > 0)
                throw ApiException.Conflict(volume.Rejection);
            if (!mounted.Contains(volume.EngineName))
                throw ApiException.Conflict($"the container mounts a stale copy of volume {volume.Name}, which was "
                    + "restored, moved or reset: remove the container and create it again");
        }
    }
}
