using System.Collections.Frozen;

namespace Orchestrator.Manager.Admission;

/// <summary>The image names that supply defaults and warnings. The table is frozen: a new name would change what
/// existing scripts create. The users of other images state the settings themselves.</summary>
public static class DatabaseImages
{
    public static FrozenDictionary<string, DatabaseKind> Table { get; } = new Dictionary<string, DatabaseKind>
    {
        ["postgres"] = DatabaseKind.Postgres,
        ["postgresql"] = DatabaseKind.Postgres,
        ["postgis"] = DatabaseKind.Postgres,
        ["pgvector"] = DatabaseKind.Postgres,
        ["pgautoupgrade"] = DatabaseKind.Postgres,
        ["timescaledb"] = DatabaseKind.Postgres,
        ["timescaledb-ha"] = DatabaseKind.Postgres,
        ["mysql"] = DatabaseKind.MySql,
        ["mysql-server"] = DatabaseKind.MySql,
        ["mariadb"] = DatabaseKind.MySql,
        ["percona-server"] = DatabaseKind.MySql,
        ["mongo"] = DatabaseKind.MongoDb,
        ["mongodb"] = DatabaseKind.MongoDb,
        ["mongodb-community-server"] = DatabaseKind.MongoDb,
        ["redis"] = DatabaseKind.Redis,
        ["redis-stack"] = DatabaseKind.Redis,
        ["redis-stack-server"] = DatabaseKind.Redis,
        ["valkey"] = DatabaseKind.Redis,
    }.ToFrozenDictionary(StringComparer.Ordinal);

    public static DatabaseKind KindOf(string image) => Table.GetValueOrDefault(NameOf(image));

    /// <summary>The repository's last segment: <c>postgres</c> for <c>library/postgres:17</c>, and also for
    /// <c>swarmnet-ns_blue_library__postgres:17</c>, the name of that image if namespace blue has built it.</summary>
    public static string NameOf(string image) =>
        EngineNames.DisplayName(image.Split('/')[^1].Split(':', '@')[0]).Split("__")[^1];
}
