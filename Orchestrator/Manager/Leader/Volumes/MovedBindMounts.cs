using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Leader.Volumes;

/// <summary>Compares those bind sources of a move's tasks on both nodes that the move does not copy.</summary>
internal sealed class MovedBindMounts(INodeStreams streams, TimeProvider clock)
{
    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    /// <returns>omits the paths about which a node does not respond</returns>
    public async Task<List<BindProblem>> FindProblemsAsync(StateSnapshot state, VolumeMove move, CancellationToken ct)
    {
        using var deadline = new Deadline(TotalTimeout, clock, ct);
        var copies = state.VolumesOn(move.Source).Where(copy => copy.IsActive && move.Volumes.Contains(copy.Name));
        var group = new MoveGroup(state, copies, clock.GetUtcNow());
        var binds = group.Services.SelectMany(service => HostMount.AllOf(service.Spec))
            .Where(host => !group.All.Any(copy => copy.HostPath is not null
                && MountSources.IsWithin(host.Path, copy.HostPath.Source)))
            .Select(host => host.Mount).Where(mount => mount.Type == MountType.Bind);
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
