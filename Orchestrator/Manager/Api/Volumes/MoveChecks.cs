using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Checks what a volume move would leave behind on its source node, before the move begins.</summary>
internal static class MoveChecks
{
    /// <returns>warnings</returns>
    /// <exception cref="ApiException">the target lacks files that the tasks read</exception>
    public static async Task<List<string>> CheckAsync(ManagerContext manager, VolumeMove move, CancellationToken ct)
    {
        var state = manager.State;
        var copies = state.VolumesOn(move.Source).Where(copy => copy.IsActive && move.Volumes.Contains(copy.Name));
        var binds = new MoveGroup(state, copies, manager.Time.GetUtcNow()).Services
            .SelectMany(service => service.Spec.Template.AllMounts()).Where(mount => mount.Type == MountType.Bind)
            .ToLookup(mount => mount.Source);
        var warnings = WarningsOf(state, move).ToList();
        var (paths, target) = (binds.Select(mounts => mounts.Key), move.Target!.Value);
        foreach (var path in await PathSearch.OnlyOnFirstAsync(manager, paths, move.Source, target, ct))
        {
            var problem = $"its tasks also mount {path}, which is missing or empty on node {move.TargetName}";
            // A folder that the tasks write to, as for logs, may be meant to start empty.
            if (binds[path].All(mount => mount.ReadOnly))
                throw ApiException.Conflict($"cannot move the volume: {problem}: copy it there first");
            warnings.Add(problem);
        }
        return warnings;
    }

    private static IEnumerable<string> WarningsOf(StateSnapshot state, VolumeMove move)
    {
        if (CurrentCopies.OlderNodeWarning(state.Node(move.Source), move.Volumes[0]) is { } older)
            yield return older;
        var catalog = new BackupCatalog(state);
        foreach (var name in move.Volumes.Select(EngineNames.DisplayName))
            if (catalog.PolicyOf(state.Scope ?? "", name)?.Settings.Repository is { IsFolder: true } repository)
                yield return $"the backups of volume {name} stay in {repository.Location} on node {move.SourceName}: "
                    + $"unless {move.TargetName} mounts the same folder, copy it there";
    }
}
