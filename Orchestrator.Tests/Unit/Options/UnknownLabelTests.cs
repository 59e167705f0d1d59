using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Unit.Gateway;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Options;

/// <summary>A new <c>swarmnet.*</c> label without effect is refused, and a stored one blocks nothing.</summary>
internal sealed class UnknownLabelTests : RouteFixture
{
    private const string Misspelled = "swarmnet.domain.basic_auth";
    private const string Nearest = "Did you mean swarmnet.domain.basic-auth?";
    private const string New = "service create --no-resolve-image --name new";

    [TestCase($"{New} -d -l {Misspelled}=users app", Nearest)]
    [TestCase($"{New} --dry-run -l {Misspelled}=users app", Nearest)]
    [TestCase($"{New} -d -l Swarmnet.domain.basic-auth=users app", Nearest)]
    [TestCase($"{New} -d -l swarmet.domain.basic-auth=users app", Nearest)]
    [TestCase($"{New} -d -l swarmnet-domain.basic-auth=users app", Nearest)]
    [TestCase($"{New} -d -l swarmnet.basic-auth=users app", Nearest)]
    [TestCase($"{New} -d --container-label {Misspelled}=users app", Nearest)]
    [TestCase($"{New} -d --container-label swarmnet.allow-from=none app", "deploy.labels")]
    [TestCase($"{New} -d --mount src=data,dst=/data,volume-label=swarmnet.backup.schedule=@daily app", "swarmnet.backup.schedule")]
    [TestCase($"service update -d --label-add {Misspelled}=users web", Nearest)]
    [TestCase($"service update --dry-run --label-add {Misspelled}=users web", Nearest)]
    [TestCase("node update --label-add swarmnet.wieght=2 manager1", "Did you mean swarmnet.weight?")]
    [TestCase("network create -d overlay --label swarmnet.allow-from=none net", "set it as a service label")]
    [TestCase($"{New} -d -l swarmnet.runtime=runsc app", "Did you mean swarmnet.container-runtime?")]
    [TestCase($"{New} -d --container-label swarmnet.runtime=runsc app", "Did you mean swarmnet.container-runtime?")]
    [TestCase($"{New} -d -l swarmnet.namespace=shop app", "service label swarmnet.namespace")]
    [TestCase($"{New} -d -l swarmnet.world-writable=true app", "service label swarmnet.world-writable")]
    [TestCase($"{New} -d --mount src=a,dst=/a,volume-label=swarmnet.version=1 app", "volume label swarmnet.version")]
    [TestCase("node update --label-add swarmnet.slot=2 manager1", "Did you mean swarmnet.slots?")]
    [TestCase("network create -d overlay --label swarmnet.namespace=shop net", "network label swarmnet.namespace")]
    public async Task A_command_is_refused(string line, string advice)
    {
        await Host.CreateServiceAsync("web");
        Assert.That(await RefusalAsync(line), Does.Contain(advice));
    }

    [Test]
    public async Task The_API_refuses_one_on_a_secret_and_on_the_cluster()
    {
        var secret = await Host.PostAsync("/secrets/create", """{"Name":"a","Data":"YQ==","Labels":{"swarmnet.allow-emty":"true"}}""");
        Assert.That(TestUsers.Expect(400, secret).Message, Does.Contain("Did you mean swarmnet.allow-empty?"));
        await CreateSecretAsync("a", "old");
        TestUsers.Expect(400, await Host.PostAsync("/secrets/a/versions", """{"Data":"YQ==","Labels":{"swarmnet.x":"1"}}"""));
        var cluster = await Host.PostAsync(
            $"/swarm/update?version={Host.State.Cluster!.Meta.Version}", """{"Name":"default","Labels":{"swarmnet.overcomit":"1"}}""");
        Assert.That(TestUsers.Expect(400, cluster).Message, Does.Contain("Did you mean swarmnet.overcommit?"));
    }

