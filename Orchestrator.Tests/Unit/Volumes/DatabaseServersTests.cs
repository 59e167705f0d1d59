using Orchestrator.Manager.Admission;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class DatabaseServersTests
{
    private const string Entrypoint = "docker-entrypoint.sh";

    [TestCase(Entrypoint, "postgres", true)]
    [TestCase(Entrypoint, "-c|max_connections=9", true)]
    [TestCase("/wrapper.sh", "postgres|-c|fsync=on", true)]
    [TestCase("tini|--|docker-entrypoint.sh", "postgres", true)]
    [TestCase(Entrypoint, "sh|-c|chown postgres /x && exec gosu postgres postgres", true)]
    [TestCase("", "/bin/sh|-c|TZ=UTC docker-entrypoint.sh postgres", true)]
    [TestCase(Entrypoint, "/backup.sh", false)]
    [TestCase(Entrypoint, "/backup.sh|postgres", false)]
    [TestCase("/entrypoint.sh", "", false)]
    [TestCase("pg_dump", "postgres", false)]
    [TestCase("/usr/bin/pg_dump", "postgres", false)]
    [TestCase("/bin/sh", "postgres", false)]
    [TestCase(Entrypoint, "gosu|postgres|pg_basebackup|-D|/backup", false)]
    [TestCase(Entrypoint, "sh|-c|while true; do pg_dump -U postgres postgres; sleep 9; done", false)]
    [TestCase(Entrypoint, "postgres|--version", false)]
    public void An_image_built_from_postgres_is_a_server_only_if_its_command_starts_one(
        string entrypoint, string cmd, bool isServer)
    {
        var kind = DatabaseServers.KindOf(new() { Image = "shop/db:1", Command = [.. Words(entrypoint)], Args = [.. Words(cmd)], Env = ["PG_MAJOR=17"] });
        Assert.That(kind, Is.EqualTo(isServer ? DatabaseKind.Postgres : DatabaseKind.None));
    }

    [TestCase("sh|-c|while :; do pg_dump -h db -U postgres >/backups/daily.sql; sleep 9; done", "/backups", false)]
    [TestCase("pg_dump|-f|/backups/daily.sql", "/backups", false)]
    [TestCase("sh|-c|pg_dump -h db >/dump.sql", "/var/lib/postgresql/data", true)]
    [TestCase("sh|-c|pg_dump -h db >/pg/dump.sql; exec postgres", "/pg", true)]
    [TestCase("/backup.sh", "/backups", false)]
    [TestCase("sh|-c|pg_dump -h db >/b/dump.sql && rclone copy /b remote:", "/b", false)]
    [TestCase("/start", "/var/lib/postgresql", true)]
    [TestCase("/start|-D|/pg", "/pg", true)]
    [TestCase("bash|-ec|f=/b/$(date +%F).sql\nPGPASSWORD=\"${PW}\" pg_dump \\\n db >$f 2>&1 && gzip $f; sleep 1d & wait", "/b", false)]
    public void A_command_that_starts_no_known_server_claims_only_a_data_directory(string args, string target, bool hasClaim)
    {
        ContainerSpec container = new()
        {
            Image = "postgres:17", Args = [.. Words(args)], Mounts = [new() { Type = MountType.Volume, Source = "data", Target = target }],
        };
        var defaults = ImageDefaults.Of(new() { Name = "backup", Template = new() { Container = container } });
        Assert.That(defaults.Claims.Any(claim => claim.Scope == ClaimScope.Replica), Is.EqualTo(hasClaim));
    }

    [TestCase("postgres:17", "", "/other", DatabaseKind.Postgres)]
    [TestCase("postgres:17", "pg_dump", "/var/lib/postgresql/data", DatabaseKind.None)]
    [TestCase("shop/db", "", "/var/lib/postgresql/data/", DatabaseKind.Postgres)]
    [TestCase("shop/db", "--skip-name-resolve", "/var/lib/mysql", DatabaseKind.MySql)]
    [TestCase("shop/db", "mariadbd", "/srv", DatabaseKind.MySql)]
    [TestCase("shop/db", "", "/data/db", DatabaseKind.MongoDb)]
    [TestCase("redis:7", "redis-server|--save|1|1", "/data", DatabaseKind.Redis)]
    [TestCase("shop/migrate", "postgres", "/migrations", DatabaseKind.None)]
    [TestCase("wordpress", "", "/var/www/html", DatabaseKind.None)]
    public void A_spec_is_recognized_by_its_name_command_or_data_directory(
        string image, string args, string target, DatabaseKind expected)
    {
        Mount mount = new() { Type = MountType.Volume, Source = "data", Target = target };
        ContainerSpec container = new() { Image = image, Args = [.. Words(args)], Mounts = [mount] };
        Assert.That(DatabaseServers.KindOf(container), Is.EqualTo(expected));
    }

    private static string[] Words(string text) => text.Split('|', StringSplitOptions.RemoveEmptyEntries);
}
