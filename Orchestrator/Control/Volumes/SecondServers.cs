using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Volumes;

/// <summary>Finds a write that would start a second database server on the files of a first one. A database's own lock
/// does not prevent that, because it relies on process IDs, which differ between containers. Pure.</summary>
/// <remarks>A write is refused only if it causes the conflict, and all images are known to be databases.</remarks>
public static class SecondServers
{
    /// <returns>why the changes must be refused, or null</returns>
    public static string? Problem(StateSnapshot state, ImmutableArray<Change> changes)
    {
        foreach (var service in changes.Select(change => change.Value).OfType<Service>())
        {
            var (spec, old) = (service.Spec, state.Service(service.Id)?.Spec);
            if (DatabaseFiles.Of(spec) is not { } files)
                continue;
            if (MayRunTwiceOnOneNode(spec) && WouldReplicasBeginToShare(state, spec, old, files))
                return $"{AutoscaleOptions.MaxConcurrency(spec)} replicas of {spec.Name} would run two "
                    + $"database servers on {files.Text}, which corrupts it: keep one replica";
            var beginsToUseFiles = old is null || DatabaseFiles.Of(old) != files;
            if (beginsToUseFiles && OtherServer(state, changes, service, files) is { } other)
                return $"{spec.Name} and service {other.Spec.Name} would run two database servers on "
                    + $"{files.Text}, which corrupts it: use another one, or first remove {other.Spec.Name}";
        }
        return null;
    }

    /// <summary>Checks a standalone container that would start on the node. It has Docker's volume names.</summary>
    /// <returns>why the container must be refused, or null</returns>
    public static string? Problem(StateSnapshot state, ContainerSpec container, NodeId node)
    {
        if (DatabaseFiles.Of(ns: "", container) is not { } files)
            return null;
        var all = state.AllNamespaces;
        var server = all.Tasks.Values.Where(task => task.NodeId == node && WriterGate.MayRun(task)).Select(all.SpecOf)
            .FirstOrDefault(spec => DatabaseFiles.Of(spec) is { } own && WithDockerName(own) == files);
        return server is null ? null : $"this container and service {server.Name} would run two database servers on "
            + $"{DatabaseFiles.Of(server)!.Text}, which corrupts it: use another one, or first scale "
            + $"{server.Name} to 0";

        // After a move or restore, the Docker volume may have another name than the service's volume.
        DatabaseFiles WithDockerName(DatabaseFiles own) =>
            own with { Source = CurrentCopies.On(all, node, own.Source).EngineName };
    }

    /// <summary>Covers the case that one of the images is unknown. It may be a database too, or only a tool.</summary>
    /// <param name="old">the service before the update; null for a new one</param>
    /// <returns>a warning if the service begins to share a data directory with another one, or null</returns>
    public static string? Warning(StateSnapshot state, ServiceSpec spec, Service? old)
    {
        if (DatabaseFiles.AssumedOf(spec) is not { } files)
            return null;
        if (old is not null && DatabaseFiles.AssumedOf(old.Spec) == files)
            return null; // the update does not change the directory
        var other = state.AllNamespaces.Services.Values.Where(service => service.Id != old?.Id)
            .Select(service => service.Spec).Where(candidate => DatabaseFiles.AssumedOf(candidate) == files)
            .FirstOrDefault(candidate => !AreBothKnown(candidate) && MayShareNode(state, candidate, spec));
        return other is null ? null : $"{spec.Name} and service {other.Name} both write to the data directory on "
            + $"{files.Text}, which two database servers would corrupt: use another one, or mount it read-only";

        bool AreBothKnown(ServiceSpec candidate) =>
            DatabaseFiles.Of(spec) is not null && DatabaseFiles.Of(candidate) is not null;
    }

    private static bool MayRunTwiceOnOneNode(ServiceSpec spec) => spec.Mode.Kind == ModeKind.Replicated
        && AutoscaleOptions.MaxConcurrency(spec) > 1 && spec.Template.Placement?.MaxReplicasPerNode != 1;

    /// <param name="old">the spec before the update; null for a new service</param>
    private static bool WouldReplicasBeginToShare(
        StateSnapshot state, ServiceSpec spec, ServiceSpec? old, DatabaseFiles files)
    {
        if (old is not null)
            return DatabaseFiles.Of(old) != files || !MayRunTwiceOnOneNode(old); // false if the risk is not new
        // The replicas of a new service may each start on another node, with that node's own volume. That fails if the
        // volume exists on just one node, which then gets all of them, or if there are fewer nodes than replicas.
        var existsOnOneNode = CurrentCopies.Of(state, files.Source).Length == 1;
        var nodes = state.Nodes.Values.Count(node => node.IsSchedulable && NodeEligibility.Allows(node, spec));
        return existsOnOneNode || (nodes > 0 && (ulong)nodes < AutoscaleOptions.MaxConcurrency(spec));
    }

    /// <summary>Searches the services as they would be after the changes.</summary>
    private static Service? OtherServer(
        StateSnapshot state, ImmutableArray<Change> changes, Service service, DatabaseFiles files)
    {
        var written = changes.Where(change => change is { Table: Table.Services, Kind: not ChangeKind.Precondition })
            .ToList();
        return state.AllNamespaces.Services.Values // all namespaces share the hosts' paths
            .ExceptBy(written.Select(change => change.Key), old => old.Key)
            .Concat(written.Select(change => change.Value).OfType<Service>())
            .FirstOrDefault(other => other.Id != service.Id
                && DatabaseFiles.Of(other.Spec) == files && MayShareNode(state, other.Spec, service.Spec));
    }

    /// <summary>Services with different constraints may each have their own node's volume of that name.</summary>
    private static bool MayShareNode(StateSnapshot state, ServiceSpec one, ServiceSpec other)
    {
        var (first, second) = (one.Template.Placement?.Constraints ?? [], other.Template.Placement?.Constraints ?? []);
        return first.IsEmpty || second.IsEmpty || first.SequenceEqual(second)
            || state.Nodes.Values.Any(node => NodeEligibility.Allows(node, one) && NodeEligibility.Allows(node, other));
    }
}
