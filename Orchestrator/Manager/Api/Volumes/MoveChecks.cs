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
        return [.. WarningsOf(manager.State, move), .. binds.Select(problem => problem.Text)];
    }

    private static IEnumerable<string> WarningsOf(StateSnapshot state, VolumeMove move)
    {
        var catalog = new BackupCatalog(state);
        foreach (var name in move.Volumes.Select(EngineNames.DisplayName))
            if (catalog.PolicyOf(state.Scope ?? "", name)?.Settings.Repository is { IsFolder: true } repository)
                yield return $"the backups of volume {name} stay in {repository.Location} on node {move.SourceName}: "
                    + $"unless {move.TargetName} mounts the same folder, copy it there";
    }
}
