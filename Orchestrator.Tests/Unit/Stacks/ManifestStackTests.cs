using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary><c>stack deploy</c> of Kubernetes manifests, against a real API.</summary>
public sealed class ManifestStackTests
{
    private const string Deploy = "stack deploy -d --prune -c - shop";
    private const string Init = "initContainers: [{ name: setup, image: registry.test/setup:1, envFrom: [{ secretRef: { name: db } }] }]";
    private const string Job = "spec: { template: { spec: { restartPolicy: Never, containers: [{ name: a, image: registry.test/a:1 }] } } }";

    private static readonly string Shop = Secret("db", "password: one") + Deployment("web", pod: Init) + ServiceFor("web");

    private ManifestCluster cluster = null!;

    [SetUp]
    public async Task StartAsync() => cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task Names_and_files_are_created_before_services_and_a_second_deployment_changes_nothing()
    {
        var objects = Shop + Object("Job", "migrate", Job, "batch/v1");
        Assert.That(await cluster.OkAsync(Deploy, objects), Is.EqualTo("""
            Creating network pods
            Creating service name shop_web
            Creating secret shop_db.password
            Creating service shop_web
            Creating service shop_migrate

            """));
        var index = cluster.State.Index;
        Assert.That(await cluster.RunAsync(Deploy, objects), Is.EqualTo(new CliOutcome(0, "", "The stack is up to date.\n")));
        Assert.That(await cluster.OkAsync("stack diff --prune -c - shop", objects), Is.EqualTo("Nothing would change.\n"));
        Assert.That(cluster.State.Index, Is.EqualTo(index));
    }

    [Test]
    public async Task An_init_container_follows_its_secret_and_goes_when_the_file_drops_it()
    {
        await cluster.OkAsync(Deploy, Shop);
        await cluster.OkAsync(Deploy, Shop.Replace("password: one", "password: two", StringComparison.Ordinal));
        var secret = cluster.State.Secrets.Values.Single(one => !one.IsReplaced);
        Assert.That(Encoding.UTF8.GetString(secret.Data.Span), Is.EqualTo("two"));
        Assert.That(cluster.Service("shop_web").Spec.Template.Pod!.Containers.Single().Container.Secrets.Single().Id, Is.EqualTo(secret.Id));
        await cluster.OkAsync(Deploy, Deployment("web"));
        Assert.That(cluster.Service("shop_web").Spec.Template.Pod, Is.Null);
        await cluster.Host.CompleteDeploymentsAsync();
        Assert.That(cluster.Secrets().Concat(cluster.ServiceNames()), Is.Empty, "pruned");
    }

    [Test]
    public async Task New_names_are_created_before_anything_is_pruned()
    {
        await cluster.OkAsync(Deploy, Deployment("old"));
        Assert.That(await cluster.OkAsync(Deploy, Shop), Does.StartWith("Creating service name shop_web\n").And.EndWith("Removing service shop_old\n"));
    }

