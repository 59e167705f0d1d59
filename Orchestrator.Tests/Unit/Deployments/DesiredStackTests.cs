using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Deployments;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DesiredStackTests
{
    private const string Route = "/ns/blue/swarmnet/v1/stacks/shop";
    private const string DeployOnly = "stack deploy -d --resolve-image never -c - shop";
    private const string Awaits = "depends_on: { migrate: { condition: service_completed_successfully }, db: { condition: service_started } }";

    private DeploymentRig _rig = null!;

    private StateSnapshot State => _rig.Host.State.In("blue");

    [SetUp]
    public async Task StartAsync() => _rig = await DeploymentRig.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task A_deployment_makes_two_requests([Values] bool hasManifests)
    {
        var file = hasManifests ? Secret("env", "A: one") + Deployment("web") + Object("Namespace", "red") + InNamespace("red", Deployment("db")) : Shop(1);
        await _rig.OkAsync(Deploy, file);
        List<string> requests = [];
        _rig.Intercept = (request, send) =>
        {
            requests.Add(request.RequestUri!.Segments[^1]);
            return send();
        };
        await _rig.OkAsync(Deploy, file);
        Assert.That(requests, Is.EqualTo((string[])[hasManifests ? "manifest-state" : "features", "deploy"]));
    }

    [Test]
    public async Task An_unchanged_stack_that_is_ready_needs_one_request_to_confirm_it()
    {
        var file = Compose("web: deploy: { replicas: 0 }");
        await _rig.OkAsync(Deploy, file);
        await _rig.Host.CompleteDeploymentsAsync();
        List<string> requests = [];
        _rig.Intercept = (request, send) =>
        {
            requests.Add(request.RequestUri!.Segments[^1]);
            return send();
        };
        await _rig.OkAsync("stack deploy --resolve-image never -c - shop", file);
        Assert.That(requests, Is.EqualTo((string[])["features", "deploy", "deployment"]));
    }

    [Test]
    public async Task Single_services_change_with_their_one_shots_and_prune_nothing([Values("worker", "shop_worker")] string name)
    {
        await _rig.OkAsync(Deploy, Shop(1, "old:"));
        await _rig.Host.CompleteDeploymentsAsync();
        var before = (State.ServiceNamed("shop_web")!.Revision, State.ServiceNamed("shop_db")!.Revision);
        var diff = await _rig.RunAsync($"stack diff --resolve-image never -c - shop {name}", Shop(2, "new:"));
        Assert.That(diff.Out, Does.Contain("0 to create, 2 to change, 0 to remove. One-shots: 1 to run.").And.Not.Contain("page"));
        Assert.That(await _rig.OkAsync($"{DeployOnly} {name}", Shop(2, "new:")),
            Is.EqualTo((string[])["Updating secret shop_key", "Updating service shop_migrate", "Updating service shop_worker"]));
        await _rig.Host.CompleteDeploymentsAsync();
        Assert.That((State.ServiceNamed("shop_web")!.Revision, State.ServiceNamed("shop_db")!.Revision), Is.EqualTo(before));
        Assert.That(State.ServiceNamed("shop_old"), Is.Not.Null);
        Assert.That((await _rig.RunAsync($"{DeployOnly} {name}", Shop(2))).Error, Does.Contain("The services are up to date."));

        Assert.That(await _rig.OkAsync(DeployOnly, Shop(2)),
            Is.EqualTo((string[])["Updating config shop_page", "Updating service shop_db", "Updating service shop_web"]));
        Assert.That(State.ServiceNamed("shop_web")!.Spec.Template.Container.Secrets.Single().Id, Is.EqualTo(State.SecretNamed("shop_key")!.Id));
    }

    [TestCase($"{DeployOnly} wroker", ExitCode.Usage, "Did you mean worker?")]
    [TestCase($"{DeployOnly} tool", ExitCode.Usage, "add --profile")]
    [TestCase($"{Deploy} worker", ExitCode.Usage, "--prune applies only to a whole stack")]
    [TestCase($"{DeployOnly} worker", ExitCode.NotFound, "depends on shop_db, which is not deployed")]
    public async Task A_selection_that_cannot_work_is_refused(string line, int exitCode, string message)
    {
        var outcome = await _rig.RunAsync(line, Shop(1, "tool: profiles: [tools]"));
        Assert.That((outcome.ExitCode, State.Services.Count), Is.EqualTo((exitCode, 0)));
        Assert.That(outcome.Error, Does.Contain(message));
    }

    [Test]
    public async Task A_service_that_left_the_files_keeps_the_stack_from_being_up_to_date()
    {
        await _rig.OkAsync(Deploy, Compose("web:", "admin:"));
        Assert.That((await _rig.RunAsync(DeployOnly, Compose("web:"))).Error, Does.Contain("shop_admin").And.Not.Contain("up to date"));
    }

    [Test]
    public async Task A_secret_that_left_the_manifests_keeps_the_stack_from_being_up_to_date()
    {
        await _rig.OkAsync(Deploy, Secret("env", "A: one") + Deployment("web"));
        Assert.That((await _rig.RunAsync(DeployOnly, Deployment("web"))).Error, Does.Contain("these secrets are").And.Not.Contain("up to date"));
    }

    [Test]
    public async Task The_source_has_no_value_that_was_added_to_stored_keys()
    {
        await _rig.Host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        await _rig.OkAsync(Deploy, Secret("env", "A: one") + Deployment("web"));
        var secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: env}\nstoredKeys: [A]\nstringData: {B: swordfish}\n---\n";
        await _rig.OkAsync(Deploy, secret + Deployment("web") + Deployment("other"));
        Assert.That((await _rig.RunAsync("stack config shop")).Out, Does.Contain("  - B\n  - A\n").And.Not.Contain("swordfish"));
    }

    [TestCase("", "app:2", 200)]
    [TestCase("service create -d --no-resolve-image --name unrelated app", "app:2", 200)]
    [TestCase("service scale -d shop_web=3", "app:2", 409)]
    [TestCase("", "app:3", 409)]
    public async Task A_caller_applies_exactly_the_plan_that_it_has_seen(string meanwhile, string image, int status)
    {
        Expect(200, await _rig.Host.PostAsync($"{Route}/deploy", Document("app:1").ToJsonString()));
        var plan = Expect(200, await _rig.Host.PostAsync($"{Route}/plan", Document("app:2").ToJsonString())).Json;
        await _rig.Host.CompleteDeploymentsAsync();
        if (meanwhile.Length > 0)
            await _rig.OkAsync(meanwhile);
        var document = Document(image);
        document["Plan"] = (string)plan["Id"]!;
        Expect(status, await _rig.Host.PostAsync($"{Route}/deploy", document.ToJsonString()));
        Assert.That(State.ServiceNamed("shop_web")!.Spec.Template.Container.Image, Is.EqualTo(status == 200 ? "app:2" : "app:1"));
    }

    [Test]
    public async Task A_rollback_has_a_preview_and_applies_only_that_plan([Values] bool isOutdated)
    {
        foreach (var version in (int[])[1, 2])
        {
            await _rig.OkAsync(Deploy, Compose($"web: image: 'app:{version}'", $"only{version}:"));
            await _rig.Host.CompleteDeploymentsAsync();
        }
        var before = State.Index;
        var preview = await _rig.RunAsync("stack rollback --dry-run shop");
        Assert.That((preview.ExitCode, State.Index), Is.EqualTo((ExitCode.Changes, before)));
        Assert.That(preview.Out, Does.Contain("- service shop_only2: 0 tasks would stop\n").And.Contain("+ service shop_only1").And.Contain("app:2 -> app:1"));
        var id = Expect(200, await _rig.Host.PostAsync($"{Route}/plan-rollback?to=1", "")).Json["Id"];
        if (isOutdated)
            await _rig.OkAsync("service scale -d shop_web=3");
        Expect(isOutdated ? 409 : 200, await _rig.Host.PostAsync($"{Route}/rollback?to=1&plan={id}", ""));
    }

    [Test]
    [Category("Slow")]
    public async Task A_stack_above_one_log_entry_is_one_revision()
    {
        var content = new string('x', 900_000);
        var configs = Enumerable.Range(0, 30).Select(index => $"c{index}: {{ file: big }}");
        _rig.Customize = context => context with
        {
            ReadFile = path => path.EndsWith("/big", StringComparison.Ordinal) ? System.Text.Encoding.UTF8.GetBytes(content) : context.ReadFile(path),
        };
        var outcome = await _rig.RunAsync(Deploy, Compose("web:") + $"configs: {{ {string.Join(", ", configs)} }}");
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "")));
        Assert.That(State.All(StoredKinds.StackRevisions).Values.Single().Files, Has.Length.EqualTo(30));
    }

    [TestCase("{}")]
    [TestCase("""{"Namespaces":null}""")]
    [TestCase("""{"Namespaces":[null]}""")]
    [TestCase("""{"Namespaces":[{},{"Name":"blue"}]}""")]
    [TestCase("""{"Namespaces":[{"Name":"*"}]}""")]
    [TestCase("""{"Namespaces":[{"Services":[{}]}]}""")]
    [TestCase("""{"Namespaces":[{"Services":[{"Spec":{"Name":"a","TaskTemplate":{"ContainerSpec":{"Mounts":[null]}}}}]}]}""")]
    [TestCase("""{"Namespaces":[{"Services":[{"Spec":{"Name":"a","TaskTemplate":{"ContainerSpec":{"Mounts":[{}]}}}}]}]}""")]
    [TestCase("""{"Namespaces":[{"Secrets":[{"Spec":{}}]}]}""")]
    [TestCase("""{"Namespaces":[{"Networks":[{"Spec":{}}]}]}""")]
    [TestCase("""{"Namespaces":[{"BackupPolicies":[{"Spec":{"Repository":null}}]}]}""")]
    [TestCase("""{"Namespaces":[{"Removals":[{"Kind":"node","Name":"manager1"}]}]}""")]
    [TestCase("""{"Namespaces":[{}],"Only":["web"]}""")]
    [TestCase("""{"Namespaces":[{}],"Semantics":"nomad"}""")]
    public async Task A_malformed_document_is_rejected(string document) =>
        Expect(400, await _rig.Host.PostAsync($"{Route}/deploy", document));

    [TestCase("{}"), TestCase("""{"com.docker.stack.namespace":"other"}""")]
    public async Task A_service_belongs_to_the_stack_of_the_route(string labels)
    {
        foreach (var image in (string[])["app:1", "app:2"])
        {
            var document = Document(image);
            document["Namespaces"]![0]!["Services"]![0]!["Spec"]!["Labels"] = JsonNode.Parse(labels);
            Expect(200, await _rig.Host.PostAsync($"{Route}/deploy", document.ToJsonString()));
        }
        Assert.That(await _rig.OkAsync("stack services shop"), Has.One.Match("shop_web .* app:2"));
    }

    private static JsonNode Document(string image) => JsonNode.Parse($$"""
        {"ResolveImages":"never","Namespaces":[{"Services":[{"Spec":{"Name":"shop_web","Labels":{"com.docker.stack.namespace":"shop"},
         "TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} } } }]}]}
        """)!;

    private static string Shop(int version, params string[] others) => Compose(
    [
        $"db: image: 'store:{version}'", $"migrate: image: 'app:{version}'", $"worker: image: 'app:{version}', secrets: [key], {Awaits}",
        $"web: image: 'app:{version}', secrets: [key], configs: [page]", .. others,
    ]) + $"secrets: {{ key: {{ content: key{version} }} }}\nconfigs: {{ page: {{ content: page{version} }} }}";
}
