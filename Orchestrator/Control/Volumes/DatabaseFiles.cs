namespace Orchestrator.Control.Volumes;

/// <summary>Where a database server keeps its files. Two servers with equal values would corrupt them.</summary>
/// <param name="Source">a host path, or a volume's name with its namespace prefix</param>
/// <param name="Path">in the volume</param>
/// <param name="Kind">different kinds of database use different files in one directory</param>
internal sealed record DatabaseFiles(string Source, string Path, string Kind)
{
    public string Text => Source.StartsWith('/') ? $"path {Source}" : $"volume {EngineNames.DisplayName(Source)}";

    /// <returns>null unless the service runs a known database on a volume or host path with a fixed name</returns>
    public static DatabaseFiles? Of(ServiceSpec spec) =>
        spec.Mode is { IsJob: true } or { Kind: ModeKind.Replicated, Replicas: 0 }
            ? null
            : Of(spec.Namespace, spec.Template.Container);

    public static DatabaseFiles? Of(string ns, ContainerSpec container)
    {
        if (DataDirectory.Of(container) is not { } data || data.Mount.Source.Contains("{{", StringComparison.Ordinal))
            return null;
        var (source, path) = data.Location();
        var isHostPath = MountPaths.HostPathOf(data.Mount) is not null;
        return new(isHostPath ? source : EngineNames.Of(ns, source), path, KindOf(container));
    }

    /// <summary>The files that the service would have if its image were a database. A known image name stands in for
    /// the real one, so that only the mounts, the command and the environment decide.</summary>
    public static DatabaseFiles? AssumedOf(ServiceSpec spec)
    {
        var asDatabase = spec.Template.Container with { Image = "postgres" };
        return Of(spec with { Template = spec.Template with { Container = asDatabase } });
    }

    private static string KindOf(ContainerSpec container)
    {
        if (DatabaseImages.IsPostgres(container))
            return "postgres";
        return DatabaseImages.IsMySql(container) ? "mysql" : "other";
    }
}
