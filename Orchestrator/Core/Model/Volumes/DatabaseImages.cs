namespace Orchestrator.Core.Model;

/// <summary>Guesses from an image's name whether its files allow only one writer. A match adds safeguards.</summary>
public static class DatabaseImages
{
    public static readonly TimeSpan StartPeriod = TimeSpan.FromMinutes(30);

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
                StartPeriod = StartPeriod,
                StartInterval = StartIntervalOf(check),
            }
            : container.Health;

    /// <summary>During the start period, the engine checks at the start interval, where zero means 5 s. That default
    /// must not slow down a check with a shorter regular interval.</summary>
    private static TimeSpan StartIntervalOf(HealthCheck check)
    {
        if (check.StartInterval > TimeSpan.Zero)
            return check.StartInterval;
        return check.Interval < TimeSpan.FromSeconds(5) ? check.Interval : TimeSpan.Zero;
    }

    /// <summary>False if the image runs one of its tools instead, such as a loop of dumps.</summary>
    public static bool RunsServer(ContainerSpec container) =>
        IsDatabase(container) && StartsServer([.. container.Command, .. container.Args]);

    /// <param name="command">empty for the image's own</param>
    public static bool StartsServer(IReadOnlyList<string> command)
    {
        var printsAndExits = command is [.., "--version" or "-V" or "--help"] or [.., "postgres", "-C", _];
        if (printsAndExits)
            return false;
        var first = command.FirstOrDefault(word => !word.EndsWith("docker-entrypoint.sh", StringComparison.Ordinal));
        var program = first is ['/', ..] ? Path.GetFileName(first) : first;
        // Without arguments, or with only flags, the image's entrypoint runs the server.
        return program is null or ['-', ..] or "postgres" or "mysqld" or "mariadbd" or "mongod";
    }

    /// <summary>Whether a mount's names suggest a write-ahead log, its archive or a tablespace.</summary>
    public static bool MayBeLog(Mount mount) => $"{mount.Source}/{mount.Target}".Split('/', '_', '-', '.')
        .Any(word => word is "wal" or "waldir" or "pgwal" or "xlog" or "redo" or "journal" or "tablespace"
            or "tablespaces" or "tblspc" or "walarchive" or "archive");

    /// <summary>The repository's last segment: <c>postgres</c> for <c>library/postgres:17</c>, and also for
    /// <c>swarmnet-ns_blue_library__postgres:17</c>, the name of that image if namespace blue has built it.</summary>
    private static string NameOf(ContainerSpec container) =>
        EngineNames.DisplayName(container.Image.Split('/')[^1].Split(':', '@')[0]).Split("__")[^1];
}
