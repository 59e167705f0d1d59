using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Tests.Unit.StoredData;

internal sealed class UnstoredDefaultsTests
{
    private static readonly string[] Images =
    [
        "postgres:17", "bitnami/postgresql", "postgis/postgis", "pgvector/pgvector", "pgautoupgrade", "timescaledb", "timescaledb-ha",
        "mysql", "mysql-server", "mariadb:11", "percona-server", "mongo", "mongodb", "mongodb-community-server", "redis", "redis-stack",
        "redis-stack-server", "valkey", "swarmnet-ns_blue_library__postgres:17", "nginx", "postgres-exporter",
    ];

    private static readonly string[][] Commands =
    [
        [], ["postgres", "-D", "/srv/pg"], ["postgres", "-D", "/var/lib/postgresql/data/x"], ["postgres", "-C", "port"],
        ["-c", "data_directory=/srv/pg/main"], ["mysqld", "--datadir", "/srv"], ["--wsrep-new-cluster"], ["--version"],
        ["/usr/local/bin/docker-entrypoint.sh", "/usr/bin/mongod", "--dbpath=/data/db/"], ["pg_dump", "shop"], ["redis-server"],
        ["sh", "-c", "while true; do PGUSER=a pg_dump x 2>&1 | gzip >/srv/x; sleep 60; done"], ["bash", "-ec", "pg_dump x; exec postgres"],
    ];

    private static readonly string[] Targets =
    [
        "", "/", "/srv", "/srv /srv/pg", "/var/lib/postgresql", "/var/lib/postgresql /var/lib/postgresql/data/", "/var/lib/mysql /srv",
        "/var/lib/postgresql/18/docker", "/home/postgres/pgdata", "/home/postgres/pgdata/data", "/bitnami/postgresql", "/data/db", "/data/db:ro",
    ];

    [Test]
    public void A_server_gets_its_claims_and_a_start_period()
    {
        var spec = SpecsOf(ContainerOf("postgres:17", [], "/var/lib/postgresql") with { Health = new() }).First();
        Assert.That(Describe(spec), Is.EqualTo(" 00:30:00 True True   [Replica    None False] [All  /var/lib/postgresql /18/docker Postgres True]"));
    }

    /// <summary>The digest is that of version 0.7. Another one means that stored revisions have changed.</summary>
    [Test]
    public void The_defaults_of_stored_revisions_never_change()
    {
        var descriptions =
            from image in Images
            from command in Commands
            from targets in Targets
            let plain = ContainerOf(image, command, targets)
            from container in new[] { plain, plain with { Health = new(), Env = ["PGDATA=/srv/pg"], StopGracePeriod = TimeSpan.Zero } }
            from spec in SpecsOf(container)
            select Describe(spec);
        var digest = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', descriptions)));
        Assert.That(Convert.ToHexStringLower(digest)[..16], Is.EqualTo("7403ea5e0c284db7"));
    }

    private static ContainerSpec ContainerOf(string image, string[] command, string targets) => new()
    {
        Image = image,
        Args = [.. command],
        Mounts =
        [
            .. targets.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select((target, index) => new Mount
            {
                Type = MountType.Volume, Source = $"v{index}", Target = target.Split(':')[0], ReadOnly = target.Contains(':'),
            }),
        ],
    };

    private static IEnumerable<ServiceSpec> SpecsOf(ContainerSpec container)
    {
        var spec = new ServiceSpec { Name = "db", Template = new() { Container = container } };
        yield return spec;
        yield return spec with { Mode = new() { Kind = ModeKind.ReplicatedJob }, Labels = spec.Labels.Add(StackLabels.Namespace, "shop") };
        yield return spec with { Labels = spec.Labels.Add("swarmnet.volumes-from", "data") };
        yield return spec with
        {
            Template = new() { Container = new() { Image = "app" }, Pod = new() { Containers = [new() { Name = "db", Container = container }] } },
        };
    }

    private static string Describe(ServiceSpec spec)
    {
        var found = UnstoredDefaults.Of(spec);
        return $"{found.StopGrace} {found.StartPeriod} {found.HasStartPeriodInUpdates} {found.MembersCatchUp} {found.Group?.Name} {found.Group?.IgnoresTargets}"
            + string.Concat(found.Claims.Select(claim => $" [{claim.Scope} {claim.Container} {claim.Target} {claim.Path} {claim.Server} {claim.IsPathAssumed}]"));
    }
}