    [TestCase("hostPath: { path: /srv/disk }")]
    [TestCase("nfs: { server: files.test, path: /disk }")]
    public async Task A_mount_does_not_move_between_a_named_volume_and_a_PersistentVolume(string source)
    {
        var volume = Object("PersistentVolume", "disk", $"spec: {{ {source} }}");
        var objects = Object("PersistentVolumeClaim", "data", "spec: { accessModes: [ReadWriteOnce] }") + Deployment(
            "db", spec: "", container: "volumeMounts: [{ name: d, mountPath: /d }]", pod: "volumes: [{ name: d, persistentVolumeClaim: { claimName: data } }]");
        await cluster.OkAsync(Deploy, objects);
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, Deploy, objects + volume), Does.Contain("other data").And.Contain("service rm shop_db"));
        await cluster.OkAsync("service rm shop_db");
        await cluster.OkAsync(Deploy, objects + volume);
        await cluster.RefusedAsync(ExitCode.Conflict, Deploy, objects);
    }

    [Test]
    public async Task Replicas_above_the_quota_of_the_same_files_change_nothing() => Assert.That(
        await cluster.RefusedAsync(ExitCode.Conflict, Deploy, Shop + Object("ResourceQuota", "q", "spec: { hard: { pods: 1 } }")),
        Does.Contain("0 of 1 tasks in use, 2 more requested"));

    [Test]
    public async Task A_key_that_changes_only_its_case_is_refused_before_any_change()
    {
        await cluster.OkAsync(Deploy, Secret("db", "key: x") + Deployment("old"));
        Assert.That(await cluster.RefusedAsync(ExitCode.NotFound, Deploy, Secret("db", "KEY: x")), Does.Contain("only in case"));
    }

    [TestCase(null, 3UL)]
    [TestCase(2UL, 3UL)]
    [TestCase(7UL, 7UL)]
    public async Task A_minimum_only_raises_the_present_replicas(ulong? present, ulong expected)
    {
        if (present is not null)
            await DeployAsync($"\"Replicas\":{present}", 0);
        await DeployAsync("", 3);
        Assert.That(cluster.State.Services.Values.Single().Spec.Mode.Replicas, Is.EqualTo(expected));

        async Task DeployAsync(string replicas, int minimum)
        {
            var response = await cluster.Host.PostAsync("/swarmnet/v1/stacks/shop/deploy", $$"""
                {"Semantics":"kubernetes","ResolveImages":"never","Namespaces":[{"Services":[{"MinReplicas":{{minimum}},"Spec":{
                 "Name":"shop_web","Labels":{"com.docker.stack.namespace":"shop"},"Mode":{"Replicated":{ {{replicas}} } },
                 "TaskTemplate":{"ContainerSpec":{"Image":"app"} } } }]}]}
                """);
            Assert.That(response.Status, Is.EqualTo(200), response.Body);
        }
    }

    [Test]
    public async Task A_secret_can_become_empty_and_back()
    {
        foreach (var value in new List<string> { "a", "", "b" })
        {
            await cluster.OkAsync(Deploy, Secret("db", $"password: '{value}'"));
            Assert.That(Encoding.UTF8.GetString(cluster.State.Secrets.Values.Single(one => !one.IsReplaced).Data.Span), Is.EqualTo(value));
            Assert.That(await cluster.OkAsync(Deploy, Secret("db", $"password: '{value}'")), Is.Empty);
        }
    }

    [Test]
    public async Task The_diff_shows_service_names_and_pruned_files()
    {
        await cluster.OkAsync(Deploy, Secret("db", "a: x, b: y") + Deployment("web") + ServiceFor("web"));
        var outcome = await cluster.RunAsync("stack diff --prune -c - shop", Secret("db", "a: x") + Deployment("web") + ServiceFor("web", "port: 81"));
        Assert.That(outcome.Out, Does.StartWith("- secret shop_db.b\n~ service name shop_web\n    Ports: 80:80/tcp -> 81:81/tcp\n"));
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Changes));
    }

    [Test]
    public async Task A_prune_keeps_the_secret_of_an_init_container_that_the_update_falls_back_to()
    {
        await cluster.OkAsync(Deploy, Shop);
        var outcome = await cluster.RunAsync(Deploy, Deployment("web"));
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Ok));
        Assert.That(outcome.Error, Does.Match("Pruned once .*shop_db.password"));
        Assert.That(cluster.State.Secrets, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_workload_without_replicas_keeps_its_scale()
    {
        await cluster.OkAsync(Deploy, Deployment("web", spec: ""));
        Assert.That(cluster.Service("shop_web").Spec.Mode.Replicas, Is.EqualTo(1));
        await cluster.OkAsync("service scale -d shop_web=5");
        await cluster.OkAsync(Deploy, Deployment("web", "registry.test/app:2", spec: ""));
        Assert.That(cluster.Service("shop_web").Spec.Mode.Replicas, Is.EqualTo(5));
    }

    [Test]
    public async Task The_common_network_goes_with_its_last_stack()
    {
        await cluster.OkAsync(Deploy, Shop);
        await cluster.OkAsync("stack deploy -d -c - blog", Deployment("blog"));
        Assert.That(await cluster.OkAsync("stack rm shop"), Is.EqualTo("Removing service shop_web\nRemoving service name shop_web\nRemoving secret shop_db.password\n"));
        Assert.That(await cluster.OkAsync("stack rm blog"), Is.EqualTo("Removing service blog_blog\nRemoving network pods\n"));
    }

    [Test]
    public async Task A_common_network_that_a_user_created_is_used_and_kept()
    {
        await cluster.OkAsync("network create --driver overlay --attachable pods");
        Assert.That(await cluster.OkAsync(Deploy, Deployment("web")) + await cluster.OkAsync("stack rm shop"), Does.Not.Contain("network"));
    }

    [Test]
    public async Task A_stack_without_services_is_deployed_and_removed()
    {
        Assert.That(await cluster.OkAsync("stack deploy -c - shop", Secret("db", "a: x")), Is.EqualTo("Creating secret shop_db.a\n"));
        Assert.That(await cluster.OkAsync("stack rm shop"), Is.EqualTo("Removing secret shop_db.a\n"));
    }

    [Test]
    public async Task Namespaces_are_created_with_their_quota_and_named_afterwards()
    {
        await cluster.Host.CreateServiceAsync("shop_web"); // in the namespace in which a new one is checked
        var objects = Object("Namespace", "blue") + InNamespace("blue", Shop + Object("ResourceQuota", "q", "spec: { hard: { pods: 9 } }")) + Deployment("admin");
        Assert.That((await cluster.RunAsync("stack diff -c - shop", objects)).Out, Does.StartWith("+ namespace blue\n+ network pods\n"));
        var outcome = await cluster.RunAsync(Deploy, objects);
        Assert.That(outcome.Error, Does.Contain("Add -n blue to commands for them: swarmnet --namespace blue stack ps shop"));
        Assert.That(cluster.Service("shop_web", "blue").Spec.Mode.Replicas, Is.EqualTo(2));
        Assert.That(cluster.State.All(StoredKinds.Namespaces)["blue"].Quota.Tasks, Is.EqualTo(9));
        Assert.That(await cluster.OkAsync(Deploy, objects), Is.Empty);
        Assert.That(await cluster.OkAsync("stack services -n blue --format {{.Name}} shop"), Is.EqualTo("shop_web\n"));
    }

    [Test]
    public async Task Nothing_is_created_if_the_managers_refuse_a_service_of_a_new_namespace()
    {
        await cluster.OkAsync("service create -d --no-resolve-image --name other -p 30080:80 registry.test/app:1");
        var objects = Deployment("admin") + Object("Namespace", "red") + InNamespace("red", Deployment("web") + ServiceFor("web", "port: 80, nodePort: 30080", "NodePort"));
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, Deploy, objects), Does.Contain("error in the manifests").And.Match(@"-:\d+: Deployment/web: .*30080"));
        Assert.That(await cluster.RefusedAsync(ExitCode.NotFound, Deploy, Deployment("admin") + InNamespace("red", Deployment("web"))), Does.Contain("namespace red does not exist"));
    }

    [Test]
    public async Task Pruning_a_secret_that_another_service_uses_is_refused()
    {
        await cluster.OkAsync(Deploy, Secret("db", "a: x, b: y"));
        await cluster.OkAsync("service create -d --no-resolve-image --name other --secret shop_db.b registry.test/app:1");
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, Deploy, Secret("db", "a: x")), Does.Contain("'shop_db.b' is in use by the following service: other"));
    }

    [TestCase("", "standard input is empty")]
    [TestCase("---\n# Source: chart/templates/a.yaml\n", "standard input is empty")]
    [TestCase("apiVersion: v1\nkind: List\nitems: []\n", "no Kubernetes objects")]
    public async Task Empty_input_prunes_nothing(string input, string expected)
    {
        await cluster.OkAsync(Deploy, Shop);
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, Deploy, input), Does.Contain(expected));
    }

    [TestCase("-c app -c -", "standard input is empty")]
    [TestCase("-c app -c compose.yaml", "compose.yaml: this is a Compose file")]
    [TestCase("-c app -c missing.yaml", "missing.yaml does not exist")]
    [TestCase("-c chart", "helm template RELEASE chart | swarmnet stack deploy -c - STACK")]
    [TestCase("-c overlay", "kustomize build overlay | swarmnet stack deploy -c - STACK")]
    [TestCase("-c large.yaml", "too large")]
    [TestCase("-c app --build", "--build applies only to Compose files")]
    [TestCase("-c app --profile a", "--profile applies only to Compose files")]
    public async Task Unusable_files_and_flags_are_explained(string flags, string expected)
    {
        cluster.Files["app/web.yaml"] = Deployment("web");
        cluster.Files["compose.yaml"] = "services:\n  web: { image: registry.test/app:1 }\n";
        cluster.Files["chart/Chart.yaml"] = cluster.Files["overlay/kustomization.yaml"] = "";
        cluster.Files["large.yaml"] = Deployment("web") + new string('#', 1_000_000);
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, $"stack deploy -d {flags} shop"), Does.Contain(expected));
    }

    [Test]
    public async Task A_folder_means_its_YAML_and_JSON_files_in_any_supported_encoding()
    {
        cluster.Encoding = Encoding.Unicode;
        cluster.Files["app/b.yml"] = Deployment("web").ReplaceLineEndings("\r\n");
        cluster.Files["app/a.json"] = """{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}, "data": {"a": "eA=="}}""";
        cluster.Files["app/empty.yaml"] = "# disabled\n";
        cluster.Files["app/README.md"] = cluster.Files["app/.hidden.yaml"] = cluster.Files["app/old/c.yaml"] = "not: [valid";
        Assert.That(await cluster.OkAsync("stack deploy -d -c app shop"), Is.EqualTo("Creating network pods\nCreating secret shop_db.a\nCreating service shop_web\n"));
        var printed = await cluster.OkAsync("stack config -c app");
        Assert.That(await cluster.OkAsync(Deploy, printed), Is.Empty, "the printed objects are equivalent");
    }
}
