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

    private static string NameOf(ContainerSpec container) => container.Image.Split('/')[^1].Split(':', '@')[0];
}
