using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.StoredData;

/// <summary>How <see cref="UnstoredDefaults"/> recognizes a database in a container. Frozen. Pure.</summary>
internal sealed class UnstoredDatabase(ContainerSpec container)
{
    private static readonly string[] Dumpers = ["pg_dump", "pg_dumpall", "mysqldump", "mariadb-dump", "mongodump"];

    /// <summary>Shell words that a command follows.</summary>
    private static readonly string[] Prefixes =
        ["while", "until", "do", "if", "then", "elif", "else", "!", "{", "exec"];

    /// <summary>Built-ins and utilities of dump loops. Any other program may start a server.</summary>
    private static readonly string[] Utilities =
    [
        "for", "done", "fi", "}", ":", "true", "[", "[[", "test", "set", "export", "trap", "wait", "exit", "cd", "echo",
        "printf", "date", "sleep", "cat", "head", "tail", "sort", "ls", "find", "mkdir", "touch", "chmod", "cp", "mv",
        "rm", "gzip", "xz", "zstd", "pg_isready",
    ];

    private readonly string[] _words = [.. container.Command, .. container.Args];

    public DatabaseKind Kind =>
        EngineNames.DisplayName(container.Image.Split('/')[^1].Split(':', '@')[0]).Split("__")[^1] switch
        {
            "postgres" or "postgresql" or "postgis" or "pgvector" or "pgautoupgrade" or "timescaledb"
                or "timescaledb-ha" => DatabaseKind.Postgres,
            "mysql" or "mysql-server" or "mariadb" or "percona-server" => DatabaseKind.MySql,
            "mongo" or "mongodb" or "mongodb-community-server" => DatabaseKind.MongoDb,
            "redis" or "redis-stack" or "redis-stack-server" or "valkey" => DatabaseKind.Redis,
            _ => DatabaseKind.None,
        };

    public bool StartsServer()
    {
        var first = _words.FirstOrDefault(word => !word.EndsWith("docker-entrypoint.sh", StringComparison.Ordinal));
        return _words is not ([.., "--version" or "-V" or "--help"] or [.., "postgres", "-C", _])
            && (first is ['/', ..] ? Path.GetFileName(first) : first)
                is null or ['-', ..] or "postgres" or "mysqld" or "mariadbd" or "mongod";
    }

    public bool OnlyDumps()
    {
        string[] programs = _words switch
        {
            [var shell, ['-', .., 'c'], var script, ..]
                when Path.GetFileName(shell) is "sh" or "ash" or "bash" or "dash" => [.. ProgramsOf(script)],
            _ => [.. _words.Take(1).Select(program => Path.GetFileName(program))],
        };
        return programs.Intersect(Dumpers).Any() && !programs.Except(Dumpers).Except(Utilities).Any()
            && DataClaim() is null;
    }

    /// <returns>null unless the container starts a server whose data directory is on a writable mount</returns>
    public WriterClaim? ServerClaim() => Kind != DatabaseKind.None && StartsServer() ? DataClaim() : null;

    private static IEnumerable<string> ProgramsOf(string script) => script
        .Replace("\\\n", " ", StringComparison.Ordinal).Replace(">&", ">", StringComparison.Ordinal)
        .Split(';', '&', '|', '\n', '(', '`')
        .Select(command => command.Split([' ', '\t', ')'], StringSplitOptions.RemoveEmptyEntries)
            .FirstOrDefault(word => !Prefixes.Contains(word) && !word.Contains('=')))
        .Select(Path.GetFileName).OfType<string>();

    private WriterClaim? DataClaim()
    {
        if (OptionOf("data_directory=", "--data-directory=", "--datadir=", "--dbpath=") is { } stated)
            return ClaimAt(stated);
        if (Kind != DatabaseKind.Postgres)
            return DefaultClaim();
        var variable = container.Env.LastOrDefault(entry => entry.StartsWith("PGDATA=", StringComparison.Ordinal));
        var fromEnv = variable?.Split('=', 2)[1] is ['/', ..] pgData ? ClaimAt(pgData) : DefaultClaim();
        var fromFlag = OptionOf("-D") is { } path ? ClaimAt(path) : null;
        // -D may also name a directory that has only the configuration, which is then on another mount.
        return fromEnv is null || fromFlag?.Target == fromEnv.Target ? fromFlag : fromEnv;
    }

    /// <returns>the absolute path that follows one of the prefixes, in the same word or as the next one</returns>
    private string? OptionOf(params string[] prefixes) => (
        from at in Enumerable.Range(0, _words.Length).Reverse()
        from prefix in prefixes
        let isJoined = _words[at].StartsWith($"{prefix}/", StringComparison.Ordinal)
        where isJoined || (at > 0 && _words[at].StartsWith('/') && _words[at - 1] == prefix.TrimEnd('='))
        select isJoined ? _words[at][prefix.Length..] : _words[at]).FirstOrDefault();

    private WriterClaim? ClaimAt(string path)
    {
        var directory = MountSources.Normalize(path);
        return InnermostClaim(
            target => MountSources.IsWithin(directory, target) ? directory[target.TrimEnd('/').Length..] : null);
    }

    private WriterClaim? DefaultClaim() => InnermostClaim(target => target switch
    {
        "/var/lib/postgresql/data" or "/var/lib/postgresql/18/docker" or "/home/postgres/pgdata/data" => "",
        "/var/lib/mysql" or "/data/db" => "",
        "/var/lib/postgresql" => "/18/docker",
        "/bitnami/postgresql" or "/home/postgres/pgdata" => "/data",
        _ => null,
    }) is { } claim ? claim with { IsPathAssumed = claim.Path.Length > 0 } : null;

    /// <param name="pathIn">the data directory below a mount's target; null if it is elsewhere</param>
    private WriterClaim? InnermostClaim(Func<string, string?> pathIn) => (
        from mount in WritableMounts.Of(container)
        let target = MountSources.Normalize(mount.Target)
        let path = pathIn(target)
        where path is not null
        orderby target.Length descending
        select new WriterClaim { Target = mount.Target, Path = path, Server = Kind }).FirstOrDefault();
}
