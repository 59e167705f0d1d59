using Orchestrator.Control.Backups;
using Orchestrator.Manager.Leader.Volumes;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Checks what a volume move would leave behind on its source node, before the move begins.</summary>
internal static class MoveChecks
{
    /// <returns>warnings</returns>
    /// <exception cref="ApiException">the target lacks files that the tasks read</exception>
    public static async Task<List<string>> CheckAsync(ManagerContext manager, VolumeMove move, CancellationToken ct)
    {
        var binds = await new MovedBindMounts(manager.Streams, manager.Time).FindProblemsAsync(manager.State, move, ct);
        if (binds.Find(problem => problem.PreventsMove) is { } obstacle)
            throw ApiException.Conflict($"cannot move the volume: {obstacle.Text}");
        var backups =
            from name in move.Volumes.Select(EngineNames.DisplayName)
            let repository = new BackupCatalog(manager.State).PolicyOf(manager.Namespace, name)?.Settings.Repository
            where repository is { IsFolder: true }
            select $"the backups of volume {name} stay in {repository.Location} on node {move.SourceName}: unless "
                + $"{move.TargetName} mounts the same folder, copy it there";
        return [.. backups, .. binds.Select(problem => problem.Text)];
    }
}
