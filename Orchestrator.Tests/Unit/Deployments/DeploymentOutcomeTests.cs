using Orchestrator.Control;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>Detached commands against the real API, and the leader's decisions with agents that a test scripts.</summary>
public sealed class DeploymentOutcomeTests
{
    private const string AfterMigration = "depends_on: {migrate: {condition: service_completed_successfully}}";

    private CommandCluster _commands = null!;

    /// <summary>Tasks of these images fail, or stay in their start. Those of <c>migrate</c> run until a test ends them.</summary>
    private HashSet<string> _crashing = [], _starting = [];

    private ControlPlane Plane => _commands.Cluster.Plane;

    private StateSnapshot State => Plane.State.In("");

    private string Outcomes => string.Join(' ', new StackRevisions(State, "shop").All.Select(one => one.Deployment!.State));

    [SetUp]
    public async Task StartAsync()
    {
        _commands = await CommandCluster.StartAsync(Formats.Version05);
        (_commands.RunsTasks, _crashing, _starting) = (false, [], []);
    }

    [TearDown]
    public async Task StopAsync() => await _commands.DisposeAsync();

    [Test]
    public async Task Identical_submissions_share_one_deployment()
    {
        await DeployAsync("web: {image: 'web:1'}");
        await DeployAsync("web: {image: 'web:1'}");
        Run(10);
        Assert.That(Outcomes, Is.EqualTo("Succeeded"));
    }

    [Test]
    public async Task A_superseded_deployment_prunes_nothing()
    {
        await DeployAsync("web: {image: 'web:1'}, cache: {image: cache}");
        Run(10);
        _starting.Add("web:2");
        await DeployAsync("web: {image: 'web:2'}");
        Run(10);
        await DeployAsync("web: {image: 'web:3'}, cache: {image: cache}");
        Run(20);
        Assert.That((Outcomes, State.ServiceNamed("shop_cache")?.Revision), Is.EqualTo(("Succeeded Superseded Succeeded", 1)));
    }

    [Test]
    public async Task A_crash_loop_fails_the_deployment_only_after_the_other_services_have_started()
    {
        (_crashing, _starting) = (["worker:1"], ["db:1"]);
        await DeployAsync("db: {image: 'db:1'}, worker: {image: 'worker:1'}");
        Run(60);
        Assert.That(Outcomes, Is.EqualTo("Running"));
        _starting.Clear();
        Run(300);
        Assert.That(Outcomes, Is.EqualTo("Failed"));
    }

    [Test]
    public async Task A_changed_migration_must_complete_although_no_other_service_has_changed()
    {
        foreach (var version in (int[])[1, 2])
        {
            await DeployAsync($"migrate: {{image: 'migrate:{version}'}}, web: {{image: web, {AfterMigration}}}");
            Run(30);
            Assert.That(Outcomes, Does.EndWith("Running"));
            CompleteMigration();
            Assert.That(Outcomes, Does.EndWith("Succeeded"));
        }
    }

    [Test]
    public async Task A_running_migration_outlives_a_deployment_and_its_rollback([Values] bool rollsBack)
    {
        await DeployAsync(Version(1));
        Run(5);
        CompleteMigration();
        await DeployAsync(Version(2));
        Run(10);
        if (rollsBack)
            await _commands.SucceedAsync("stack rollback -d shop");
        Assert.That(await DeployAsync(Version(3)), Does.Contain("service update --force shop_migrate"));
        Run(30);
        Assert.That(RunningImages("migrate"), Is.EqualTo(["migrate:2"]));
        CompleteMigration();
        Assert.That(RunningImages("migrate"), Is.EqualTo(["migrate:3"]));
    }

    [Test]
    public async Task A_rollback_abandons_a_migration_that_waits_for_its_predecessor()
    {
        await DeployAsync(Version(1));
        Run(5);
        CompleteMigration();
        await DeployAsync(Version(2));
        Run(10);
        await DeployAsync(Version(3));
        Run(10);
        await _commands.SucceedAsync("stack rollback -d shop");
        CompleteMigration();
        Assert.That(RunningImages("migrate"), Has.No.Member("migrate:3"));
    }

    [Test]
    public async Task An_automatic_rollback_gives_an_added_route_the_earlier_port()
    {
        await DeployAsync(Site(1, "a.test=80"));
        Run(10);
        _crashing.Add("web:2");
        await DeployAsync(Site(2, "a.test=90,a.test/api=90"));
        Run(30);
        Assert.That(Outcomes, Is.EqualTo("Succeeded Failed"));
        Assert.That(GatewayOptions.Domains.Of(State.ServiceNamed("shop_web")!.Spec).Select(route => route.Port), Is.EqualTo([80, 80]));

        static string Site(int version, string domains) => $"web: {{image: 'web:{version}', deploy: "
            + $"{{update_config: {{failure_action: rollback}}, labels: {{swarmnet.domain: '{domains}'}}}}}}";
    }

    private static string Version(int number) => $"migrate: {{image: 'migrate:{number}'}}, web: {{image: 'web:{number}', {AfterMigration}}}";

    private Task<string> DeployAsync(string services) =>
        _commands.SucceedAsync("stack deploy -d --prune --resolve-image never shop", $"services: {{{services}}}");

    private string ImageOf(ServiceTask task) => State.SpecOf(task).Template.Container.Image;

    private string[] RunningImages(string name) => [.. Plane.Running(_commands.IdOf(name)).Select(ImageOf)];

    private void CompleteMigration()
    {
        Plane.Report(Plane.Running(_commands.IdOf("migrate")).Single(), TaskState.Complete);
        Run(20);
    }

    private void Run(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            Plane.Settle();
            foreach (var task in Plane.State.Tasks.Values.Where(task => task.Status.State.HoldsResources()))
                Plane.Report(task, task.Desired switch
                {
                    > TaskState.Complete => TaskState.Shutdown,
                    TaskState.Running when _crashing.Contains(ImageOf(task)) => TaskState.Failed,
                    TaskState.Running when _starting.Contains(ImageOf(task)) => TaskState.Starting,
                    _ => task.Desired,
                });
            foreach (var part in new DeploymentController().Decide(new ReconcileContext(Plane.State, Plane.Now, Plane.Ids), "/shop").Parts)
                Plane.Apply([.. part.Changes]);
            Plane.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
