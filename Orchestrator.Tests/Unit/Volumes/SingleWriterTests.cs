using Orchestrator.Client.CommandLine;
using Orchestrator.Control;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>An image with an unknown name claims its mount with <c>--single-writer</c>.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SingleWriterTests
{
    private const string Data = "--mount src=data,dst=/data";
    private const string Claimed = $"{Data} --single-writer /data";
    private const string Postgres = "--mount src=data,dst=/var/lib/postgresql/data";
    private const string Nfs = "--mount src=nfs,dst=/data,volume-opt=type=nfs,volume-opt=device=:/export";

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    private StateSnapshot State => Cluster.State;

    private ServiceTask[] Writers => [.. State.Tasks.Values.Where(WriterGate.MayRun)];

    [SetUp]
    public async Task StartAsync() => _shop = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("service scale -d db=2")]
    [TestCase($"service create -d --no-resolve-image --name two {Claimed} other")]
    [TestCase($"service create -d --no-resolve-image --name two {Data} store:2")]
    [TestCase("service create -d --no-resolve-image --name two --mount src=data,dst=/x,volume-subpath=a --single-writer /x other")]
    [TestCase("service create -d --no-resolve-image --name two --mount src=data,dst=/var/lib/mysql mariadb")]
    public async Task A_writer_that_could_never_start_is_refused(string command)
    {
        await CreateAsync("db", $"{Claimed} store:1");
        var outcome = await _shop.RunAsync(command);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Conflict), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("volume data"));
    }

    [TestCase("--single-writer /data store"), TestCase("store")]
    public async Task A_claim_on_a_host_path_reveals_no_name_of_another_namespace(string arguments)
    {
        const string Target = "/var/lib/mysql";
        var mount = new Mount { Type = MountType.Bind, Source = "/srv/db", Target = Target };
        Cluster.Plane.AddService("hidden", 1, spec => spec with
        {
            Namespace = "blue", Labels = spec.Labels.Add(ServiceOptions.SingleWriter.Label, Target),
            Template = new() { Container = new() { Image = "store", Mounts = [mount] } },
        });
        var outcome = await _shop.RunAsync(
            $"service create -d --no-resolve-image --name two --mount type=bind,src=/srv/db,dst={Target} {arguments.Replace("/data", Target, StringComparison.Ordinal)}");
        Assert.That(outcome.Error, Does.Contain("a service of another namespace").And.Not.Contain("hidden"));
    }

    [TestCase($"{Data} backup"), TestCase($"{Data} store:1 dump"), TestCase($"{Data},readonly store:1")]
    [TestCase($"{Data} --single-writer none store:1")]
    public async Task A_service_without_a_claim_runs_beside_it(string arguments)
    {
        await CreateAsync("db", $"{Claimed} store:1");
        await CreateAsync("two", arguments);
        Assert.That(Writers, Has.Length.EqualTo(2));
    }

    [TestCase("--replicas 3 --mount src=data-{{.Task.Slot}},dst=/data"), TestCase($"--mode global {Data}")]
    public async Task Tasks_with_their_own_volumes_all_run(string flags)
    {
        await CreateAsync("db", $"{flags} --single-writer /data store");
        Assert.That(Writers.Select(task => task.Status.State), Is.EqualTo(Enumerable.Repeat(TaskState.Running, 3)));
    }

    [TestCase("--replicas 2 --replicas-max-per-node 1"), TestCase("--mode global")]
    public async Task A_claim_on_shared_storage_covers_all_nodes(string flags) => Assert.That(
        (await _shop.RunAsync($"service create -d --no-resolve-image --name db {flags} {Nfs} --single-writer /data store")).Error,
        Does.Contain("allows a single writer"));

    [TestCase("--single-writer /other", "is not the target"), TestCase("--single-writer data", "mount targets")]
    [TestCase("--mount src=ro,dst=/ro,readonly --single-writer /ro", "is not the target")]
    public async Task A_claim_that_would_protect_nothing_is_refused(string flags, string error) => Assert.That(
        (await _shop.RunAsync($"service create -d --no-resolve-image --name db {Data} {flags} store")).Error, Does.Contain(error));

    [Test]
    public async Task Adding_the_claim_restarts_nothing_and_protects_the_running_task()
    {
        await CreateAsync("db", $"{Data} store");
        var task = Writers.Single();
        await _shop.SucceedAsync("service update -d --single-writer /data db");
        await CreateAsync("job", $"--mode replicated-job {Claimed} repair");
        Assert.That(Writers.Select(writer => writer.Id), Is.EqualTo([task.Id]));
        Assert.That((await _shop.RunAsync("service ps --no-trunc job")).Out, Does.Contain("waiting for task db.1"));

        await _shop.SucceedAsync("service scale -d db=0");
        Assert.That(State.ServiceNamed("job")!.Job!.Runs.Single().IsActive, Is.False);
    }

    [TestCase($"{Claimed} store", "--force", 1)]
    [TestCase($"{Data} store", "--force", 2)]
    [TestCase($"{Data} postgres", "--force", 1)]
    [TestCase($"{Data} --single-writer none postgres", "--force", 2)]
    [TestCase($"{Data} store", "--image postgres", 1)]
    [TestCase($"{Claimed} store", "--mount-rm /data --mount-add src=data,dst=/new --single-writer /new", 1)]
    public async Task A_start_first_update_overlaps_only_without_a_claim(string created, string updated, int most)
    {
        await CreateAsync("db", $"--update-order start-first {created}");
        _shop.RunsTasks = false;
        await _shop.SucceedAsync($"service update -d --no-resolve-image {updated} db");
        Assert.That(MostAtOnce(), Is.EqualTo(most));
        Assert.That(State.ServiceNamed("db")!.UpdateStatus!.State, Is.EqualTo(UpdateState.Completed));
    }

    [TestCase($"{Claimed} store", $"{Data} store", true), TestCase($"{Claimed} store", $"{Data} store dump", false)]
    [TestCase($"{Postgres} postgres:17", $"{Postgres} postgres:17", true), TestCase($"{Postgres} postgres", $"{Postgres} pgautoupgrade", false)]
    [TestCase($"{Postgres} postgres", $"{Postgres} -e PGDATA=/var/lib/postgresql/data/two postgres", false)]
    public async Task A_job_that_runs_the_program_of_the_holder_waits(string service, string job, bool waits)
    {
        await CreateAsync("db", service);
        var said = await CreateAsync("job", $"--mode replicated-job {job}");
        Assert.That(State.ServiceNamed("job")!.Job!.Runs.Single().IsActive, Is.EqualTo(waits));
        Assert.That(said.Contains("waits while service db runs", StringComparison.Ordinal), Is.EqualTo(waits), said);
    }

    [TestCase("/archive", true), TestCase("/archive,/var/lib/postgresql/data", false), TestCase("none", false)]
    public async Task A_label_that_leaves_out_the_data_directory_gets_a_warning(string targets, bool warns)
    {
        await CreateAsync("db", $"{Postgres} --mount src=archive,dst=/archive postgres");
        var said = await _shop.SucceedAsync($"service update -d --single-writer {targets} db");
        Assert.That(said.Contains("replaces the default claim", StringComparison.Ordinal), Is.EqualTo(warns), said);
    }

    [TestCase($"{Claimed} store", 4), TestCase($"{Data} postgres", 1), TestCase($"{Data} postgres", 4)]
    public async Task A_command_just_after_a_restart_gets_the_data_read_only(string service, int failures)
    {
        await CreateAsync("db", service);
        var restart = new RestartRecord { Replaces = new("crashed"), NotBefore = Cluster.Plane.Now, Failures = failures };
        Cluster.Plane.Apply(Change.Update(Writers.Single() with { Restart = restart, RunningSince = Cluster.Plane.Now }));
        var plan = OneOffPlan.For(State, State.ServiceNamed("db")!, null, "job", new("a"));
        Assert.That(plan.Spec.Template.Container.Mounts.Single().ReadOnly);
    }

    [Test]
    public async Task The_advice_for_a_command_names_all_writers()
    {
        await CreateAsync("db", $"{Claimed} store");
        await CreateAsync("dump", $"{Data} tar");
        Assert.That(OneOffPlan.For(State, State.ServiceNamed("db")!, null, "job", new("a")).Warning,
            Does.EndWith("swarmnet service scale db=0 dump=0"));
    }

    [TestCase(Data), TestCase(Nfs)]
    public async Task The_tasks_of_jobs_take_turns(string mount)
    {
        _shop.RunsTasks = false;
        await CreateAsync("one", $"--mode replicated-job --replicas 3 --max-concurrent 3 {mount} --single-writer /data {Pin(mount)} work");
        await CreateAsync("two", $"--mode replicated-job {mount} --single-writer /data {Pin(mount)} work");
        Assert.That(MostAtOnce(), Is.EqualTo(1));
        Assert.That(State.Tasks.Values.Count(task => task.Status.State == TaskState.Complete), Is.EqualTo(4));

        static string Pin(string mount) => mount == Data ? "--constraint node.id==a" : "";
    }

    [Test]
    public async Task Of_two_grants_that_are_decided_together_only_one_is_accepted()
    {
        _shop.RunsTasks = false;
        foreach (var name in new[] { "one", "two" })
            await CreateAsync(name, $"--mode replicated-job {Nfs} --single-writer /data work");
        Cluster.Plane.Settle();
        foreach (var task in State.Tasks.Values)
            Cluster.Report(task, TaskState.Ready);
        var context = new ReconcileContext(State, Cluster.Plane.Now, Cluster.Plane.Ids);
        foreach (var decision in State.Services.Values.Select(job => ServiceReconciler.Decide(context, job.Id)).ToList())
            Cluster.Plane.Propose(new Transaction { Changes = decision.Changes });
        Assert.That(Writers, Has.Length.EqualTo(1));
    }

    [TestCase("db"), TestCase("helper")]
    public async Task A_command_in_a_new_task_runs_at_once_with_only_the_claimed_mount_read_only(string source)
    {
        const string Out = "--mount src=out,dst=/out";
        await CreateAsync("db", $"{Claimed} {Out} store");
        await CreateAsync("helper", $"--replicas 0 {Data} {Out} tar");
        var plan = OneOffPlan.For(State, State.ServiceNamed(source)!, null, "job", new("a"));
        var (id, _) = await ServiceWrites.CreateAsync(_shop.Host.Context.Manager!, plan.Spec, "", CancellationToken.None);
        Cluster.Run();
        Assert.That(plan.Spec.Template.Container.Mounts.Select(mount => mount.ReadOnly), Is.EqualTo([true, false]));
        Assert.That(State.TasksOf(id).Values.Single().Status.State, Is.EqualTo(TaskState.Running));
        Assert.That(plan.OtherWriters(State), Is.Empty);
    }

    [Test]
    public async Task A_command_on_a_stopped_service_holds_its_claim_although_another_mount_is_shared()
    {
        const string Out = "--mount src=out,dst=/out";
        await CreateAsync("web", $"{Out} web");
        await CreateAsync("db", $"--replicas 0 {Claimed} {Out} store");
        var plan = OneOffPlan.For(State, State.ServiceNamed("db")!, null, "job", new("a"));
        await ServiceWrites.CreateAsync(_shop.Host.Context.Manager!, plan.Spec, "", CancellationToken.None);
        Cluster.Run();
        await _shop.SucceedAsync("service scale -d db=1");
        Assert.That(Writers.Select(State.NameOf), Is.EquivalentTo(["web.1", "job.1"]));
    }

    [Test]
    public async Task A_rollback_to_another_mount_target_takes_the_claim_along()
    {
        await CreateAsync("db", $"{Claimed} store");
        _shop.RunsTasks = false;
        await _shop.SucceedAsync("service update -d --mount-rm /data --mount-add src=data,dst=/new --single-writer /new db");
        await _shop.SucceedAsync("service abort -d db");
        Assert.That(ServiceOptions.SingleWriter.Of(State.ServiceNamed("db")!.Spec), Is.EqualTo(["/data"]));
    }

    [TestCase("ReadWriteOncePod", "/d"), TestCase("ReadWriteOnce", null)]
    public async Task A_manifest_claims_a_volume_for_one_pod(string mode, string? label)
    {
        await using var cluster = await ManifestCluster.StartAsync();
        await cluster.ApplyAsync(ManifestCluster.Object("PersistentVolumeClaim", "data", $"spec: {{ accessModes: [{mode}] }}"));
        await cluster.ApplyAsync(ManifestCluster.Deployment(
            "db", spec: "", container: "volumeMounts: [{ name: d, mountPath: /d }]",
            pod: "volumes: [{ name: d, persistentVolumeClaim: { claimName: data } }]"));
        Assert.That(ServiceOptions.SingleWriter.TextIn(cluster.Service("db").Spec), Is.EqualTo(label));
    }

    private Task<string> CreateAsync(string name, string arguments) =>
        _shop.SucceedAsync($"service create -d --no-resolve-image --name {name} {arguments}");

    /// <summary>A task that its node starts only after the old one has stopped does not count yet.</summary>
    private int MostAtOnce() => Enumerable.Range(0, 40).Max(_ =>
    {
        Cluster.Plane.Settle();
        var writers = Writers.Count(task => task.StartsAfter is not { } old || State.Task(old)!.Status.State.IsTerminal());
        Cluster.Run(rounds: 1);
        return writers;
    });
}
