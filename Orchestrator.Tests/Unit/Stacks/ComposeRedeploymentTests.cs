using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Later deployments of a Compose file, and those that follow a failure.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ComposeRedeploymentTests
{
    private const string AfterMigration = "app: depends_on: {migrate: {condition: service_completed_successfully}}";

    private ManifestCluster _cluster = null!;

    [SetUp]
    public async Task StartAsync() => _cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [TestCase(TaskState.Failed, 1)]
    [TestCase(TaskState.Rejected, 1)]
    [TestCase(TaskState.Running, 0)]
    [TestCase(TaskState.Complete, 0)]
    public async Task Only_a_failed_one_shot_runs_again(TaskState state, int reruns)
    {
        var file = Compose("migrate:", AfterMigration);
        await _cluster.OkAsync(Deploy, file);
        await AddTaskAsync("shop_migrate", state);
        await _cluster.OkAsync(Deploy, file);
        await _cluster.OkAsync(Deploy, file);
        Assert.That(_cluster.Service("shop_migrate").Spec.Template.ForceUpdate, Is.EqualTo(reruns));
    }

    [TestCase(AfterMigration, 2)]
    [TestCase("app:", 1)]
    public async Task A_failed_job_runs_again_if_a_service_waits_for_it(string app, int runs)
    {
        var file = Compose("migrate: deploy: {mode: replicated-job}", app);
        await _cluster.OkAsync(Deploy, file);
        var service = _cluster.Service("shop_migrate");
        var failed = service.Job! with { Runs = [service.Job.Newest! with { Outcome = JobOutcome.Failed }] };
        await _cluster.Host.ApplyAsync(Change.Update(service with { Job = failed }));
        await _cluster.OkAsync(Deploy, file);
        Assert.That(_cluster.Service("shop_migrate").Job!.Runs, Has.Length.EqualTo(runs));
    }

    [Test]
    public async Task Pruning_warns_only_of_dependents_that_keep_their_reference()
    {
        const string Keys = "volumes: ['/srv/site:/site'], ports: [{target: 1, published: 81, mode: host}]"; // so that the removal runs first
        await _cluster.OkAsync(Deploy, Compose("app: depends_on: [web]", $"web: {Keys}"));
        await _cluster.OkAsync("service create -d --no-resolve-image --name other --depends-on shop_web app");
        var outcome = await _cluster.RunAsync(
            "stack deploy -d --prune --resolve-image never -c - shop", Compose("app: depends_on: [site]", $"site: {Keys}"));
        Assert.That(outcome.Error, Does.Contain("Warning: service other can no longer use the dependency shop_web"));
    }

    [Test]
    public async Task A_renamed_database_does_not_start_beside_its_predecessor([Values("data", "/srv/db")] string source)
    {
        var unpruned = Deploy.Replace("--prune ", "", StringComparison.Ordinal);
        await _cluster.OkAsync(Deploy, File("db:"));
        Assert.That(await _cluster.RefusedAsync(ExitCode.Conflict, unpruned, File("pg:")), Does.Contain("--prune"));
        await _cluster.OkAsync(Deploy, File("pg:"));
        var other = await _cluster.RunAsync(unpruned, File("worker: command: work,"));
        Assert.That(other.ExitCode, Is.Zero);
        Assert.That(other.Error, Does.Contain("shop_pg is not in the files"));

        string File(string service) => Compose($"{service} volumes: ['{source}:/d']") + "volumes: {data: }";
    }

    [Test]
    public async Task A_mount_that_leaves_its_volume_causes_a_warning()
    {
        await _cluster.OkAsync(Deploy, Compose("db: volumes: ['a:/d']") + "volumes: {a: }");
        var outcome = await _cluster.RunAsync(Diff, Compose("db: volumes: ['b:/d']") + "volumes: {b: }");
        Assert.That(outcome.Error, Does.Contain("volume shop_a is kept, but not copied"));
    }

    [Test]
    public async Task A_service_without_an_image_keeps_its_deployed_build()
    {
        const string Built = "services: {app: {build: ., environment: [A=1]}}";
        var image = $"shop_app:latest@sha256:{new string('a', 64)}";
        Assert.That(await _cluster.RefusedAsync(ExitCode.Usage, Deploy, Built), Does.Contain("--build"));
        await _cluster.OkAsync(Deploy, Compose($"app: image: '{image}'"));
        Assert.That((await _cluster.RunAsync(Diff, Built)).Out, Does.Contain("+ A=<hidden>"));
        await _cluster.OkAsync("stack deploy -d -c - shop", Built);
        Assert.That(_cluster.Service("shop_app").Spec.Template.Container.Image, Is.EqualTo(image));
    }

    [Test]
    public async Task A_built_image_is_kept_although_the_file_names_no_tag()
    {
        const string File = "services: {app: {build: ., image: shop/web}}";
        var image = $"shop/web:latest@sha256:{new string('a', 64)}";
        await _cluster.OkAsync(Deploy, File);
        await _cluster.OkAsync($"service update -d --no-resolve-image --image {image} shop_app");
        var revision = _cluster.State.All(StoredKinds.StackRevisions).Values.Single();
        await _cluster.Host.ApplyAsync(Change.Update(revision with { BuiltImages = [image] }));
        Assert.That((await _cluster.RunAsync("stack diff -c - shop", File)).Out, Does.Not.Contain("Image"));
    }

    [TestCase("", ExitCode.Failed)]
    [TestCase("--resolve-image always", ExitCode.Failed)]
    [TestCase("--resolve-image changed", ExitCode.Ok)]
    public async Task A_deployment_fails_while_the_registry_is_down_unless_it_needs_no_lookup(string flag, int exitCode)
    {
        await using var registry = await RegistryServer.StartAsync();
        var digest = registry.Push("app", "1", "linux/amd64");
        var file = Compose($"app: image: '{registry.Host}/app:1'");
        await _cluster.OkAsync("stack deploy -d -c - shop", file);
        registry.Instead = http => Task.FromResult(http.Response.StatusCode = 503);
        var outcome = await _cluster.RunAsync($"stack deploy -d {flag} -c - shop", file);
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode));
        Assert.That(outcome.Error, Does.Contain(exitCode == ExitCode.Ok ? "up to date" : "add --resolve-image changed"));
        Assert.That(_cluster.Service("shop_app").Spec.Template.Container.Image, Does.EndWith(digest));
    }

    [TestCase("compose", "", true)]
    [TestCase("compose", "--prune", false)]
    [TestCase("swarm", "", true)]
    public async Task A_service_that_left_the_file_is_named(string semantics, string flag, bool isNamed)
    {
        var key = $"x-swarmnet-semantics: {semantics}\n";
        await _cluster.OkAsync(Deploy, key + Compose("app:", "mailer:"));
        var outcome = await _cluster.RunAsync($"stack deploy -d --resolve-image never {flag} -c - shop", key + Compose("app:"));
        Assert.That(outcome.ExitCode, Is.Zero);
        Assert.That(outcome.Error.Contains("shop_mailer. To remove them, add --prune", StringComparison.Ordinal), Is.EqualTo(isNamed));
    }

    [Test]
    public async Task A_build_is_advised_if_the_registry_lacks_the_image([Values] bool isPushed)
    {
        await using var registry = await RegistryServer.StartAsync();
        registry.Push("app", isPushed ? "1" : "other", "linux/amd64");
        var outcome = await _cluster.RunAsync(
            "stack deploy -d -c - shop", "x-swarmnet-semantics: compose\n" + Compose($"app: build: ., image: '{registry.Host}/app:1'"));
        Assert.That(outcome.ExitCode, Is.Zero);
        Assert.That(outcome.Error.Contains("add --build", StringComparison.Ordinal), Is.EqualTo(!isPushed));
    }

    [TestCase("image: 'db:2'", true)]
    [TestCase("image: 'db:2', deploy: {update_config: {parallelism: 0}}", false)]
    [TestCase("image: 'db:1', deploy: {labels: [a=b]}", false)]
    public async Task A_deployment_names_the_members_that_it_updates_one_at_a_time(string change, bool isReported)
    {
        const string Report = "shop_a, shop_b are updated one at a time";
        Assert.That((await _cluster.RunAsync(Deploy, File("image: 'db:1'"))).Error, Does.Not.Contain(Report));
        var outcome = await _cluster.RunAsync(Deploy, File(change));
        Assert.That((outcome.ExitCode, outcome.Error.Contains(Report, StringComparison.Ordinal)), Is.EqualTo((0, isReported)));

        static string File(string keys) =>
            Compose($"a: {keys}, volumes: ['a:/d']", $"b: {keys}, volumes: ['b:/d']") + "volumes: {a: , b: }";
    }

    [Test]
    public async Task A_detached_deployment_says_that_it_prunes_later()
    {
        await _cluster.OkAsync(Deploy, Compose("app:", "old:"));
        var outcome = await _cluster.RunAsync(Deploy, Compose("app: image: 'app:2'"));
        Assert.That(outcome.Error, Does.Contain("Pruned once the stack's services are ready: shop_old"));
        Assert.That(_cluster.State.ServiceNamed("shop_old"), Is.Not.Null);
    }

    [TestCase(TaskState.Starting, 1)]
    [TestCase(TaskState.Running, 2)]
    public async Task A_rollback_skips_an_untracked_deployment_that_never_ran(TaskState state, int target)
    {
        await _cluster.OkAsync(Deploy, Compose("app:"));
        await _cluster.Host.ForgetRolloutsAsync();
        await AddTaskAsync("shop_app", TaskState.Running);
        await _cluster.OkAsync(Deploy, Compose("app: image: 'app:2'"));
        await _cluster.Host.ForgetRolloutsAsync();
        await AddTaskAsync("shop_app", state);
        await _cluster.OkAsync(Deploy, Compose("app: image: 'app:3'"));
        Assert.That(await _cluster.OkAsync("stack rollback -d shop"), Does.Contain($"to revision {target}"));
    }

    /// <summary>Adds a task of the current template, created a minute before the service's last change.</summary>
    private async Task<ServiceTask> AddTaskAsync(string name, TaskState state)
    {
        var service = _cluster.Service(name);
        var task = new ServiceTask
        {
            Id = new TaskId($"task{_cluster.State.Index}"), ServiceId = service.Id, Revision = service.TemplateRevision,
            Meta = ObjectMeta.New(service.Meta.UpdatedAt.AddMinutes(-1)), Slot = 1, Desired = TaskState.Running,
            Status = new() { State = state },
        };
        await _cluster.Host.ApplyAsync(Change.Create(task));
        return _cluster.State.Task(task.Id)!;
    }
}
