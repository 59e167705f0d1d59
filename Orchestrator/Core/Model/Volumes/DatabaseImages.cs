namespace Orchestrator.Core.Model;

/// <summary>Guesses from an image's name whether its files allow only one writer. A match adds safeguards.</summary>
public static class DatabaseImages
{
    public static bool IsPostgres(ContainerSpec container) =>
        NameOf(container) is "postgres" or "postgresql" or "postgis" or "pgvector" or "timescaledb" or "timescaledb-ha"
            or "pgautoupgrade";

    public static bool IsDatabase(ContainerSpec container) => IsPostgres(container)
        || NameOf(container) is "mysql" or "mariadb" or "percona-server" or "mongo" or "mongodb" or "redis" or "valkey"
            or "mysql-server" or "mongodb-community-server" or "redis-stack" or "redis-stack-server";

    public static bool IsMySql(ContainerSpec container) =>
        NameOf(container) is "mysql" or "mariadb" or "percona-server" or "mysql-server";

    /// <summary>Redis saves its data when it stops, and a kill loses the writes since its last save.</summary>
    /// <returns>null for the usual default</returns>
    public static TimeSpan? DefaultStopGraceOf(ContainerSpec container) =>
        !container.Mounts.IsEmpty && NameOf(container) is "redis" or "valkey" or "redis-stack" or "redis-stack-server"
            ? TimeSpan.FromMinutes(2)
            : null;

    /// <summary>A database that is killed during its first import, or its crash recovery, may start again with part of
    /// the data. Without a stated start period, its health check therefore gets a long one.</summary>
    public static HealthCheck? WithStartPeriod(ContainerSpec container) =>
        container is { Health: { StartPeriod.Ticks: 0 } check, Mounts.IsEmpty: false } && RunsServer(container)
            ? check with
            {
                StartPeriod = TimeSpan.FromMinutes(30),
                StartInterval = check.StartInterval > TimeSpan.Zero ? check.StartInterval : ShortOf(check.Interval),
            }
            : container.Health;

    /// <summary>The engine's default for the start period is 5 s, which must not delay a more frequent check.</summary>
    private static TimeSpan ShortOf(TimeSpan interval) => interval < TimeSpan.FromSeconds(5) ? interval : TimeSpan.Zero;

    /// <summary>False if the image runs one of its tools instead, such as a loop of dumps.</summary>
    public static bool RunsServer(ContainerSpec container) =>
        IsDatabase(container) && StartsServer([.. container.Command, .. container.Args]);

    /// <param name="command">empty for the image's own</param>
    public static bool StartsServer(IReadOnlyList<string> command) =>
        command is not ([.., "--version" or "-V" or "--help"] or [.., "postgres", "-C", _]) // these print and exit
        && command.SkipWhile(word => word.EndsWith("docker-entrypoint.sh", StringComparison.Ordinal))
            .Select(word => word.StartsWith('/') ? Path.GetFileName(word) : word).FirstOrDefault()
            is null or ['-', ..] or "postgres" or "mysqld" or "mariadbd" or "mongod";

    /// <summary>Whether a mount's names suggest a write-ahead log, its archive or a tablespace.</summary>
    public static bool MayBeLog(Mount mount) => $"{mount.Source}/{mount.Target}".Split('/', '_', '-', '.')
        .Any(word => word is "wal" or "waldir" or "pgwal" or "xlog" or "redo" or "journal" or "tablespace"
            or "tablespaces" or "tblspc" or "walarchive" or "archive");

    private static string NameOf(ContainerSpec container) => // a namespace's own build has a prefix, and __ for /
        EngineNames.DisplayName(container.Image.Split('/')[^1].Split(':', '@')[0]).Split("__")[^1];
}