    [TestCase("-l com.example.swarmnet.x=1 -l swarmpit.domain=a -l swarmnetwork=a")]
    [TestCase("-l swarmnet.priority=1 --container-label swarmnet.priority=1")]
    [TestCase("--container-label swarmnet.task.id=a --container-label swarmnet.hidden=a -l swarmnet.semantics=swarm")]
    public async Task Foreign_repeated_and_generated_labels_are_accepted(string flags)
    {
        await SucceedAsync(Create("web", flags));
        Assert.That(await ProblemsAsync("label"), Is.Empty);
    }

    [TestCase($"deploy: {{ labels: {{ {Misspelled}: users }} }}", Nearest, ExitCode.Failed)]
    [TestCase("labels: [swarmnet.priority=1]", "deploy.labels", ExitCode.Failed)]
    [TestCase("annotations: { swarmnet.domain.basic-auth: users }", "deploy.labels", ExitCode.Usage)]
    [TestCase("x-swarmnet-autoscal: { max: 2 }", "Did you mean x-swarmnet-autoscale?", ExitCode.Usage)]
    public async Task A_deployment_is_refused_as_a_whole(string keys, string advice, int exitCode) =>
        Assert.That(await DeployFileAsync(Stack(keys), exitCode), Does.Contain(advice));

    [Test]
    public async Task A_top_level_extension_gets_the_nearest_name() => Assert.That(
        await DeployFileAsync($"x-swarmnet-semantic: compose\n{Stack("")}", ExitCode.Usage),
        Does.Contain("Did you mean x-swarmnet-semantics?"));

    [TestCase($"annotations: {{ {Misspelled}: x }}", "", Nearest)]
    [TestCase("annotations: { Swarmnet.domain.basic-auth: x }", "", Nearest)]
    [TestCase("", ", annotations: { swarmnet.domain.basic-auth: x }", "annotations of the workload")]
    public async Task A_manifest_is_refused(string workload, string pod, string advice)
    {
        await using var cluster = await ManifestCluster.StartAsync();
        var outcome = await cluster.RunAsync("apply -f -", $$"""
            apiVersion: apps/v1
            kind: Deployment
            metadata: { name: web, {{workload}} }
            spec:
              selector: { matchLabels: { app: web } }
              template: { metadata: { labels: { app: web }{{pod}} }, spec: { containers: [{ name: app, image: app }] } }
            """);
        Assert.That(outcome.Error, Does.Contain(advice));
        Assert.That(cluster.State.Services.Values, Is.Empty);
    }

    [Test]
    public async Task A_stored_label_blocks_nothing_and_has_a_problem()
    {
        await DeployFileAsync(Stack(""));
        await StoreLabelsAsync("shop_web", $"{Misspelled}=users");
        await DeployFileAsync(Stack($"environment: [V=2], deploy: {{ labels: {{ {Misspelled}: users }} }}"));
        await SucceedAsync(Update("shop_web", "--replicas 2"));
        Assert.That(await ProblemsAsync("label"), Does.Contain("shop_web").And.Contain(Nearest));
        await RefusalAsync(Update("shop_web", $"--label-add {Misspelled}=staff"));

        await SucceedAsync(Update("shop_web", $"--label-rm {Misspelled}"));
        Assert.That(await ProblemsAsync("label"), Is.Empty);
        await SucceedAsync("service rollback -d --to 2 shop_web");
        Assert.That(LabelOf("shop_web", "domain.basic_auth"), Is.EqualTo("users"));
    }

    [Test]
    public async Task A_stored_label_that_is_generated_only_for_other_objects_has_a_problem()
    {
        await DeployFileAsync(Stack(""));
        await StoreLabelsAsync("shop_web", "swarmnet.runtime=runsc");
        await SucceedAsync(Update("shop_web", "--replicas 2"));
        Assert.That(await ProblemsAsync("label"), Does.Contain("Did you mean swarmnet.container-runtime?"));
    }

    private static string Stack(string keys) => $"services:\n  db: {{ image: app }}\n  web: {{ image: app, {keys} }}\n";
}
