using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Deployments;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>Which hooks <c>stack deploy</c> runs, and what each service waits for.</summary>
public sealed class HelmHookTests
{
    private const string Deploy = "stack deploy -d -c - s";

    private static readonly string Hooks = Hook("init", "pre-install") + Hook("seed", "post-install")
        + Hook("migrate", "pre-upgrade") + Hook("notify", "post-upgrade");

    private ManifestCluster cluster = null!;

    [SetUp]
    public async Task StartAsync() => cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task Install_hooks_run_once_and_upgrade_hooks_for_each_change()
    {
        Assert.That(await RunsOfAsync(Hooks + Web(1)), Is.EqualTo("init seed"));
        Assert.That((WaitOf("web"), WaitOf("seed")), Is.EqualTo(("s_init:completed", "s_init:completed,s_web")));
        await AssertUpToDateAsync(Hooks + Web(1));
        foreach (var version in (int[])[2, 3, 1])
        {
            Assert.That(await RunsOfAsync(Hooks + Web(version)), Is.EqualTo("migrate notify"));
            Assert.That(WaitOf("web"), Is.EqualTo("s_migrate:completed"));
            await AssertUpToDateAsync(Hooks + Web(version));
        }
    }

    [Test]
    public async Task Hooks_run_one_after_another_by_weight_and_name()
    {
        await RunsOfAsync(Hook("a", "pre-install", "10") + Hook("c", "pre-install", "9") + Hook("b", "pre-install", "9")
            + Hook("z", "pre-install, post-install", "-5") + Web(1));
        Assert.That(((string[])["z", "b", "c", "a", "web", "z-post"]).Select(WaitOf), Is.EqualTo((string?[])
            [null, "s_z:completed", "s_b:completed", "s_c:completed", "s_a:completed", "s_a:completed,s_web"]));
    }

    [TestCase("post-install,pre-upgrade")]
    [TestCase("pre-install,post-upgrade")]
    public async Task A_hook_can_change_its_phase(string events)
    {
        await RunsOfAsync(Hook("migrate", events) + Web(1));
        Assert.That(await RunsOfAsync(Hook("migrate", events) + Web(2)), Is.EqualTo("migrate"));
    }

    [Test]
    public async Task A_changed_secret_is_an_upgrade_but_an_install_hook_keeps_its_value()
    {
        await RunsOfAsync(Chart("a", "first"));
        await AssertUpToDateAsync(Chart("a", "second"));
        foreach (var value in (string[])["b", "c"])
            Assert.That(await RunsOfAsync(Chart(value, "third")), Is.EqualTo("migrate notify"));
        await AssertUpToDateAsync(Chart("c", "fourth"));
        Assert.That(cluster.State.SecretNamed("s_key.k")!.Data.ToArray(), Is.EqualTo("first"u8.ToArray()));

        static string Chart(string value, string generated) => Hooks + Web(1) + Secret("db", $"k: {value}")
            + Secret("key, annotations: { helm.sh/hook: pre-install }", $"k: {generated}");
    }

    [Test]
    public async Task A_changed_secret_starts_no_update_before_the_hook()
    {
        var objects = Hooks + Deployment("web", container: "envFrom: [{ secretRef: { name: db } }]");
        foreach (var value in (string[])["a", "b", "c"])
            await RunsOfAsync(objects + Secret("db", $"k: {value}"));
        var (web, secret) = (cluster.Service("s_web"), cluster.State.SecretNamed("s_db.k")!);
        var first = cluster.State.RevisionsOf(web.Id).First(revision => revision.Spec.Template.Container.Secrets[0].Id == secret.Id);
        Assert.That(first.Meta.Version, Is.AtLeast(cluster.State.RevisionsOf(cluster.Service("s_migrate").Id).Last().Meta.Version));
    }

    [Test]
    public async Task A_failed_hook_is_retried_and_a_failed_installation_stays_an_installation()
    {
        await RunsOfAsync(Hooks + Web(1), failing: "s_seed");
        Assert.That(await RunsOfAsync(Hooks + Web(2)), Is.EqualTo("seed"));
        await AssertUpToDateAsync(Hooks + Web(2));
        await RunsOfAsync(Hooks + Web(3), failing: "s_notify");
        Assert.That(await RunsOfAsync(Hooks + Web(3)), Is.EqualTo("notify"));
    }

    [TestCase("s_seed")]
    [TestCase("s_seed s_web")]
    public async Task An_interrupted_installation_is_completed(string unsent)
    {
        await RunsOfAsync(Hooks + Web(1));
        await cluster.OkAsync($"service rm {unsent}");
        Assert.That(await RunsOfAsync(Hooks + Web(1)), Is.EqualTo("seed"));
    }

