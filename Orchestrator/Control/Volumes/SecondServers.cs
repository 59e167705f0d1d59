using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Volumes;

/// <summary>Finds a write that would start a second database server on the files of a first one. A database's own lock
/// does not prevent that, because it relies on process IDs, which differ between containers. Pure.</summary>
public static class SecondServers
{
    /// <returns>why the changes must be refused, or null</returns>
    public static string? Problem(StateSnapshot state, ImmutableArray<Change> changes)
    {
        foreach (var next in changes.Select(change => change.Value).OfType<Service>())
        {
            if (DataOf(next.Spec) is not { } data)
                continue;
            var old = state.Service(next.Id)?.Spec;
            var isNew = old is null || DataOf(old) != data;
            if (MayDoubleUp(next.Spec) && (isNew ? MustShareFiles(state, next, data) : !MayDoubleUp(old!)))
                return $"{AutoscaleOptions.MaxConcurrency(next.Spec)} replicas of {next.Spec.Name} would run two "
                    + $"database servers on {data.Text}, which corrupts it: keep one replica";
            if (isNew && OtherServer(state, changes, next, data) is { } other)
                return $"{next.Spec.Name} and service {other.Spec.Name} would run two database servers on "
                    + $"{data.Text}, which corrupts it: use another one, or first remove {other.Spec.Name}";
        }
        return null;
    }

    /// <param name="container">a standalone container that would start on the node, with the engine's volume names
    /// </param>
    /// <returns>why the container must be refused, or null</returns>
    public static string? Problem(StateSnapshot state, ContainerSpec container, NodeId node)
    {
        if (DataOf("", container) is not { } data)
            return null;
        var all = state.AllNamespaces;
        var server = all.Tasks.Values.Where(task => task.NodeId == node && WriterGate.MayRun(task))
            .Select(all.SpecOf).FirstOrDefault(spec => DataOf(spec) is { } own && InEngine(own) == data);
        return server is null ? null : $"this container and service {server.Name} would run two database servers on "
            + $"{DataOf(server)!.Text}, which corrupts it: use another one, or first scale {server.Name} to 0";

        DataFiles InEngine(DataFiles own) =>
            own with { Source = CurrentCopies.On(all, node, own.Source).EngineName };
    }

    /// <summary>An image with an unknown name may be a database too, or only a tool, so it is not refused.</summary>
    /// <param name="old">the service before the update; null for a new one</param>
    /// <returns>a warning if the service begins to share a data directory with another one, or null</returns>
    public static string? Warning(StateSnapshot state, ServiceSpec spec, Service? old)
    {
        if (PossibleDataOf(spec) is not { } data || (old is not null && PossibleDataOf(old.Spec) == data))
            return null;
        var other = state.AllNamespaces.Services.Values.Where(service => service.Id != old?.Id)
            .Select(service => service.Spec).FirstOrDefault(candidate => PossibleDataOf(candidate) == data
                && (DataOf(spec) is null || DataOf(candidate) is null) && MayShareNode(state, candidate, spec));
        return other is null ? null : $"{spec.Name} and service {other.Name} both write to the data directory on "
            + $"{data.Text}, which two database servers would corrupt: use another one, or mount it read-only";
    }

    private static DataFiles? PossibleDataOf(ServiceSpec spec)
    {
        var asDatabase = spec.Template.Container with { Image = "postgres" };
        return DataOf(spec with { Template = spec.Template with { Container = asDatabase } });
    }

    private static bool MayDoubleUp(ServiceSpec spec) => spec.Mode.Kind == ModeKind.Replicated
        && AutoscaleOptions.MaxConcurrency(spec) > 1 && spec.Template.Placement?.MaxReplicasPerNode != 1;

    /// <summary>A new service's replicas may each start with their own node's volume, if there are enough.</summary>
    private static bool MustShareFiles(StateSnapshot state, Service service, DataFiles data)
    {
        var nodes = state.Nodes.Values.Count(node => node.IsSchedulable && NodeEligibility.Allows(node, service.Spec));
        return state.Service(service.Id) is not null || CurrentCopies.Of(state, data.Source).Length == 1
            || (nodes > 0 && (ulong)nodes < AutoscaleOptions.MaxConcurrency(service.Spec));
    }

    private static Service? OtherServer(
        StateSnapshot state, ImmutableArray<Change> changes, Service next, DataFiles data)
    {
        var written = changes.Where(change => change is { Table: Table.Services, Kind: not ChangeKind.Precondition })
            .ToList();
        return state.AllNamespaces.Services.Values // all namespaces share the hosts' paths
            .ExceptBy(written.Select(change => change.Key), old => old.Key)
            .Concat(written.Select(change => change.Value).OfType<Service>())
            .FirstOrDefault(other => other.Id != next.Id
                && DataOf(other.Spec) == data && MayShareNode(state, other.Spec, next.Spec));
    }

    /// <summary>Services with different constraints may each have their own node's volume of that name.</summary>
    private static bool MayShareNode(StateSnapshot state, ServiceSpec one, ServiceSpec other)
    {
        var (first, second) = (one.Template.Placement?.Constraints ?? [], other.Template.Placement?.Constraints ?? []);
        return first.IsEmpty || second.IsEmpty || first.SequenceEqual(second)
            || state.Nodes.Values.Any(node => NodeEligibility.Allows(node, one) && NodeEligibility.Allows(node, other));
    }

    /// <returns>null unless the service runs a database server on a volume or host path with a fixed name</returns>
    private static DataFiles? DataOf(ServiceSpec spec) =>
        spec.Mode is { IsJob: true } or { Kind: ModeKind.Replicated, Replicas: 0 }
            ? null
            : DataOf(spec.Namespace, spec.Template.Container);

    private static DataFiles? DataOf(string ns, ContainerSpec container)
    {
        if (DataDirectory.Of(container) is not { } data || data.Mount.Source.Contains("{{", StringComparison.Ordinal))
            return null;
        var (source, path) = data.Location();
        var isHostPath = MountPaths.HostPathOf(data.Mount) is not null;
        return new(isHostPath ? source : EngineNames.Of(ns, source), path, KindOf(container));
    }

    private static string KindOf(ContainerSpec container)
    {
        if (DatabaseImages.IsPostgres(container))
            return "postgres";
        return DatabaseImages.IsMySql(container) ? "mysql" : "other";
    }

    /// <param name="Source">a host path, or the engine's name of a volume</param>
    /// <param name="Path">in the volume</param>
    /// <param name="Kind">different kinds of database use different files in one directory</param>
    private sealed record DataFiles(string Source, string Path, string Kind)
    {
        public string Text => Source.StartsWith('/') ? $"path {Source}" : $"volume {EngineNames.DisplayName(Source)}";
    }
}
