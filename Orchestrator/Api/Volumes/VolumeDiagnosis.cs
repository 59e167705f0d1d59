using Orchestrator.Allocation.Volumes;
using Orchestrator.Api.Doctor;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Api.Volumes;

/// <summary>The volume checks of <c>doctor</c>. Pure.</summary>
internal static class VolumeDiagnosis
{
    private const string Check = "volumes";
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) => All(state).Take(MaxFindings);

    private static string? UnknownCopy(StateSnapshot state, string name) => state.Nodes.Values.FirstOrDefault(node =>
        node.IsReady && node.Description.Volumes?.Find(name) is { IsLocal: true }
        && !state.Volumes.StartingWith($"{name}/{node.Key}/").Any())?.Description.Hostname;

    private static IEnumerable<Finding> All(StateSnapshot state)
    {
        if (VolumeFailover.IsClusterDefault(state))
            yield return new(Severity.Warn, Check,
                "volume failover is enabled, as in clusters created by earlier versions",
                "when a node is down or drained, its tasks start on other nodes with empty or stale local volumes",
                (state.Level < Formats.Volumes ? "upgrade all managers, then run " : "")
                + "swarmnet update --volume-failover=false");
        var view = new VolumeView(state);
        foreach (var volume in state.Volumes.Values.Where(volume => view.UsersOf(volume).Any()))
        {
            var (node, copy) = (state.Node(volume.NodeId), view.Describe(volume));
            var name = Namespaces.Qualify(volume.Namespace, volume.PlainName);
            var argument = EngineNames.Arguments(volume.Name);
            var orReset = $"or start with an empty volume: swarmnet volume reset {argument}";
            if (view.IsMissing(volume))
                yield return new(Severity.Error, Check, $"volume {name} is missing on node {copy.Node}",
                    $"task {copy.UsedBy[0]} does not start without it",
                    $"restore it and run swarmnet volume reset --node {copy.Node} {argument}, {orReset}");
            else if (VolumeFailover.IsLost(node) && !volume.Slots.IsEmpty
                && (node is not { IsDown: false } || Draining.MoveRequestOf(node) is null))
                yield return new(
                    Severity.Warn, Check, $"volume {name} is on node {copy.Node}, which is {copy.NodeState}",
                    $"task {copy.UsedBy[0]} is waiting for that node", $"make the node available again, {orReset}");
            else if (node?.Description is { RunsImages: true } host && !host.Abilities.HasFlag(AgentAbilities.Volumes))
                yield return new(Severity.Warn, Check, $"node {copy.Node} cannot verify volume {name}",
                    "its older version of swarmnet would create a deleted volume again, empty", "upgrade the node");
            else if (volume.IsBound && UnknownCopy(state, volume.Name) is { } other)
                yield return new(Severity.Warn, Check, $"node {other} has an unused volume named {name}",
                    $"tasks use the one on node {copy.Node}, which may be older after a restore or an upgrade",
                    $"delete it with docker volume rm, or use it: swarmnet volume reset --node {other} {argument}");
        }
    }
}