    [Test]
    public async Task A_stack_that_gains_hooks_is_upgraded_and_its_hooks_do_not_expire()
    {
        await RunsOfAsync(Web(1));
        Assert.That(await RunsOfAsync(Hooks + Web(1)), Is.EqualTo("migrate notify"));
        Assert.That(ServiceOptions.TimeToLive.Of(cluster.Service("s_migrate").Spec), Is.Null);
    }

    [Test]
    public async Task After_a_rollback_no_workload_waits_for_the_failed_hook()
    {
        var hook = Hook("migrate", "pre-install,pre-upgrade");
        await RunsOfAsync(hook + Web(1));
        await RunsOfAsync(hook + Web(2), failing: "s_migrate");
        await cluster.OkAsync("stack rollback -d s");
        Assert.That(WaitOf("web"), Is.Null);
        Assert.That(await RunsOfAsync(hook + Web(2)), Is.EqualTo("migrate"));
        Assert.That(WaitOf("web"), Is.EqualTo("s_migrate:completed"));
    }

    [Test]
    public async Task A_rollback_to_the_installation_does_not_make_the_next_deployment_an_installation()
    {
        var hook = Hook("seed", "post-install");
        await RunsOfAsync(hook + Web(1));
        await cluster.OkAsync($"{Deploy} --prune", hook + Web(2));
        await cluster.OkAsync("stack rollback -d s");
        Assert.That(await RunsOfAsync(hook + Web(1)), Is.Empty);
    }

    [Test]
    public async Task A_rollback_repeats_no_hook_that_an_earlier_version_stored_as_a_plain_job()
    {
        await RunsOfAsync(Hooks.Replace("helm.sh/", "ignored/", StringComparison.Ordinal) + Web(1));
        await cluster.Host.CompleteDeploymentsAsync();
        await cluster.OkAsync($"{Deploy} --prune", Hooks + Web(2));
        await cluster.Host.CompleteDeploymentsAsync();
        var outcome = await cluster.RunAsync("stack rollback -d s");
        Assert.That(outcome.Out, Does.Contain("s_web").And.Not.Match("s_(init|seed|migrate|notify)"));
        Assert.That(outcome.Error, Does.Contain("s_seed is not created again"));
    }

    [TestCase(TaskState.Running)]
    [TestCase(TaskState.Failed)]
    public void A_post_hook_waits_until_a_task_of_the_new_template_was_started(TaskState reached)
    {
        var plane = NetworkedPlane.Create();
        plane.AddNode("one");
        var web = plane.AddService("web", 1);
        plane.Converge();
        plane.UpdateService(web, spec => spec with { Template = spec.Template with { ForceUpdate = 1 } }, template: true);
        var hook = plane.AddService("hook", 0, spec => spec with
        {
            Labels = StringMap.Empty.Add("com.swarmnet.manifest.hook", "post-upgrade").Add("swarmnet.depends-on", "web"),
        });
        plane.Settle();
        Assert.That(StartGate.ReasonToWait(plane.State, plane.State.Service(hook)!), Is.EqualTo("waiting for web to be started"));
        plane.Report(plane.State.TasksOf(web).Values.MaxBy(task => task.Revision)!, reached);
        Assert.That(StartGate.ReasonToWait(plane.State, plane.State.Service(hook)!), Is.Null);
    }

    private static string Web(int version) => Deployment("web", $"registry.test/app:{version}");

    private static string Hook(string name, string events, string weight = "0") => Object(
        "Job", $"{name}, annotations: {{ helm.sh/hook: '{events}', helm.sh/hook-weight: '{weight}' }}",
        "spec: { ttlSecondsAfterFinished: 600, template: { spec: { restartPolicy: Never, containers: [{ name: a, image: registry.test/a:1 }] } } }",
        "batch/v1");

    private string? WaitOf(string name) => cluster.Service($"s_{name}").Spec.Labels.GetValueOrDefault("swarmnet.depends-on");

    private async Task AssertUpToDateAsync(string objects) => Assert.That(await cluster.OkAsync(Deploy, objects), Is.Empty);

    /// <summary>Deploys, and ends the runs that this has started.</summary>
    /// <returns>the names of their jobs</returns>
    private async Task<string> RunsOfAsync(string objects, string failing = "")
    {
        await cluster.OkAsync(Deploy, objects);
        var jobs = cluster.State.Services.Values.Where(service => service.Job?.Newest is { IsActive: true }).ToArray();
        foreach (var job in jobs)
        {
            var outcome = job.Spec.Name == failing ? JobOutcome.Failed : JobOutcome.Complete;
            var run = job.Job!.Newest! with { Outcome = outcome, EndedAt = job.Meta.UpdatedAt };
            await cluster.Host.ApplyAsync(Change.Update(job with { Job = job.Job with { Runs = [run] } }));
        }
        return string.Join(' ', jobs.Select(job => job.Spec.Name[2..]).Order(StringComparer.Ordinal));
    }
}
