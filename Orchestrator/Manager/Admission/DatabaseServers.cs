using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Admission;

/// <summary>Recognizes the database server that a container runs, whatever its image is named. A tool in a database's
/// image, such as a backup script, is no server. Pure.</summary>
public static class DatabaseServers
{
    /// <summary>Without a command, a spec is taken to run the server of its image's name or its data directory. Only
    /// the image's configuration can tell such a server from a backup script.</summary>
    public static DatabaseKind KindOf(ContainerSpec container)
    {
        var (entrypoint, cmd) = (container.Command, container.Args);
        string[] words = [.. entrypoint.Concat(cmd).Where(word => word.Length > 0)];
        if (words is [.., "--version" or "-V" or "--help"] or [.., "postgres", "-C", _])
            return DatabaseKind.None;
        var family = FamilyOf(
            container.Image, container.Env, container.Mounts.Where(mount => !mount.ReadOnly).Select(one => one.Target));
        // An entrypoint script of any name usually ends by executing the command.
        var isWrapped = entrypoint.LastOrDefault() is not { } last || IsScript(last);
        if (isWrapped && cmd.FirstOrDefault() is { } first && ServerNamed(first) is var server
            && server != DatabaseKind.None && (server == family || server != DatabaseKind.Postgres))
            return server; // "postgres" is also a common name of users, hosts and drivers
        return StartedBy(words, family);
    }

    /// <summary>The claim that a container needs. An unknown command may be a script that starts the server, or a tool
    /// that runs beside the server of another service. It therefore excludes only its own service's replicas.</summary>
    /// <param name="container">the effective configuration, with the image's volumes among the mounts</param>
    /// <returns>null for a container without a server or a data directory</returns>
    public static WriterClaim? ClaimOf(ContainerSpec container)
    {
        var server = KindOf(container);
        // Other programs use /data/db too.
        var paths = WritableMounts.Of(container).Select(mount => mount.Target).Where(path => path != "/data/db");
        var kind = server == DatabaseKind.None ? FamilyOf(container.Image, container.Env, paths) : server;
        if (kind == DatabaseKind.None)
            return null;
        var words = container with { Args = [.. container.Args.SelectMany(script => script.Split(' '))] };
        if (kind == DatabaseKind.Redis || DataDirectories.Of(words, kind) is not { } data)
            return server == DatabaseKind.None ? null : new() { Scope = ClaimScope.Replica, Server = server };
        return new()
        {
            Target = MountSources.Normalize(data.Mount.Target), Path = data.Path, IsPathAssumed = data.IsAssumed,
            Scope = server == DatabaseKind.None ? ClaimScope.Service : ClaimScope.All, Server = server,
        };
    }

    /// <summary>Where the usual images keep the data of a server that has no known <see cref="DataDirectory"/>.
    /// </summary>
    public static bool IsUsualDataTarget(string target) =>
        MountSources.Normalize(target).Split('/') is ["", "data"] or ["", "bitnami", ..];

    /// <summary>The database whose files or programs the container has, even if it runs no server.</summary>
    public static DatabaseKind FamilyOf(string image, IEnumerable<string> env, IEnumerable<string> paths) =>
        env.Select(entry => SetByImageOf(entry.Split('=')[0])).Prepend(DatabaseImages.KindOf(image))
            .Concat(paths.Select(path => DataDirectories.UsualAt(MountSources.Normalize(path)).Kind))
            .FirstOrDefault(kind => kind != DatabaseKind.None);

    private static DatabaseKind StartedBy(ReadOnlySpan<string> words, DatabaseKind family) => words switch
    {
        // Without arguments, or with only flags, the entrypoint of a database's image runs the server.
        [] or [['-', _, ..], ..] => family,
        [var program, .. var rest] => (Path.GetFileName(program), rest.ToArray()) switch
        {
            ("sh" or "ash" or "bash" or "dash", [['-', .., 'c'], var script, ..]) => StartedByScript(script, family),
            ("sh" or "ash" or "bash" or "dash", [var file, ..]) when IsScript(file) => StartedBy(rest, family),
            ("exec" or "env", [not ['-', ..], ..]) => StartedBy(rest, family),
            ("tini" or "dumb-init", var after) when Array.IndexOf(after, "--") is var end && after.Length > end + 1 =>
                StartedBy(rest[(end + 1)..], family),
            ("gosu" or "su-exec", [_, _, ..]) => StartedBy(rest[1..], family),
            ("docker-entrypoint.sh", _) => StartedBy(rest, family),
            (_, [_, ..]) when program.Contains('=') => StartedBy(rest, family),
            (_, [not ['-', ..], ..]) when program.Contains("entrypoint", StringComparison.Ordinal) =>
                StartedBy(rest, family),
            ("run.sh", _) when program.StartsWith("/opt/bitnami/scripts/", StringComparison.Ordinal) => family,
            _ => ServerNamed(program) is var server && IsPlausible(server, family, rest) ? server : DatabaseKind.None,
        },
    };

    /// <summary>Unlike an installed program, such as <c>pg_dump</c>, whose argument may be named as a server.</summary>
    private static bool IsScript(string program) => program.EndsWith(".sh", StringComparison.Ordinal)
        || program.Contains("entrypoint", StringComparison.Ordinal)
        || program.Split('/') is [_, _, ..] and not (["", "bin", ..] or ["", "usr", "bin" or "lib", ..]);

    private static bool IsPlausible(DatabaseKind server, DatabaseKind family, ReadOnlySpan<string> arguments) =>
        server != DatabaseKind.Postgres || server == family || arguments.Contains("-D");

    private static DatabaseKind StartedByScript(string script, DatabaseKind family) => script
        .Replace("\\\n", " ", StringComparison.Ordinal).Split(';', '&', '|', '\n')
        .Select(command => command.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
        .Where(words => words is [not ['-', ..], ..] and not [.., "--version" or "-V" or "--help"])
        .Select(words => StartedBy(words, family))
        .FirstOrDefault(kind => kind != DatabaseKind.None);

    private static DatabaseKind ServerNamed(string program) => Path.GetFileName(program) switch
    {
        "postgres" or "patroni" => DatabaseKind.Postgres,
        "mysqld" or "mysqld_safe" or "mariadbd" or "mariadbd-safe" => DatabaseKind.MySql,
        "mongod" => DatabaseKind.MongoDb,
        "redis-server" or "valkey-server" => DatabaseKind.Redis,
        _ => DatabaseKind.None,
    };

    private static DatabaseKind SetByImageOf(string variable) => variable switch
    {
        "PG_MAJOR" or "PGDATA" => DatabaseKind.Postgres,
        "MYSQL_MAJOR" or "MARIADB_VERSION" => DatabaseKind.MySql,
        "MONGO_MAJOR" => DatabaseKind.MongoDb,
        _ => DatabaseKind.None,
    };
}
