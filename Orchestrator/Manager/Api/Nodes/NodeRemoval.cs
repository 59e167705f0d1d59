using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>Warns about the local volumes and bind mounts of a node to be removed. No data is deleted, and tasks that
/// need it wait until the host rejoins. A <see cref="Volume"/> is one node's copy of a named volume. Pure.</summary>
internal static class NodeRemoval
{
    /// <param name="state">covers all namespaces</param>
    public static NodeRemovalDto Check(StateSnapshot state, Node node, Caller caller)
    {
        var view = new VolumeView(state);
        // Skips missing volumes only if the node is connected. Otherwise its last report may predate their creation.
        var copies = state.VolumesOn(node.Id)
            .Where(copy => copy is { IsActive: true, IsFolder: false } && !(node.IsReady && view.IsMissing(copy))
                && caller.Has(new Permission(Verb.Read, "volume"), Namespaces.FromStored(copy.Namespace)))
            .ToList();
        var warnings = copies.ConvertAll(copy => WarningOf(copy, view.Describe(copy), caller));
        if (node.Description.Volumes is { IsFromBackup: true })
            warnings.Add($"node {node.Description.Hostname} has not reported its volumes since the cluster was "
                + "restored. A volume that it created after the backup will start empty on another node.");
        return new NodeRemovalDto
        {
            Volumes = copies.ConvertAll(copy => NameOf(copy, caller)),
            VolumeWarnings = warnings,
            PathWarnings = caller.Has(new Permission(Verb.Update, "node"))
                ? [.. PathDiagnosis.WarningsFor(state, node.Id)]
                : [],
        };
    }

    private static string WarningOf(Volume copy, VolumeCopyDto usage, Caller caller)
    {
        var text = $"volume {NameOf(copy, caller)} stays on node {copy.Hostname}.";
        if (usage.FailsOver.Count > 0)
            text += $" {string.Join(", ", usage.FailsOver)} will start elsewhere without its data (volume failover).";
        var waiting = usage.UsedBy.Except(usage.FailsOver).ToList();
        if (waiting.Count == 0 || copy.Slots.IsEmpty)
            return text;
        var ns = Namespaces.FromStored(copy.Namespace);
        var arguments = ns == caller.Namespace ? copy.DisplayName : $"{copy.DisplayName} --namespace {ns}";
        return $"{text} {string.Join(", ", waiting)} will wait until the host joins again. To run elsewhere, "
            + VolumeAdvice.NodeLost(copy.Hostname, arguments);
    }

    private static string NameOf(Volume copy, Caller caller)
    {
        var ns = Namespaces.FromStored(copy.Namespace);
        return ns == caller.Namespace ? copy.DisplayName : $"{ns}/{copy.DisplayName}";
    }
}
