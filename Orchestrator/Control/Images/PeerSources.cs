using Orchestrator.Control.Access;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Images;

namespace Orchestrator.Control.Images;

/// <summary>The nodes that may send an image to a node whose pull failed (a <see cref="PeerImage"/>). Pure.</summary>
/// <param name="Reason">the message to report if there are none</param>
public sealed record PeerSources(IReadOnlyList<Node> Nodes, string Reason)
{
    public static PeerSources For(StateSnapshot state, Node target, Service service, string image, DateTimeOffset now)
    {
        var hasTask = state.TasksOn(target.Id).Values.Any(task => UsesImage(task) && !task.Status.State.IsTerminal());
        if (!hasTask && !IsVolumeMovingTo(state, target, service, now))
            return new([], "no task of this node needs a copy");
        // A node keeps the image after its task has ended. Revisions record the nodes of deleted tasks.
        var taskNodes = state.TasksOf(service.Id).Values.Where(FormerNodes.HasHadImage)
            .Where(task => task.NodeId is not null && UsesImage(task)).Select(task => task.NodeId!.Value);
        var formerNodes = state.RevisionsOf(service.Id)
            .Where(revision => revision.Spec.Template.AllImages().Contains(image))
            .SelectMany(revision => revision.FormerNodes);
        var sources = taskNodes.Union(formerNodes).Where(id => id != target.Id)
            .Select(id => state.Node(id)).OfType<Node>()
            .Where(node => node.IsReady && ImageCatalog.SkipReason(node) is null
                && node.Description.Platform == target.Description.Platform)
            .ToList();
        if (sources.Count == 0 || !HasHostAccess(state, service))
            return new(sources, "no other node of this service can supply it");
        // A compromised worker could send a malicious image, and so become root on the target node.
        return new(
            sources.FindAll(node => node.Spec.Role == NodeRole.Manager),
            "only workers have it, and a service with host access takes copies only from managers");

        bool UsesImage(ServiceTask task) =>
            task.ServiceId == service.Id && state.SpecOf(task).Template.AllImages().Contains(image);
    }

    /// <summary>Whether the service's volumes are moving to the node, which then fetches the images early.</summary>
    private static bool IsVolumeMovingTo(StateSnapshot state, Node target, Service service, DateTimeOffset now) =>
        MoveRecords.AllIn(state).Where(move => !move.IsFinished && move.Target == target.Id)
            .SelectMany(move => new MoveGroup(state, MoveRecords.CopiesOn(state, move, move.Source), now).Services)
            .Any(volumeUser => volumeUser.Id == service.Id);

    /// <summary>The service, or one whose network or volumes it shares, has privileges on the host.</summary>
    private static bool HasHostAccess(StateSnapshot state, Service service) =>
        TransitiveAccess.TransitiveClosure(service, item => TransitiveAccess.SharedServicesOf(state, item))
            .SelectMany(item => TransitiveAccess.SpecsInUse(state, item))
            .Any(spec => HasHostAccess(state, spec));

    /// <summary>Ignores ports, log drivers and remote volumes, which give the container no host access.</summary>
    private static bool HasHostAccess(StateSnapshot state, ServiceSpec spec)
    {
        var template = spec.Template.MapContainers(item => item with { Mounts = item.Mounts.RemoveAll(IsRemote) });
        return HostPermissions.Of(spec with { Template = template with { LogDriver = null } }, state, apiPort: null)
            .Any(permission => permission.Kind != "host-port");
    }

    private static bool IsRemote(Mount mount) => mount.Volume?.Driver is { } driver
        && (driver.Name is not ("" or "local")
            || driver.Options.GetValueOrDefault("type") is "nfs" or "nfs4" or "cifs");
}
