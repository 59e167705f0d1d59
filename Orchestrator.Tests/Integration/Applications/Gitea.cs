namespace Orchestrator.Tests.Integration.Applications;

/// <summary>Gitea on PostgreSQL, under git. Each write pushes a branch whose commit message is the number.</summary>
internal static class Gitea
{
    private const string Remote = "http://tester:test-password@$HOST:3000/tester/orders.git";

    public static Application Server { get; } = new()
    {
        Folder = "gitea",
        Images = ["gitea", "images"],
        Services = ["server", "db"],
        Update = new("LEVEL=Info", "LEVEL=Warn", ["server"]),
        Volumes = ["app_data", "app_config", "app_postgres"],
        SetUp = "swarmnet exec app_server gitea --config /etc/gitea/app.ini admin user create --admin "
            + "--username tester --password test-password --email tester@lab.test",
        Backup = """
            swarmnet volume backup app_postgres
            swarmnet volume backup app_data
            """,
        Restore = """
            swarmnet volume restore app_postgres
            swarmnet volume restore app_data
            """,
        Prepare = "git init -q; git config user.name Tester; git config user.email tester@lab.test",
        Write = $"commit=$(git commit-tree -m $N $(git write-tree)); git push -q {Remote} $commit:refs/heads/order-$N",
        Read = $"rm -rf copy; git clone -q --mirror {Remote} copy; git -C copy log --branches --format=%s",
    };
}
