using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Unit.Gateway;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>No command starts a second database server on the files of a first one.</summary>
internal sealed class SecondServerTests : RouteFixture
{
    private const string Data = "--mount source=data,target=/var/lib/postgresql/data";

    [SetUp]
    public Task CreateDatabaseAsync() => SucceedAsync($"service create -d --no-resolve-image --name db {Data} postgres:17");

    [TestCase($"service create -d --no-resolve-image --name two {Data} postgres:16 -c fsync=on")]
    [TestCase("service create -d --no-resolve-image --name two --mount source=data,target=/var/lib/postgresql/data/ postgres:17")]
    [TestCase($"service create -d --no-resolve-image --name two {Data} -e PGDATA=/var/lib/postgresql/data postgres:17")]
    [TestCase($"service create -d --no-resolve-image --name two {Data} --entrypoint docker-entrypoint.sh postgres:17 postgres")]
    [TestCase("service create -d --no-resolve-image --name two --mount source=data,target=/pg -e PGDATA=/pg postgres:17")]
    [TestCase("service create -d --no-resolve-image --name two --mount source=data,target=/pg postgres:17 postgres -D /pg")]
    [TestCase("service create -d --no-resolve-image --name two --mount source=data,target=/pg postgres:17 postgres -D/pg")]
    [TestCase("service create -d --no-resolve-image --name two --mount source=data,target=/pg postgres:17 -c data_directory=/pg")]
    [TestCase($"service create -d --no-resolve-image --name two --mount source=own,target=/var/lib/postgresql {Data} postgres:17")]
    [TestCase("service create -d --no-resolve-image --name two --mount source=own,target=/var/lib/postgresql/data --mount source=data,target=/pg -e PGDATA=/pg postgres:17")]
    [TestCase($"service create -d --no-resolve-image --name two {Data} postgres:17 /usr/lib/postgresql/17/bin/postgres")]
    [TestCase($"service create -d --no-resolve-image --name two --mount source=conf,target=/conf {Data} postgres:17 postgres -D /conf")]
    [TestCase("service update -d --autoscale min=1,max=2,cpu=50% --reserve-cpu 0.1 db")]
    [TestCase("service scale -d db=2")]
    [TestCase($"service create --dry-run --no-resolve-image --name two {Data} postgres:17")]
    [TestCase("service update --dry-run --replicas 2 db")]
    [TestCase("service update -d --replicas 2 --entrypoint sh --args start db")]
    [TestCase("service create -d --no-resolve-image --name two --replicas 9 --mount source=data2,target=/pg -e PGDATA=/pg/x postgres:17")]
    public async Task A_second_server_is_refused(string command) =>
        Assert.That(await RefusalAsync(command, ExitCode.Conflict), Does.Contain("two database servers on volume data"));

    [TestCase($"{Data} postgres:17 sleep 9")]
    [TestCase($"{Data},readonly postgres:17")]
    [TestCase($"{Data} -e PGDATA=/var/lib/postgresql/data/two postgres:17")]
    [TestCase($"{Data} --constraint node.hostname==other postgres:17")]
    [TestCase($"{Data} backup")]
    [TestCase($"{Data} --single-writer none postgres:17")]
    [TestCase($"{Data} postgres:17 postgres -D /var/lib/postgresql/data/two")]
    [TestCase("--mount source=data,target=/pg -e PGDATA=/pg/two postgres:17")]
    [TestCase("--mount source=data,target=/data/db mongo")]
    [TestCase("--mount source=data,target=/var/lib/postgresql postgres:18")]
    [TestCase("--mount source=data,target=/archive postgres:17")]
    public async Task Other_uses_of_the_volume_are_accepted(string arguments)
    {
        await SucceedAsync(Update("db", "--constraint-add node.hostname==one"));
        await SucceedAsync($"service create -d --no-resolve-image --name two {arguments}");
    }

    [TestCase("source=v,target=/pg -e PGDATA=/pg/a postgres", "source=v,target=/pg,volume-subpath=a -e PGDATA=/pg postgres")]
    [TestCase("source=v,target=/pg -e PGDATA=/pg/a postgres", "source=v,target=/var/lib/postgresql/data postgres -D /var/lib/postgresql/data/a")]
    [TestCase("type=bind,source=/h/a,target=/var/lib/postgresql/data postgres", "type=bind,source=/h,target=/pg -e PGDATA=/pg/a postgres")]
    [TestCase("source=v,target=/var/lib/mysql mariadb", "source=v,target=/x -e PGDATA=/pg mariadb --datadir=/x")]
    public async Task Two_ways_to_name_one_directory_are_refused(string first, string second)
    {
        await SucceedAsync($"service create -d --no-resolve-image --name one --mount {first}");
        Assert.That(await RefusalAsync($"service create -d --no-resolve-image --name two --mount {second}", ExitCode.Conflict), Does.Contain("two database servers"));
    }

    [Test]
    public async Task A_host_path_and_a_stopped_service_are_protected_too()
    {
        const string Create = "service create -d --no-resolve-image --mount type=bind,source=/srv/db,target=/var/lib/mysql";
        await SucceedAsync($"{Create} --name one mariadb");
        Assert.That(await RefusalAsync($"{Create} --name two --mode global mariadb", ExitCode.Conflict), Does.Contain("path /srv/db"));
        await SucceedAsync("service scale -d one=0");
        await RefusalAsync("service scale -d one=2", ExitCode.Conflict);
    }

    [Test]
    public async Task A_stopped_server_can_be_replaced_but_not_started_again()
    {
        await SucceedAsync("service scale -d db=0");
        await SucceedAsync($"service create -d --no-resolve-image --name two {Data} postgres:17");
        Assert.That(await RefusalAsync("service scale -d db=1", ExitCode.Conflict), Does.Contain("service two"));
    }
}
