using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Databases that only their nodes recognize, and databases on shared storage.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ReportedDatabaseTests
{
    private const string Directory = "/var/lib/postgresql/data";
    private const string Data = $"--mount src=data,dst={Directory}";
    private const string Cache = "--mount src=data,dst=/data";
    private const string OnA = "--constraint node.id==a";
    private const string Nfs = $"--mount src=nfs,dst={Directory},volume-opt=type=nfs,volume-opt=device=:/export";
    private const string Folder = $"--volume-failover --mount type=bind,src=/mnt/share,dst={Directory}";

    private static readonly Dictionary<string, ContainerSpec> Images = new[]
    {
        Image("postgres", "docker-entrypoint.sh", "postgres", $"PGDATA={Directory}"),
        Image("shop/db", "docker-entrypoint.sh", "postgres", $"PGDATA={Directory}"),
        Image("shop/wrapped", "/wrapper.sh", "postgres", "PGDATA=/srv/pg/data"),
        Image("shop/script", "docker-entrypoint.sh", "/start.sh", $"PGDATA={Directory}"),
        Image("shop/backup", "docker-entrypoint.sh", "/backup.sh", $"PGDATA={Directory}"),
        Image("shop/maria", "docker-entrypoint.sh", "mariadbd", "MARIADB_VERSION=11"),
        Image("shop/documents", "docker-entrypoint.sh", "mongod", "MONGO_MAJOR=8"),
        Image("shop/debian", "", "/start.sh", "TZ=UTC"),
        Image("redis", "docker-entrypoint.sh", "redis-server", "REDIS_VERSION=8"),
        Image("shop/cache", "docker-entrypoint.sh", "redis-server", "REDIS_VERSION=8"),
        Image("shop/galera", "/opt/bitnami/scripts/galera/entrypoint.sh", "/opt/bitnami/scripts/galera/run.sh", "TZ=UTC"),
        Image("wordpress", "docker-entrypoint.sh", "apache2-foreground", "PHP_VERSION=8"),
    }.ToDictionary(image => image.Image);

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    private StateSnapshot State => Cluster.State;

    private ServiceTask[] Writers => [.. State.Tasks.Values.Where(WriterGate.MayRun)];

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        Cluster.Plane.Propose(new() { Format = Transaction.CurrentFormat });
        Cluster.FactsOf = Inspect;
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase($"{Data} shop/db"), TestCase($"{Data} shop/script"), TestCase($"{Data} shop/debian")]
    [TestCase("--mount src=data,dst=/srv/pg shop/wrapped"), TestCase("--mount src=data,dst=/var/lib/mysql shop/maria")]
    [TestCase("--mount src=data,dst=/data/db shop/documents")]
    [TestCase("--mount src=data,dst=/x shop/documents sh -c 'exec mongod --dbpath /x/db'")]
    public async Task A_database_of_any_name_is_not_scaled_to_two_servers(string arguments)
    {
        await CreateAsync("db", arguments);
        var outcome = await _shop.RunAsync("service scale -d db=2");
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Conflict));
        Assert.That(outcome.Error, Does.Contain("two database servers on volume data"));
        Assert.That((await _shop.RunAsync("service inspect --pretty db")).Out, Does.Contain("configured as a database"));
    }

    [TestCase($"{Data} shop/db", 1), TestCase($"--update-order start-first {Data} shop/db", 1)]
    [TestCase($"--single-writer none {Data} shop/db", 2), TestCase("--mount src=data,dst=/var/www/html wordpress", 2)]
    [TestCase("--mount src=data,dst=/data/db wordpress", 2), TestCase("--mount src=data,dst=/backups shop/backup", 2)]
    public async Task Replicas_that_are_created_together_share_a_volume_unless_they_are_servers(string arguments, int running)
    {
        await CreateAsync("db", $"--replicas 2 {OnA} {arguments}");
        Assert.That(Writers, Has.Length.EqualTo(running));
        Assert.That((await _shop.RunAsync("service ps --no-trunc db")).Out.Contains("Two database servers", StringComparison.Ordinal),
            Is.EqualTo(running == 1));
    }

    [TestCase($"{Data} shop/db"), TestCase($"{Data} shop/script"), TestCase($"{Cache} shop/cache")]
    [TestCase("--mount src=data,dst=/bitnami/mariadb shop/galera"), TestCase("--mount src=data,dst=/data/db shop/documents")]
    [TestCase("--mount src=data,dst=/srv/pg --mount src=logs,dst=/logs shop/wrapped")]
    public async Task Replicas_of_a_database_of_any_name_keep_a_copy_per_node(string arguments)
    {
        await CreateAsync("db", $"--replicas 3 {arguments}");
        var nodes = Cluster.NodesOf(State.ServiceNamed("db")!.Id);
        Assert.That(string.Concat(Writers.Select(task => task.NodeId)), Is.EquivalentTo("abc"));
        Assert.That(State.Volumes.Values.Select(copy => (copy.IsPerNode, copy.Slots.Length)), Is.All.EqualTo((true, 1)));
        Assert.That(await _shop.SucceedAsync("service update -d --force db"), Does.Not.Contain("To share one"));
        Assert.That(Cluster.NodesOf(State.ServiceNamed("db")!.Id), Is.EqualTo(nodes));
    }

    [TestCase("/data"), TestCase("/data/db")]
    public async Task Replicas_of_another_program_share_one_copy_at_the_path_of_a_database(string target)
    {
        await CreateAsync("web", $"--replicas 3 --mount src=data,dst={target} wordpress");
        Assert.That((Writers.Length, Cluster.Copies.Length), Is.EqualTo((3, 1)));
    }

    [Test]
    public async Task A_database_that_its_node_reveals_starts_no_empty_replica_beside_existing_data([Values] bool isRecorded)
    {
        if (isRecorded)
            Cluster.Remove(Cluster.CreateOnA("old", VolumeCluster.Named("data")));
        Cluster.AddToEngine("a", "data");
        await CreateAsync("db", $"--replicas 3 {Cache} shop/cache");
        Assert.That((Cluster.NodesOf(State.ServiceNamed("db")!.Id), Cluster.Copies.Length), Is.EqualTo(("a", 1)));
    }

    [TestCase($"{Data} shop/db"), TestCase($"{Cache} shop/cache"), TestCase("--mount src=data,dst=/var/lib/redis shop/cache")]
    [TestCase("--mount src=data,dst=/bitnami/mariadb shop/galera"), TestCase("--mount type=bind,src=/srv/x,dst=/data shop/cache")]
    public async Task A_surplus_server_waits_with_advice_that_keeps_the_data(string arguments)
    {
        await CreateAsync("db", $"--replicas 2 {OnA} {arguments}");
        var server = Writers.Single();
        Assert.That((await _shop.RunAsync("service ps --no-trunc db")).Out,
            Does.Contain("scale the service down").And.Not.Contain("--single-writer none"));
        await _shop.SucceedAsync("service scale -d db=1");
        Assert.That(State.ActiveTasksOf(server.ServiceId).Select(task => (task.NodeId, task.Status.State)),
            Is.EqualTo([(server.NodeId, TaskState.Running)]));
    }

    [TestCase("--mount type=bind,src=/srv/redis.conf,dst=/etc/redis.conf")]
    [TestCase("--mount src=data-{{.Task.Slot}},dst=/store --mount src=logs,dst=/logs")]
    public async Task Servers_on_one_node_share_other_files(string mounts)
    {
        await CreateAsync("db", $"--replicas 2 {OnA} {mounts} shop/cache");
        Assert.That(Writers, Has.Length.EqualTo(2));
    }

    [Test]
    public async Task Servers_on_different_nodes_are_kept_apart_if_their_path_is_on_a_shared_file_system(
        [Values("postgres", "shop/db")] string image, [Values] bool areReplicas, [Values] bool isShared)
    {
        Cluster.FactsOf = container => Inspect(container)! with { SharedPaths = isShared ? [Directory] : [] };
        await CreateAsync("db", $"{(areReplicas ? "--replicas 2" : OnA)} {Folder} {image}");
        if (!areReplicas)
            await _shop.RunAsync($"service create -d --no-resolve-image --name two --constraint node.id==b {Folder} {image}");
        Assert.That(Writers, Has.Length.EqualTo(isShared ? 1 : 2));
    }

    [TestCase("postgres", "shop/db"), TestCase("shop/db", "shop/db"), TestCase("shop/db", "postgres")]
    [TestCase("postgres", "--mode replicated-job shop/db"), TestCase("shop/db", "postgres sh -c 'exec postgres'")]
    public async Task A_second_server_never_starts_and_the_first_keeps_running(string first, string second)
    {
        await CreateAsync("db", $"{Data} {first}");
        var server = Writers.Single();
        await _shop.RunAsync($"service create -d --no-resolve-image --name two {Data} {second}");
        Assert.That(Writers.Select(task => (task.Id, task.Desired)), Is.EqualTo([(server.Id, TaskState.Running)]));
        Assert.That(State.Tasks.Values.Count(VolumeMounts.HasRun), Is.EqualTo(1));
    }

    [TestCase("", true), TestCase($"-e PGDATA={Directory}/two", false)]
    public async Task A_second_service_with_the_image_of_a_server_is_refused_at_once(string flags, bool isRefused)
    {
        await CreateAsync("db", $"{Data} shop/db");
        var outcome = await _shop.RunAsync($"service create -d --no-resolve-image --name two {flags} {Data} shop/db");
        Assert.That(outcome.ExitCode, Is.EqualTo(isRefused ? ExitCode.Conflict : ExitCode.Ok), outcome.Error);
        Assert.That(Writers, Has.Length.EqualTo(isRefused ? 1 : 2));
    }

    [Test]
    public async Task A_server_waits_for_the_report_of_a_task_that_may_start_already()
    {
        _shop.RunsTasks = false;
        await CreateAsync("db", $"{Data} shop/db");
        Cluster.Plane.Settle();
        var first = Writers.Single();
        await CreateAsync("two", $"{Data} postgres");
        Cluster.Plane.Settle();
        Cluster.Report(State.Tasks.Values.Single(task => task.Id != first.Id), TaskState.Ready);
        Cluster.Run();
        Assert.That(Writers.Select(task => task.Id), Is.EqualTo([first.Id]));
    }

    [Test]
    public async Task A_server_that_has_reported_nothing_is_recognized_by_its_second_replica()
    {
        Cluster.FactsOf = _ => null;
        await CreateAsync("db", $"{Data} shop/db");
        var server = Writers.Single();
        Cluster.FactsOf = Inspect;
        await _shop.SucceedAsync("service scale -d db=2");
        Assert.That(Writers.Select(task => task.Id), Is.EqualTo([server.Id]));
        await _shop.SucceedAsync("service update -d --label-add a=b db");
    }

    [TestCase("--mode replicated-job", TaskState.Complete), TestCase("", TaskState.Running)]
    public async Task A_backup_that_is_built_from_postgres_runs_beside_the_server(string mode, TaskState expected)
    {
        await CreateAsync("db", $"{Data} shop/db");
        await CreateAsync("backup", $"{mode} {Data} shop/backup");
        Assert.That(State.TasksOf(State.ServiceNamed("backup")!.Id).Values.Single().Status.State, Is.EqualTo(expected));
    }

    [TestCase("shop/db", true), TestCase("shop/backup", false)]
    public async Task A_standalone_server_of_any_name_is_refused_beside_a_task(string image, bool isRefused)
    {
        await CreateAsync("db", $"{Data} shop/db");
        var container = State.ServiceNamed("db")!.Spec.Template.Container with { Image = image };
        Assert.That(SecondWriters.Problem(State, container, DatabaseServers.ClaimOf(Merged(container)!), Writers.Single().NodeId!.Value) is not null,
            Is.EqualTo(isRefused));
    }

    [Test]
    public async Task A_claim_is_refused_beside_an_older_service_with_the_same_program()
    {
        await CreateAsync("old", "--mount src=data,dst=/data store");
        var outcome = await _shop.RunAsync(
            "service create -d --no-resolve-image --name db --mount src=data,dst=/data --single-writer /data store");
        Assert.That(outcome.Error, Does.Contain("db and service old would write to volume data"));
    }

    [TestCase("--mount src=data,dst=/data store", "--single-writer /data"), TestCase($"{Data} postgres", "")]
    public async Task An_older_job_with_the_program_of_the_holder_waits(string program, string claim)
    {
        await CreateAsync("job", $"--mode replicated-job --schedule @hourly {program}");
        await CreateAsync("db", $"{claim} {program}");
        Cluster.Plane.Advance(TimeSpan.FromHours(1));
        Cluster.Run();
        Assert.That(State.ServiceNamed("job")!.Job!.Runs[^1].IsActive);
        Assert.That(Writers.Select(State.NameOf), Is.EqualTo(["db.1"]));
    }

    [Test]
    public async Task Servers_on_one_file_share_are_refused_although_they_would_run_on_different_nodes() => Assert.That(
        (await _shop.RunAsync($"service create -d --no-resolve-image --name db --replicas 2 {Nfs} postgres")).Error,
        Does.Contain("two database servers"));

    [TestCase($"{Nfs} postgres"), TestCase($"{Folder} postgres"), TestCase($"{Folder} shop/db"), TestCase($"{Nfs} shop/script")]
    [TestCase($"{Nfs} --single-writer {Directory} postgres"), TestCase($"{Nfs} --label swarmnet.semantics=swarm postgres")]
    public async Task On_shared_storage_a_database_fails_over_only_after_its_node_is_replaced(string arguments)
    {
        Assert.That(await CreateAsync("db", arguments), Does.Not.Contain("--exclusive"));
        var old = Writers.Single();
        Cluster.Set(NodeState.Down, old.NodeId!.Value.Value);
        Cluster.Plane.Advance(TimeSpan.FromDays(3));
        Cluster.Run();
        Assert.That(Writers.Select(task => task.Id), Is.EqualTo([old.Id]));
        Assert.That(FixOfProblem(), Does.EndWith($"swarmnet node replace {old.NodeId}"));
        Assert.That(NodeDeletion.Problem(State, State.Node(old.NodeId)!), Does.Contain("a database on shared storage"));

        await _shop.SucceedAsync($"node replace --force {old.NodeId}");
        Assert.That(Writers.Single() is { Status.State: TaskState.Running } next && next.NodeId != old.NodeId);
    }

    [TestCase("service update -d --force db"), TestCase("service scale -d db=0|service scale -d db=1")]
    [TestCase($"service rm db|service create -d --no-resolve-image --name db {Nfs} shop/db")]
    public async Task No_command_starts_a_second_server_until_the_node_reports_the_end_of_the_first(string commands)
    {
        await CreateAsync("db", $"{Nfs} shop/db");
        var old = Writers.Single();
        Cluster.Set(NodeState.Down, old.NodeId!.Value.Value);
        foreach (var command in commands.Split('|'))
            await _shop.SucceedAsync(command);
        Assert.That(Writers.Select(task => task.Id), Is.EqualTo([old.Id]));
        Assert.That(FixOfProblem(), Does.Contain("node replace"));

        Cluster.Set(NodeState.Ready, old.NodeId!.Value.Value);
        Assert.That(Writers.Single() is { Status.State: TaskState.Running } next && next.Id != old.Id);
    }

    [TestCase($"{Nfs} --single-writer none postgres"), TestCase($"{Data} --volume-failover postgres")]
    [TestCase($"{Data} --volume-failover --mount src=out,dst=/out,volume-driver=nas postgres")]
    [TestCase("--mount src=nfs,dst=/data,volume-driver=nas redis"), TestCase("--mount src=nfs,dst=/www,volume-driver=nas wordpress")]
    [TestCase("--mount src=nfs,dst=/backups,volume-driver=nas shop/backup")]
    public async Task Other_services_fail_over_as_soon_as_their_node_is_down(string arguments)
    {
        await CreateAsync("db", arguments);
        AssertFailsOver("db");
    }

    [Test]
    public async Task A_backup_of_the_shared_data_directory_fails_over()
    {
        await CreateAsync("db", $"{Nfs} shop/db");
        await CreateAsync("backup", $"{Nfs} shop/backup");
        AssertFailsOver("backup");
    }

    [Test]
    public void A_database_that_an_earlier_version_stored_fails_over()
    {
        Mount mount = new() { Type = MountType.Volume, Source = "nfs", Target = Directory, Volume = new() { Driver = new() { Name = "nas" } } };
        Cluster.Create("db", mount, change: spec => spec with
        {
            HasSafeDefaults = false, Template = new() { Container = spec.Template.Container with { Image = "postgres" } },
        });
        AssertFailsOver("db");
    }

    private void AssertFailsOver(string name)
    {
        var id = State.ServiceNamed(name)!.Id;
        var node = Cluster.NodesOf(id);
        Cluster.Set(NodeState.Down, node);
        Assert.That(Cluster.NodesOf(id), Has.Length.EqualTo(1).And.Not.EqualTo(node));
    }

    private string? FixOfProblem() => new ServiceProblems(State, Cluster.Plane.Now).All().Single().Finding.Fix;

    private Task<string> CreateAsync(string name, string arguments) =>
        _shop.SucceedAsync($"service create -d --no-resolve-image --name {name} {arguments}");

    private static ContainerFacts? Inspect(ContainerSpec container) => Merged(container) is not { } merged ? null : new()
    {
        Image = merged.Image, Entrypoint = merged.Command, Command = merged.Args, Variables = merged.Env,
        WritableTargets = [.. WritableMounts.Of(merged).Select(mount => mount.Target)],
    };

    /// <summary>Merges the spec with its image, as an engine does.</summary>
    private static ContainerSpec? Merged(ContainerSpec container) =>
        Images.GetValueOrDefault(container.Image.Split(':')[0]) is not { } image ? null : container with
        {
            Command = image.Command, Args = container.Args.IsEmpty ? image.Args : container.Args, Env = [.. image.Env, .. container.Env],
        };

    private static ContainerSpec Image(string name, string entrypoint, string cmd, string variable) =>
        new() { Image = name, Command = [entrypoint], Args = [cmd], Env = [variable] };
}
