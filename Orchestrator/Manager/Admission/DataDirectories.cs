using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Admission;

/// <summary>Guesses a database server's data directory from its flags, variables and mount targets. Pure.</summary>
internal static class DataDirectories
{
    /// <returns>null unless the data directory of such a server would be on a writable mount</returns>
    public static DataDirectory? Of(ContainerSpec container, DatabaseKind server)
    {
        if (OptionOf(container, "data_directory=", "--data-directory=", "--datadir=", "--dbpath=") is { } path)
            return At(container, path);
        return server == DatabaseKind.Postgres ? OfPostgres(container) : DefaultOf(container);
    }

    /// <summary>Whether a configuration file or <c>-D</c> may override the result of <see cref="Of"/>.</summary>
    public static bool MayBeOverridden(ContainerSpec container) =>
        OptionOf(container, "-D", "config_file=", "--config-file=", "--defaults-file=", "--config=") is not null;

    /// <summary>PostgreSQL takes its directory from <c>-D</c>, or else from <c>PGDATA</c>, which images set.</summary>
    private static DataDirectory? OfPostgres(ContainerSpec container)
    {
        var variable = container.Env.LastOrDefault(entry => entry.StartsWith("PGDATA=", StringComparison.Ordinal));
        var fromEnv = variable?.Split('=', 2)[1] is ['/', ..] pgData ? At(container, pgData) : DefaultOf(container);
        var fromFlag = OptionOf(container, "-D") is { } path ? At(container, path) : null;
        if (fromFlag is null || fromEnv is null)
            return fromFlag ?? fromEnv;
        // -D may also name a directory that has only the configuration, which is then on another mount.
        return fromFlag.Mount == fromEnv.Mount ? fromFlag : fromEnv;
    }

    /// <returns>the absolute path that follows one of the prefixes, in the same word or as the next one</returns>
    private static string? OptionOf(ContainerSpec container, params string[] prefixes)
    {
        string[] words = [.. container.Command, .. container.Args];
        for (var at = words.Length - 1; at >= 0; at--)
            foreach (var prefix in prefixes)
            {
                if (words[at].StartsWith($"{prefix}/", StringComparison.Ordinal))
                    return words[at][prefix.Length..];
                if (at > 0 && words[at].StartsWith('/') && words[at - 1] == prefix.TrimEnd('='))
                    return words[at];
            }
        return null;
    }

    private static DataDirectory? At(ContainerSpec container, string directory)
    {
        directory = MountSources.Normalize(directory);
        var mount = Innermost(container, target => MountSources.IsWithin(directory, target));
        return mount is null ? null : new(mount, directory[TargetOf(mount).TrimEnd('/').Length..]);
    }

    private static DataDirectory? DefaultOf(ContainerSpec container) =>
        Innermost(container, target => UsualAt(target).Path is not null) is { } mount
        && UsualAt(TargetOf(mount)).Path is { } path ? new(mount, path) { IsAssumed = path.Length > 0 } : null;

    private static Mount? Innermost(ContainerSpec container, Func<string, bool> hasTarget) =>
        WritableMounts.Of(container).Where(mount => hasTarget(TargetOf(mount))).MaxBy(mount => TargetOf(mount).Length);

    private static string TargetOf(Mount mount) => MountSources.Normalize(mount.Target);

    /// <returns>the database that the usual images keep at a mount's target, and its directory below it, if known
    /// </returns>
    public static (DatabaseKind Kind, string? Path) UsualAt(string target) => target switch
    {
        "/var/lib/postgresql/data" or "/var/lib/postgresql/18/docker" or "/home/postgres/pgdata/data" =>
            (DatabaseKind.Postgres, ""),
        "/var/lib/postgresql" => (DatabaseKind.Postgres, "/18/docker"),
        "/bitnami/postgresql" or "/home/postgres/pgdata" => (DatabaseKind.Postgres, "/data"),
        "/var/lib/mysql" => (DatabaseKind.MySql, ""),
        "/bitnami/mysql" or "/bitnami/mariadb" => (DatabaseKind.MySql, null),
        "/data/db" => (DatabaseKind.MongoDb, ""),
        "/bitnami/mongodb" => (DatabaseKind.MongoDb, null),
        _ => (DatabaseKind.None, null),
    };
}
