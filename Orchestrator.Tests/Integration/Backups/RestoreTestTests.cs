namespace Orchestrator.Tests.Integration.Backups;

/// <summary>The leader loads the dumps of a preset into a temporary container, without any command.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class RestoreTestTests : ManualTests
{
    private const string Psql = "swarmnet exec -e PGOPTIONS=--synchronous_commit=local db psql -U postgres -v ON_ERROR_STOP=1 -At";
    private const string Status = "swarmnet volume backup --show data | grep 'Last restore'";
    private const string Proven = @"^Last restore:\s+[^;:]+ ago\s*$";
    private const string Server = "docker ps -aq -f label=swarmnet.restore-test";

    /// <summary>Shell scripts stand in for PostgreSQL. $SERVER and $LOAD run only in the test, which has no network.</summary>
    private const string FakeImage = """
        docker run --name base busybox:local sh -ec '
          printf "#!/bin/sh\n[ -e /tmp/listens ] || exit; echo header; [ ! -e /sys/class/net/eth0 ] || seq 2000; cat /data/rows 2>/dev/null || true\n" >/bin/pg_dumpall
          printf "#!/bin/sh\neval \"\$LOAD\"; cat >/dev/null\n" >/bin/psql
          printf "#!/bin/sh\n[ -e /sys/class/net/eth0 ] || eval \"\$SERVER\"; touch /tmp/listens; exec httpd -f -p 5432\n" >/bin/server
          mkdir -p /tmp; chmod 1777 /tmp; chmod +x /bin/pg_dumpall /bin/psql /bin/server'
        docker commit --change 'CMD ["server"]' --change 'VOLUME /extra' base fake:local; docker rm base
        """;

    [Test]
    public async Task A_dump_that_cannot_be_loaded_is_a_problem_until_one_can()
    {
        await StartClusterAsync(hosts: 1);
        await LoadImagesAsync("images");
        await RunAsync("printf short | swarmnet secret create pin -"); // it must not hide the loader's error
        await CreateAsync("--secret pw --secret pin -e POSTGRES_PASSWORD_FILE=/run/secrets/pw --mount src=data,dst=/var/lib/postgresql/data "
            + "postgres:17 postgres -c synchronous_standby_names=absent");
        await AwaitAsync("swarmnet exec db pg_isready -h 127.0.0.1", "accepting");
        const string Live = "docker ps -aq --no-trunc -f name=db; docker volume ls -q; swarmnet service ls -q";
        var before = await RunAsync(Live);

        // The live server never checks its old rows, but a load does.
        await RunEachAsync($"""
            {Psql} -c 'create function valid(int) returns bool return true' -c 'create table orders (id int check (valid(id)))'
            {Psql} -c 'insert into orders select generate_series(1, 100)' -c 'create or replace function valid(int) returns bool return false'
            swarmnet volume backup data
            """);
        await AwaitAsync("swarmnet doctor", "dump of volume data cannot be restored.*violates check constraint");
        Assert.That(await RunAsync("swarmnet volume ls"), Does.Contain("LAST RESTORE").And.Contain("test failed"));

        await RunAsync($"{Psql} -c 'create or replace function valid(int) returns bool return true'; swarmnet volume backup data");
        await AwaitAsync(Status, Proven);
        Assert.That((await TryAsync("swarmnet doctor")).Output, Does.Not.Contain("cannot be restored"));
        Assert.That(await RunAsync($"{Live}; {Server}"), Is.EqualTo(before));
    }

    [Test]
    public async Task A_killed_daemon_leaves_nothing_of_a_test_behind()
    {
        await StartFakeAsync("-e LOAD='touch /extra/loaded /data/loaded; sleep 999'");
        var volumes = await RunAsync("docker volume ls -q");
        await RunAsync("swarmnet volume backup data");
        await AwaitAsync($"docker exec $({Server}) ls /data /sys/class/net", @"loaded\s+/sys/class/net:\s+lo\s*$");
        Assert.That(await RunAsync("swarmnet exec db ls /data"), Is.Empty);

        await Manager.Kill9Async();
        await Manager.StartAgainAsync();

        await AwaitAsync($"echo $({Server}) $(docker volume ls -q)", $@"^{volumes.Replace('\n', ' ')}\s*$");
    }

    [TestCase("-e SERVER='echo FATAL: no etcd with $(cat /run/secrets/pw); exit 3'", "exited with code 3: FATAL: no etcd with ")]
    [TestCase("-e SERVER='echo waiting on etcd; sleep 999'", "does not start in isolation: waiting on etcd")]
    [TestCase("-e SERVER='httpd -f -p 8008' -e LOAD='exit 2'", "does not start in isolation: the command exited with code 2")]
    [TestCase("-e LOAD='echo needs its peers >&2; exit 75'", "needs its peers")]
    [TestCase("-e LOAD='nc 192.0.2.1 5432 || exit'", "the load needs a network")]
    public async Task A_server_that_cannot_work_alone_is_not_proven_and_no_problem(string options, string reason)
    {
        await StartFakeAsync(options);
        await RunAsync("swarmnet volume backup data");

        await AwaitAsync(Status, $"not proven: .*{reason}");

        Assert.That(await RunAsync($"{Status}; swarmnet doctor || true"), Does.Not.Contain("long-password").And.Not.Contain("be restored"));
        Assert.That(await RunAsync(Server), Is.Empty);
    }

    [Test]
    public async Task A_stopped_container_says_nothing_about_the_dump_and_a_policy_can_end_the_test()
    {
        await StartFakeAsync("-e LOAD='touch /loading; sleep 999'");
        await RunAsync("swarmnet volume backup data");
        await AwaitAsync($"docker exec $({Server}) ls /loading", "loading");

        await RunAsync($"docker kill $({Server})");
        await AwaitAsync(Status, "not proven: node host1: the container was stopped");

        await RunAsync("swarmnet volume backup data");
        await AwaitAsync($"docker exec $({Server}) ls /loading", "loading");
        await RunAsync("swarmnet volume backup --restore-test=false data; swarmnet volume backup --keep-last 3 data");
        await AwaitAsync($"echo none $({Server})", @"^none\s*$");
        Assert.That(await RunAsync(Status), Does.Contain("turns the restore test off"));
    }

    [Test]
    public async Task A_damaged_snapshot_is_a_problem()
    {
        await StartFakeAsync("-e SERVER='sleep 10'");
        await RunAsync("swarmnet volume backup data");
        await RunAsync($"for pack in $(find {Repository}/data -type f -size +1k); do chmod +w $pack; shred -n1 -x $pack; done");

        await AwaitAsync(Status, "test failed: (?!.*still empty)");
    }

    [Test]
    public async Task A_loader_that_skips_the_data_is_a_problem()
    {
        await StartFakeAsync("-e LOAD=true");
        await RunAsync("swarmnet volume backup data");

        await AwaitAsync(Status, "test failed: .* still empty");
    }

    [Test]
    public async Task A_deleted_snapshot_is_a_problem()
    {
        await StartFakeAsync("-e SERVER='sleep 10'");
        await RunAsync($"swarmnet volume backup data; rm -f {Repository}/snapshots/*");

        await AwaitAsync(Status, "test failed: .* no longer has it");
    }

    [Test]
    public async Task A_server_without_root_can_write_to_its_volume_through_its_group()
    {
        await StartFakeAsync("--user 999 --label swarmnet.fs-group=999 -e LOAD='seq 2000 >/data/rows || exit'");
        await RunAsync("swarmnet volume backup data");

        await AwaitAsync(Status, Proven);
    }

    private async Task StartFakeAsync(string options)
    {
        await StartClusterAsync(hosts: 1);
        await RunAsync(FakeImage);
        await CreateAsync($"--secret pw --mount src=data,dst=/data --stop-grace-period 0s {options} fake:local");
    }

    private Task CreateAsync(string service) => RunEachAsync($"""
        printf long-password | swarmnet secret create pw -
        {Create} --name db --init --pull never --update-monitor 1s {service}
        swarmnet volume backup --repository {Repository} --password-secret pw --dump postgres data
        """);
}
