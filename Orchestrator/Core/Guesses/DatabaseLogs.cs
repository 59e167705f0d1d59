using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Guesses;

/// <summary>Finds the mounts with a database's transaction log, which must match its data files. Pure.</summary>
/// <remarks>A directory that only a configuration file or a symbolic link names is not found.</remarks>
public static class DatabaseLogs
{
    /// <summary>The options and variables whose value is a log directory, in lowercase and with hyphens.</summary>
    private static readonly string[] Settings =
    [
        "postgres-initdb-waldir", "postgres-initdb-xlogdir", "postgresql-initdb-wal-dir", "--waldir", "--xlogdir",
        "--innodb-log-group-home-dir", "--innodb-undo-directory", "--aria-log-dir-path",
    ];

    /// <summary>The names of the log directories within a data directory.</summary>
    private static readonly string[] Directories = ["pg_wal", "pg_xlog", "journal", "#innodb_redo", "appendonlydir"];

    /// <param name="data">the mount of the database's volume</param>
    public static IEnumerable<Mount> MountsOf(ContainerSpec container, Mount data)
    {
        var mounts = WritableMounts.Of(container).ToList();
        var stated = StatedDirectories(container)
            .Select(path => mounts.Where(mount => MountSources.IsWithin(path, TargetOf(mount)))
                .MaxBy(mount => TargetOf(mount).Length));
        var nested = mounts.Where(mount => MountSources.IsWithin(TargetOf(mount), TargetOf(data))
            && Directories.Contains(Path.GetFileName(TargetOf(mount))));
        return stated.OfType<Mount>().Concat(nested);
    }

    private static IEnumerable<string> StatedDirectories(ContainerSpec container)
    {
        var words = container.Command.Concat(container.Args).Concat(container.Env)
            .SelectMany(text => text.Split([' ', '\t', '\n', '=', '"', '\''], StringSplitOptions.RemoveEmptyEntries))
            .ToList();
        return
            from pair in words.Zip(words.Skip(1))
            where pair.Second.StartsWith('/') && Settings.Contains(pair.First.ToLowerInvariant().Replace('_', '-'))
            select MountSources.Normalize(pair.Second);
    }

    private static string TargetOf(Mount mount) => MountSources.Normalize(mount.Target);
}
