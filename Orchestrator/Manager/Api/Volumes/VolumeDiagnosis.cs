using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>The checks of <c>swarmnet doctor</c> for each node's copy of a local volume. Pure.</summary>
internal static class VolumeDiagnosis
{
    private const string Check = "volumes";
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) => All(state).Take(MaxFindings);

    private static IEnumerable<Finding> All(StateSnapshot state)
    {
        if (VolumeFailover.IsClusterDefault(state))
            yield return new(Severity.Warn, Check,
                "volume failover is enabled for the whole cluster",
                "when a node is down or drained, its tasks start on other nodes with empty or stale local volumes",
                "swarmnet update --volume-failover=false");
        var (view, users) = (new VolumeView(state), new VolumeUsers(state));
        foreach (var volume in state.Volumes.Values.Where(volume => users.UsersOf(volume).Any()))
            if (ProblemOf(state, view, volume) is { } finding)
                yield return finding;
        foreach (var finding in state.Nodes.Values.Where(node => node.IsReady).SelectMany(n => UnknownCopies(state, n)))
            yield return finding;
    }

    private static Finding? ProblemOf(StateSnapshot state, VolumeView view, Volume volume)
    {
        var (node, dto, name) = (state.Node(volume.NodeId), view.Describe(volume), NameOf(volume));
        if (view.IsSuperseded(volume))
            return new(Severity.Error, Check, $"volume {name} has a newer copy than the one on node {dto.Node}",
                $"it was replaced after the cluster backup was taken, so task {dto.UsedBy[0]} waits", dto.Advice!);
        if (view.IsMissing(volume))
            return new(Severity.Error, Check, $"volume {name} is missing on node {dto.Node}",
                $"task {dto.UsedBy[0]} does not start without it", dto.Advice!);
        var isBeingMovedOff = node is { IsDown: false }
            && (Draining.MoveRequestOf(node) is not null || KeptVolumes.MustMove(state, volume));
        if (VolumeFailover.IsLost(node) && volume is { Slots.IsEmpty: false, HostPath: null } && !isBeingMovedOff)
            return new(Severity.Warn, Check, $"volume {name} is on node {dto.Node}, which is {dto.NodeState}",
                $"task {dto.UsedBy[0]} is waiting for that node", dto.Advice
                ?? $"make the node active again; or {VolumeAdvice.Movable(EngineNames.Arguments(volume.Name))}");
        return null;
    }

    /// <summary>Finds unused copies of a volume: Docker volumes on the node that the cluster state has no record of.
    /// They may have the newest data, so the advice is never to delete them.</summary>
    private static IEnumerable<Finding> UnknownCopies(StateSnapshot state, Node node)
    {
        var host = node.Description.Hostname;
        foreach (var found in (node.Description.Volumes?.Volumes ?? []).Where(found => found.IsLocal))
            // CopyOf is the name under which services mount the volume. A bound copy is the one that all tasks use.
            if (!state.Volumes.ContainsKey($"{found.CopyOf}/{node.Key}/{found.Name}") // no record with its key
                && CurrentCopies.Of(state, found.CopyOf) is [{ IsBound: true } current]
                && !state.CopiesOf(current.Name).Any(copy => copy.Id == found.Id)) // and none with its ID
                yield return new(Severity.Warn, Check, $"node {host} has an unused volume named {NameOf(current)}",
                    $"tasks use Docker volume {current.EngineName} on node {current.Hostname}, which may be older "
                    + "after a restore or an upgrade",
                    "compare their data; to switch, scale the service to 0 and run swarmnet volume reset "
                    + $"--node {host} --copy {found.Name} {EngineNames.Arguments(current.Name)}");
    }

    private static string NameOf(Volume volume) => Namespaces.Qualify(volume.Namespace, volume.DisplayName);
}
