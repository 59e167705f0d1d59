using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Templating;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.TaskAccess;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DetachedCommandTests
{
    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    private StateSnapshot State => Cluster.State;

    private Service Job => FeatureIndex.OneOffs(State).Single();

    private ServiceTask JobTask => State.TasksOf(Job.Id).Values.Single();

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.ChangeClient = context => CliContext.OfProcess() with // exec refuses any other context
        {
            Out = context.Out, Error = context.Error, Clock = context.Clock, Variable = context.Variable,
            Folder = context.Folder, ReadFile = context.ReadFile, RunGit = context.RunGit,
            HandleSignals = false,
        };
        _shop.AfterWrite = () => Cluster.Run(rounds: 4);
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task The_job_runs_the_command_itself_and_needs_no_session()
    {
        await CreateAsync("--env A=old --env B=kept --log-archive=false --entrypoint init app serve");
        var outcome = await _shop.RunAsync("exec --new -d -u 7 -w /srv -e A=new shop_app backfill --all");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, $"{Job.Spec.Name}\n")), outcome.Error);

        var assignment = Cluster.AssignmentOf(JobTask);
        var container = assignment.Template.Container;
        Assert.That(container.Command.Concat(container.Args), Is.EqualTo(["backfill", "--all"]));
        Assert.That(container.Env, Is.EqualTo(["B=kept", "A=new"]));
        Assert.That((container.User, container.Dir), Is.EqualTo(("7", "/srv")));
        Assert.That(assignment.ServiceLabels, Does.Not.ContainKey(OneOffLabels.Source));
        Assert.That(assignment.ServiceLabels["swarmnet.log-archive"], Is.EqualTo("false"));
        Assert.That(new OneOffSessions().OrphanedJobs(State, new NodeId("a")), Is.Empty);
    }

    [TestCase("--entrypoint init app serve", "seed", "init|seed")]
    [TestCase("--entrypoint init app serve", "", "init|serve")]
    [TestCase("app serve", "-- --help", "|--help")]
    public async Task The_entrypoint_gets_the_command_or_else_that_of_the_service(
        string service, string command, string expected)
    {
        await CreateAsync(service);
        await _shop.SucceedAsync($"exec --new -d --with-entrypoint shop_app {command}");
        var container = Job.Spec.Template.Container;
        Assert.That($"{string.Join(' ', container.Command)}|{string.Join(' ', container.Args)}", Is.EqualTo(expected));
    }

    [Test]
    public async Task Arguments_and_variables_stay_text()
    {
        await CreateAsync("--expand-variables --env A=1 app");
        await _shop.SucceedAsync("exec --new -d -e 'B={{.Task.ID}} $(A)' shop_app echo '$(A) $$'");
        var expanded = TemplateExpander.Expand(Job.Spec.Template.Container, new TemplateContext());
        var container = new ContainerVariables([], expanded.Env, expands: true).ApplyTo(expanded, []);
        Assert.That((container.Command[1], container.Env[1]), Is.EqualTo(("$(A) $$", "B={{.Task.ID}} $(A)")));
    }

    [Test]
    public async Task The_command_awaits_its_down_node_and_fails_without_a_repetition_when_that_is_removed()
    {
        await StartBackfillAsync();
        var task = JobTask;
        Cluster.Set(NodeState.Down, task.NodeId!.Value.Value);
        Assert.That((JobTask.Id, JobTask.IsDesiredToRun(), Job.Job!.Newest!.IsActive), Is.EqualTo((task.Id, true, true)));

        Cluster.Plane.Apply(Change.Delete(State.Node(task.NodeId)!));
        Cluster.Run();
        Assert.That(State.TasksOf(Job.Id).Values.Select(one => one.Id), Is.SubsetOf([task.Id]));
        Assert.That(Job.Job!.Newest!.Message, Is.EqualTo("the command was interrupted, and is not repeated"));
    }

    [Test]
    public async Task A_drain_with_a_deadline_ends_the_command_and_only_the_user_repeats_it()
    {
        await StartBackfillAsync();
        var task = JobTask;
        await _shop.SucceedAsync($"node drain -d --deadline 0s {task.NodeId}");
        Assert.That((JobTask.Id, Job.Job!.Newest!.Outcome), Is.EqualTo((task.Id, JobOutcome.Failed)));

        await _shop.SucceedAsync($"service run -d {Job.Spec.Name}");
        Assert.That(State.TasksOf(Job.Id).Values.Single(WriterGate.MayRun).Run, Is.EqualTo(2));
    }

    [Test]
    public async Task A_finished_job_costs_no_quota_and_is_removed_with_its_service()
    {
        await StartBackfillAsync();
        Assert.That(QuotaUsage.Of(State, Job).Tasks, Is.EqualTo(1));
        Finish();
        Assert.That(QuotaUsage.Of(State, Job).Tasks, Is.Zero);
        await _shop.SucceedAsync("service rm shop_app");
        Assert.That(State.Services, Is.Empty);
    }

    [Test]
    public async Task A_finished_job_that_gets_a_schedule_counts_against_the_quota_again()
    {
        await StartBackfillAsync();
        Finish();
        await _shop.SucceedAsync($"service update -d --schedule '0 3 1 1 *' {Job.Spec.Name}");
        Assert.That((Job.Job!.Newest!.IsActive, QuotaUsage.Of(State, Job).Tasks), Is.EqualTo((false, 1m)));
    }

    [Test]
    public async Task A_stack_is_removed_only_after_its_command_has_ended()
    {
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", "services: {app: {image: app}, cache: {image: app}}");
        await _shop.SucceedAsync("exec --new -d shop_app backfill");
        var refused = await _shop.RunAsync("stack rm -d shop");
        Assert.That((refused.ExitCode, refused.Out, State.Services.Values.Count()), Is.EqualTo((ExitCode.Conflict, "", 3)));
        Assert.That(refused.Error, Does.Contain($"swarmnet service rm {Job.Spec.Name}"));
        Finish();
        await _shop.RunAsync("stack rm -d shop");
        Assert.That(State.Services, Is.Empty);
    }

    [Test]
    public async Task A_running_job_outlives_its_service_and_expires_a_week_after_its_end()
    {
        await StartBackfillAsync();
        await _shop.SucceedAsync("service rm shop_app");
        Finish();
        Cluster.Plane.Advance(TimeSpan.FromDays(6));
        Assert.That((await _shop.RunAsync($"service wait {Job.Spec.Name}")).Out, Is.EqualTo("0\n"));
        Cluster.Plane.Advance(TimeSpan.FromDays(1));
        Cluster.Run();
        Assert.That(State.Services, Is.Empty);
    }

    [Test]
    public async Task A_running_database_shares_its_data_read_only()
    {
        await CreateAsync("--mount src=data,dst=/data postgres");
        Assert.That(await _shop.SucceedAsync("exec --new -d shop_app du"), Does.Contain("/data is read-only"));
        Assert.That(Job.Spec.Template.Container.Mounts.Single().ReadOnly);
    }

    [Test]
    public async Task The_command_does_not_begin_if_the_database_has_started_since_it_was_planned()
    {
        await CreateAsync("--replicas 0 --mount src=data,dst=/data postgres");
        var manager = _shop.Host.Context.Manager!;
        await using var job = OneOffJob.Plan(manager, "shop_app", new NodeId("a"), new(["repair"], false));
        await _shop.SucceedAsync("service scale -d shop_app=1");

        using var stop = new CancellationTokenSource();
        var starting = job.StartDetachedAsync(stop.Token);
        await Eventually.True("the prepared task", () => FeatureIndex.OneOffs(State)
            .SelectMany(one => State.TasksOf(one.Id).Values).Any(task => task.Status.State >= TaskState.Ready));
        await stop.CancelAndWaitAsync(starting);
        Assert.That(JobTask.MayStart, Is.False);
    }

    [Test]
    public async Task A_job_whose_task_is_rejected_is_removed()
    {
        await CreateAsync("app");
        _shop.AfterWrite = () =>
        {
            Cluster.Plane.Settle();
            if (FeatureIndex.OneOffs(State).Any())
                Cluster.Plane.Report(JobTask, TaskState.Rejected, "no such image");
        };
        var outcome = await _shop.RunAsync("exec --new -d shop_app backfill");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((ExitCode.Conflict, "")));
        Assert.That(outcome.Error, Does.Contain("the new task did not start: no such image"));
        Assert.That(FeatureIndex.OneOffs(State), Is.Empty);
    }

    [TestCase("ports: ['8080:81'], deploy: {labels: {swarmnet.domain: a.test, swarmnet.domain.port: '80'}}")]
    [TestCase("deploy: {mode: replicated-job, labels: {swarmnet.schedule: '* * * * *'}}")]
    [TestCase("depends_on: {migrate: {condition: service_completed_successfully}}")]
    public async Task A_service_of_a_disabled_profile_is_deployed_alone_and_gets_no_task(string settings)
    {
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", "services: {web: {image: app}}");
        await _shop.SucceedAsync("exec --new -d --profile tools shop_seed seed", WithTool(settings));
        var tool = State.Service(_shop.IdOf("seed"))!;
        Assert.That((State.TasksOf(tool.Id).Count, tool.Spec.Endpoint?.Ports.Length ?? 0), Is.EqualTo((0, 0)));
        Assert.That(tool.Spec.Labels.Keys, Has.None.Match(@"^swarmnet\.(domain|schedule|depends)"));
        Assert.That(State.Services.Values.Select(one => one.Spec.Name), Is.EquivalentTo(["shop_web", "shop_seed", Job.Spec.Name]));
        Assert.That(State.Service(_shop.IdOf("web"))!.Spec.Template.Container.Image, Is.EqualTo("app:latest"));

        await _shop.SucceedAsync("stack deploy -d --resolve-image never --profile tools shop seed", WithTool(settings));
        Assert.That(State.Service(tool.Id)!.Spec.Labels, Does.Not.ContainKey(OneOffLabels.Dormant));
    }

    [Test]
    public async Task A_profile_changes_no_deployed_service_and_deploys_no_global_one()
    {
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", "services: {web: {image: app, scale: 0}}");
        var files = WithTool("deploy: {mode: global}");
        Assert.That(await _shop.SucceedAsync("exec --new -d --profile tools shop_web true", files), Does.Contain("are not read"));
        Assert.That(Job.Spec.Template.Container.Image, Is.EqualTo("app:latest"));
        Assert.That((await _shop.RunAsync("exec --new -d --profile tools shop_seed true", files)).Error, Does.Contain("is global"));
        Assert.That((await _shop.RunAsync("exec --new -d --profile other shop_seed true", files)).Error, Does.Contain("not enabled"));
        Assert.That((await _shop.RunAsync("exec --new -d --profile tools seed true", files)).ExitCode, Is.EqualTo(ExitCode.NotFound));
    }

    [TestCase("-d shop_app true", "add --new")]
    [TestCase("--with-entrypoint shop_app", "add --new")]
    [TestCase("--profile tools shop_app true", "add --new")]
    [TestCase("--new --env-file .env shop_app true", "--env-file applies only with --profile")]
    [TestCase("--new --profile tools -c compose.yaml shop_app true", "with --compose-file")]
    [TestCase("--new -d -i shop_app true", "omit -i and -t")]
    [TestCase("--new -d shop_app", "a command must follow")]
    [TestCase("shop_app", "a command must follow")]
    public async Task Flags_that_do_not_fit_are_refused(string words, string expected)
    {
        var outcome = await _shop.RunAsync($"exec {words}");
        Assert.That((outcome.ExitCode, outcome.Error.Contains(expected)), Is.EqualTo((ExitCode.Usage, true)), outcome.Error);
    }

    private static string WithTool(string settings) => $$"""
        x-image: &image registry.test/app@sha256:{{new string('a', 64)}}
        services:
          web: {image: *image}
          migrate: {image: *image}
          seed: {image: *image, profiles: [tools], {{settings}} }
        """;

    private Task<string> CreateAsync(string flags) =>
        _shop.SucceedAsync($"service create -d --no-resolve-image --name shop_app {flags}");

    private async Task StartBackfillAsync()
    {
        Cluster.Set(Availability.Pause, "a"); // the manager's node must stay
        await CreateAsync("app");
        await _shop.SucceedAsync("exec --new -d shop_app backfill");
    }

    private void Finish()
    {
        Cluster.Report(JobTask, TaskState.Complete);
        Cluster.Run();
    }
}
