using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Manager.Leader.Volumes;

/// <param name="PreventsMove">the tasks could not start on the target, or would lack files that they read</param>
internal sealed record BindProblem(string Text, bool PreventsMove);

/// <summary>Compares the bind sources of a move's tasks on both nodes, because a move does not copy them.</summary>
internal sealed class MovedBindMounts(INodeStreams streams, TimeProvider clock)
{
    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    /// <returns>omits the paths about which a node does not respond</returns>
    public async Task<List<BindProblem>> FindProblemsAsync(StateSnapshot state, VolumeMove move, CancellationToken ct)
    {
        using var deadline = new Deadline(TotalTimeout, clock, ct);
        var copies = state.VolumesOn(move.Source).Where(copy => copy.IsActive && move.Volumes.Contains(copy.Name));
        var binds = new MoveGroup(state, copies, clock.GetUtcNow()).Services
            .SelectMany(service => service.Spec.Template.AllMounts()).Where(mount => mount.Type == MountType.Bind);
        List<BindProblem> problems = [];
        foreach (var mounts in binds.GroupBy(mount => mount.Source))
        {
            var request = new PathStreamRequest { Paths = [mounts.Key] };
            var target = await NodePaths.QueryAsync(streams, move.Target!.Value, request, deadline.Token);
            if (target is not { HasAll: false })
                continue;
            var source = await NodePaths.QueryAsync(streams, move.Source, request, deadline.Token);
            if (source is not null && ProblemOf(mounts, source, target, move.TargetName) is { } problem)
                problems.Add(problem);
        }
        return problems;
    }

    private static BindProblem? ProblemOf(
        IGrouping<string, Mount> mounts, PathReport source, PathReport target, string targetName)
    {
        var text = $"its tasks also mount {mounts.Key}, which is missing or empty on node {targetName}";
        // A path that both nodes lack is a template, or exists only for the engine.
        var cannotStart = target.HasMissing && !source.HasMissing
            && mounts.Any(mount => mount.Bind is not { CreateMountpoint: true });
        // A folder that the tasks write to, as for logs, may be meant to start empty.
        if (cannotStart || (source.HasAll && mounts.All(mount => mount.ReadOnly)))
            return new($"{text}: copy it there first", PreventsMove: true);
        return source.HasAll ? new(text, PreventsMove: false) : null;
    }
}
