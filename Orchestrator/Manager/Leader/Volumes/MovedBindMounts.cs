using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Manager.Leader.Volumes;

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
            var target = await streams.QueryAsync<PathReport>(move.Target!.Value, request, deadline.Token);
            if (target is not { HasAll: false })
                continue;
            var source = await streams.QueryAsync<PathReport>(move.Source, request, deadline.Token);
            if (source is not null && BindProblem.Of(mounts, source, target, move.TargetName) is { } problem)
                problems.Add(problem);
        }
        return problems;
    }
}
