namespace Orchestrator.Tests.Integration.Backups;

/// <summary>"Restore everything on new hosts" for a stack with built images, a dumped database and uploads.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class LostClusterTests : ManualTests
{
    private const string Server = "192.0.2.10";
    private const string Bucket = $"http://{Server}:8333";
    private const string Keys = $"AWS_ACCESS_KEY_ID={SeaweedServer.AccessKey} AWS_SECRET_ACCESS_KEY={SeaweedServer.SecretKey}";

    [Test]
    public async Task A_stack_is_recovered_from_S3_alone()
    {
        using var kept = new TemporaryDirectory();
        await StartClusterAsync(hosts: 2);
        await using (await StartServerAsync(kept))
            await DeployAndBackUpAsync();
        var passwords = await RunAsync("tar -c restic-password.txt passphrase | base64 -w0");
        await Cluster.DisposeAsync();

        await StartClusterAsync(hosts: 1);
        await using var server = await StartServerAsync(kept);
        await RunEachAsync($"swarmnet leave --force\necho {passwords} | base64 -d | tar -x");
        var steps = Blocks("Restore everything on new hosts");
        await RunAsync(steps[0].Replace("AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=...", Keys));
        await AwaitAsync("swarmnet node ls", "(?s)Down.*Down");
        foreach (var id in (await RunAsync("swarmnet node ls | awk '/Down/ { print $1 }'")).Split('\n'))
            await RunAsync(steps[1].Replace(" ID", $" {id}"));

        await AwaitAsync("swarmnet exec shop_web cat /version /uploads/photo", "^built\nuploaded$");
        await AwaitAsync("swarmnet exec shop_db psql -U postgres -Atc 'select count(*) from orders'", "^100$");
        Assert.That(await RunAsync("swarmnet volume backup shop_data 2>&1; swarmnet volume backup --cluster 2>&1"), Does.Not.Contain("Warning"));
    }

    private Task<SeaweedServer> StartServerAsync(TemporaryDirectory kept) => SeaweedServer.StartAsync(
        kept.Child("s3"), Server, [8333, 18333, 9333, 19333, 8080, 18080, 8888, 18888], [.. Lab.RunIn(1)[..^2], "client"]);

    private string[] Blocks(string heading) =>
        [.. BlocksOf("backups.md", heading).Select(block => block.Replace("https://s3.example.com", Bucket))];

    private async Task DeployAndBackUpAsync()
    {
        await LoadImagesAsync("images");
        await RunAsync("""
            mkdir -p shop/web shop/db
            printf 'FROM busybox:local\nRUN echo built >/version\n' >shop/web/Dockerfile
            printf 'FROM postgres:17\nENV POSTGRES_PASSWORD_FILE=/run/secrets/pw\n' >shop/db/Dockerfile
            cat >shop/compose.yaml <<YAML
            services:
              web: {build: web, init: true, command: sleep 9999, volumes: ["uploads:/uploads"]}
              db:
                build: db
                init: true
                secrets: [pw]
                volumes: ["data:/var/lib/postgresql/data"]
                healthcheck: {test: pg_isready -U postgres, interval: 1s, start_period: 3m}
            volumes: {data: {}, uploads: {}}
            secrets: {pw: {content: secret}}
            YAML
            swarmnet update --down-after 15s
            swarmnet stack deploy -q --build -c shop/compose.yaml shop
            """);
        await AwaitAsync("swarmnet exec shop_db pg_isready -h 127.0.0.1", "accepting");
        await RunEachAsync("""
            swarmnet exec shop_db psql -U postgres -c 'create table orders as select generate_series(1, 100)'
            swarmnet exec shop_web sh -c 'echo uploaded >/uploads/photo'
            """);
        string[] blocks =
        [
            $"export {Keys}; {Blocks("Back up and restore")[0]}",
            BlocksOf("database-dumps.md", "Back up a database with dumps")[0],
            "swarmnet volume backup --like data shop_uploads; swarmnet volume backup shop_uploads; swarmnet volume backup data",
            Blocks("Back up the cluster state")[0],
        ];
        foreach (var block in blocks)
            await RunAsync(block.Replace(" data", " shop_data"));
    }
}
