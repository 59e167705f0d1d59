namespace Orchestrator.Tests.Integration.Backups;

/// <summary>Runs the commands of "A host has died" on host 1, with PostgreSQL on the host that dies.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class DeadHostTests : ManualTests
{
    private const string Query = "psql -U postgres -Atc 'select count(*) from orders'";

    [Test]
    public async Task A_worker_is_replaced_and_returns_after_a_partition()
    {
        await StartAsync(hosts: 2, doomed: 2);
        await RunAsync($"""
            swarmnet namespace create blue
            export SWARMNET_NAMESPACE=blue
            {Create} --name web --constraint node.hostname==host2 --mount src=uploads,dst=/u busybox:local sleep 9999
            swarmnet service update -q --constraint-rm node.hostname==host2 web
            swarmnet exec web touch /u/photo
            swarmnet secret create restic restic-password.txt
            swarmnet volume backup --repository {Repository} --password-secret restic --consistency live uploads
            swarmnet volume backup uploads
            """);
        await RunAsync($"""
            {Create} --name app --network net --constraint node.hostname==host1 -e PGCONNECT_TIMEOUT=2 \
              -e PGPASSWORD=secret postgres:17 \
              sh -c "while sleep 0.3; do timeout 9 {Query} -h db,tasks.db,db.1 >>/seen 2>&1; done"
            """);
        await Cluster.Daemon(2).Kill9Async();
        await Cluster.WaitNodeAsync(2, "down");
        Assert.That((await TryAsync("swarmnet node replace -f host2")).Errors, Does.Contain("may still be writing"));
        await Lab.Cut(2);
        await Cluster.Daemon(2).StartAgainAsync();

        await RunAsync(BlocksOf("A host has died")[0]);
        Assert.That((await TryAsync("swarmnet doctor")).Output, Does.Contain("swarmnet node replace host2"));
        await RunAsync(BlocksOf("A worker")[0]);
        await AwaitAsync("swarmnet --namespace blue exec web ls /u", "photo");
        await AwaitAsync("swarmnet exec app tail -n1 /seen", "^100$");
        Assert.That(await RunAsync("swarmnet exec app sort -u /seen"), Does.Not.Contain("does not exist"));
        await RunAsync(BlocksOf("A worker")[0]);

        await Lab.Heal(2);
        await RequireOneWriterAsync(returned: 2);
    }

    [Test]
    public async Task AManager_is_replaced_and_returns_after_a_reboot()
    {
        await StartAsync(hosts: 4, doomed: 3);
        await RunAsync("swarmnet node promote host2 host3; swarmnet node update --availability pause host2");
        await RunAsync("swarmnet node update --availability pause host4");
        await AwaitAsync("swarmnet node ls", "(?s)Reachable.*Reachable");
        await Cluster.Daemon(3).Kill9Async();
        await Lab.Reboot(3);
        await Cluster.WaitNodeAsync(3, "down");

        // The first attempt loses its client and its leader while the database initializes.
        await RunAsync("""
            swarmnet node replace -f host3 >first.log 2>&1 &
            until grep -q 'is starting' first.log; do kill -0 $! || { cat first.log; exit 1; }; sleep 0.2; done
            kill -9 $!
            """);
        await Manager.Kill9Async();
        await Manager.StartAgainAsync();
        await AwaitAsync("swarmnet node ls", "host1 +Ready");
        await RunAsync(BlocksOf("A manager")[0]);
        await AwaitAsync("swarmnet node ls", "host4 .*Reachable");

        await Cluster.Daemon(3).StartAgainAsync();
        await RequireOneWriterAsync(returned: 3);
    }

    [Test]
    public async Task The_onlyManager_is_replaced_by_a_host_with_its_name_and_address()
    {
        await StartAsync(hosts: 1, doomed: 1);
        await Manager.Kill9Async();
        await Lab.Reboot(1);
        await Lab.DockerAsync(1, "container", "prune", "--force");
        await Lab.DockerAsync(1, "volume", "rm", "data");
        Manager = await DaemonProcess.StartAsync(LabCluster.SetupOf(Lab, 1, "docker"));

        await RunAsync(BlocksOf("The only manager")[0]);
        await AwaitAsync("swarmnet node ls", "Down");
        await RunAsync(BlocksOf("The only manager")[1]);
        Assert.That((await TryAsync("swarmnet doctor")).Output, Does.Contain("scheduled jobs and backups are held"));
        await RunAsync(BlocksOf("The only manager")[2]);
        Assert.That((await TryAsync("swarmnet doctor")).Output, Does.Not.Contain("are held"));
        Assert.That(await RunAsync($"swarmnet exec db {Query}"), Is.EqualTo("100"));
    }

    private async Task StartAsync(int hosts, int doomed)
    {
        await StartClusterAsync(hosts);
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(new[] { 1, doomed }.Distinct().Select(host => Lab.DockerAsync(host, "load", "-qi", images)));
        await RunEachAsync($"""
            echo correct horse battery | tee restic-password.txt >passphrase.txt
            swarmnet update --down-after 15s
            swarmnet network create net
            echo secret | swarmnet secret create pw -
            {Create} --name db --network net --constraint node.hostname==host{doomed} \
              --mount src=data,dst=/var/lib/postgresql/data --secret pw -e POSTGRES_PASSWORD_FILE=/run/secrets/pw \
              --health-cmd 'pg_isready -h 127.0.0.1' --health-interval 3s --health-start-period 3m postgres:17
            swarmnet service update -q --constraint-rm node.hostname==host{doomed} db
            swarmnet exec db psql -U postgres -c 'create table orders as select generate_series(1, 100)'
            """);
        await RunEachAsync(BlocksOf("Before it happens")[0]);
    }

    /// <summary>The host stops its tasks. After it rejoins, tasks and backups keep the restored copy.</summary>
    private async Task RequireOneWriterAsync(int returned)
    {
        await RunAsync("swarmnet exec db psql -U postgres -c 'insert into orders values (101)'");
        await Eventually.Get("the end of the old tasks", () => Cluster.ContainersAsync(returned), ids => ids.IsEmpty);
        var token = await RunAsync("swarmnet join-token -q worker");
        await Eventually.Get("a join",
            () => Cluster.Daemon(returned).SwarmnetAsync("join", "--token", token, $"{Lab.Address(1)}:2377"),
            result => result.ExitCode == 0);
        await AwaitAsync("swarmnet node ls", $"host{returned} +Ready");
        await RunAsync("swarmnet service update -q --force db");
        Assert.That(await RunAsync($"swarmnet exec db {Query}"), Is.EqualTo("101"));
        Assert.That(await RunAsync("swarmnet volume backup data 2>&1"),
            Does.Contain("on node host1").And.Not.Contain("replaced"));
    }

    private string[] BlocksOf(string heading) => BlocksOf("dead-host.md", heading);
}
