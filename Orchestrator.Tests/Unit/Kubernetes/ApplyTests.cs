using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Tests.Support.CommandLine;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary><c>apply</c> and <c>delete</c>, against a real API.</summary>
public sealed class ApplyTests
{
    private const string UsesSecret = "envFrom: [{ secretRef: { name: db } }]";

    private static readonly string NodePort = ServiceFor("web", "port: 80, nodePort: 30080", "NodePort");

    private static readonly string Ingress = Object("Ingress", "web", """
        spec:
          rules: [{ host: web.example.com, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }] } }]
        """, "networking.k8s.io/v1");

    private static readonly string Claim = Object("PersistentVolumeClaim", "data", "spec: { accessModes: [ReadWriteOnce] }");

    private static readonly string Database = Deployment(
        "db", spec: "", container: "volumeMounts: [{ name: d, mountPath: /d }]", pod: "volumes: [{ name: d, persistentVolumeClaim: { claimName: data } }]");

    private ManifestCluster cluster = null!;

    [SetUp]
    public async Task StartAsync() => cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task An_object_is_created_unchanged_configured_and_deleted()
    {
        Assert.That(await cluster.OkAsync("apply --dry-run -f -", Deployment("web")), Is.EqualTo("deployment.apps/web created (dry run)\n"));
        Assert.That(cluster.State.Services.Count + cluster.State.Configs.Count, Is.Zero);
        Assert.That(await cluster.ApplyAsync(Deployment("web")), Is.EqualTo("deployment.apps/web created\n"));
        Assert.That(await cluster.ApplyAsync(Deployment("web")), Is.EqualTo("deployment.apps/web unchanged\n"));
        var next = Deployment("web", "registry.test/app:2");
        Assert.That(await cluster.OkAsync("apply --dry-run=server -f -", next), Is.EqualTo("deployment.apps/web configured (server dry run)\n"));
        Assert.That(await cluster.ApplyAsync(next), Is.EqualTo("deployment.apps/web configured\n"));
        Assert.That(cluster.Service("web").Spec.Template.Container.Image, Is.EqualTo("registry.test/app:2"));
        Assert.That(await cluster.OkAsync("delete --dry-run=client deploy web"), Is.EqualTo("deployment.apps \"web\" deleted (dry run)\n"));
        Assert.That(await cluster.OkAsync("delete deployment web"), Is.EqualTo("deployment.apps \"web\" deleted\n"));
        Assert.That(cluster.State.Services.Count + cluster.State.Configs.Count, Is.Zero);
        Assert.That(await cluster.RefusedAsync(ExitCode.NotFound, "delete deployment web"), Is.EqualTo("Error: deployments.apps \"web\" not found\n"));
        Assert.That(await cluster.RunAsync("delete --ignore-not-found -f -", next), Is.EqualTo(new CliOutcome(0, "", "")));
    }

    [Test]
    [Category("Slow")]
    public async Task Files_give_the_same_result_in_any_order([Values("012", "021", "102", "120", "201", "210")] string order)
    {
        string[] files = [Deployment("web", container: UsesSecret), NodePort, Ingress];
        await cluster.ApplyAsync(Secret("db", "password: hunter2"));
        foreach (var index in order)
            Assert.That(await cluster.ApplyAsync(files[index - '0']), Does.EndWith("/web created\n"));
        Assert.That(await cluster.ApplyAsync(string.Concat(files)), Is.EqualTo(
            "deployment.apps/web unchanged\nservice/web unchanged\ningress.networking.k8s.io/web unchanged\n"));
        Assert.That(cluster.Service("web").Spec.Labels["swarmnet.domain"], Is.EqualTo("web.example.com=80"));
        Assert.That(cluster.State.All(StoredKinds.ServiceNames).Values.Single().Spec.Services.Single(), Is.EqualTo("web"));
        Assert.That(cluster.State.Configs.Values.Select(config => Encoding.UTF8.GetString(config.Data.Span)), Has.None.Contains("hunter2"));
    }

    [Test]
    public async Task A_Service_and_an_Ingress_change_their_workload_but_keep_its_scale_and_its_undo()
    {
        await cluster.ApplyAsync(Deployment("web") + Deployment("other"));
        await cluster.ApplyAsync(Deployment("web", "registry.test/app:2"));
        await cluster.OkAsync("rollout undo deployment/web");
        await cluster.OkAsync("service scale -d web=5 other=7");
        var other = cluster.Service("other").Meta.Version;
        await cluster.ApplyAsync(NodePort + Ingress);
        Assert.That(cluster.Service("web").Spec.Endpoint!.Ports.Single().Published, Is.EqualTo(30080));
        await cluster.OkAsync("delete service/web ing/web");
        var web = cluster.Service("web").Spec;
        Assert.That((web.Mode.Replicas, web.Template.Container.Image), Is.EqualTo((5UL, "registry.test/app:1")));
        Assert.That(web.Endpoint?.Ports ?? [], Is.Empty);
        Assert.That(web.Labels.Keys, Has.None.StartsWith("swarmnet.domain"));
        Assert.That(cluster.ServiceNames(), Is.Empty);
        Assert.That(cluster.Service("other").Meta.Version, Is.EqualTo(other));
    }

    [Test]
    public async Task A_workload_that_was_removed_by_hand_does_not_return_or_hold_its_secret()
    {
        await cluster.ApplyAsync(Secret("db", "a: x") + Deployment("web", container: UsesSecret));
        await cluster.OkAsync("service rm web");
        await cluster.ApplyAsync(NodePort);
        await cluster.OkAsync("delete secret db");
        Assert.That(cluster.State.Services.Count + cluster.State.Secrets.Count, Is.Zero);
        await cluster.OkAsync("stack rm applied");
        Assert.That(await cluster.ApplyAsync(NodePort), Is.EqualTo("service/web created\n"));
    }

    [Test]
    public async Task A_changed_secret_reaches_its_workload_and_a_dropped_key_is_removed()
    {
        await cluster.ApplyAsync(Secret("db", "a: x, b: y") + Deployment("web", container: UsesSecret));
        Assert.That(await cluster.ApplyAsync(Secret("db", "a: z")), Is.EqualTo("secret/db configured\n"));
        Assert.That(cluster.Secrets(), Does.Contain("db.b"), "the update may fall back to it");
        await cluster.CompleteUpdateAsync("web");
        await cluster.ApplyAsync(Secret("db", "a: z"));
        var secret = cluster.State.Secrets.Values.Single(one => !one.IsReplaced);
        Assert.That((secret.Name, secret.Data.Span[0]), Is.EqualTo(("db.a", (byte)'z')));
        Assert.That(cluster.Service("web").Spec.Template.Container.Secrets.Single().Id, Is.EqualTo(secret.Id));
        await cluster.OkAsync("delete deployment web");
        Assert.That(cluster.Secrets().Single(), Is.EqualTo("db.a"));
    }

    [TestCase(UsesSecret)]
    [TestCase("env: [{ name: A, valueFrom: { secretKeyRef: { name: db, key: a } } }]")]
    public async Task A_secret_in_use_is_deleted_only_with_its_workload(string container)
    {
        var objects = Secret("db", "a: x") + Deployment("web", container: container);
        await cluster.ApplyAsync(objects);
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, "delete secret db"), Does.Match("Deployment/web would become invalid|in use by the following service: web"));
        Assert.That(await cluster.OkAsync("delete -f -", objects), Is.EqualTo("secret \"db\" deleted\ndeployment.apps \"web\" deleted\n"));
    }

    [Test]
    public async Task Deleting_a_claim_says_what_became_of_its_data()
    {
        await cluster.ApplyAsync(Claim + Database);
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, "delete pvc data"), Does.Contain("Deployment/db"));
        await cluster.OkAsync("delete deployment db");
        var outcome = await cluster.RunAsync("delete pvc data");
        Assert.That(outcome.Out, Is.EqualTo("persistentvolumeclaim \"data\" deleted\n"));
        Assert.That(outcome.Error, Does.Contain("No data of persistentvolumeclaim/data was deleted").And.Contain("swarmnet volume rm"));
    }

    [Test]
    public async Task A_claim_in_use_gets_another_volume_only_after_its_workload_is_deleted()
    {
        var volume = Object("PersistentVolume", "disk", "spec: { hostPath: { path: /srv/disk } }");
        await cluster.ApplyAsync(Claim + Database);
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, "apply -f -", volume), Does.Contain("Deployment/db would start on other data"));
        await cluster.RefusedAsync(ExitCode.Conflict, "apply -f -", volume + Database);
        await cluster.OkAsync("delete deployment db");
        await cluster.ApplyAsync(volume + Database);
        Assert.That(cluster.Service("db").Spec.Template.Container.Mounts.Single().Source, Is.EqualTo("/srv/disk"));
        await cluster.RefusedAsync(ExitCode.Conflict, "delete pv disk");
    }

    [Test]
    public async Task What_was_added_to_a_stored_object_is_not_sent_by_a_later_command()
    {
        const string Optional = "envFrom: [{ secretRef: { name: db, optional: true } }]";
        await cluster.ApplyAsync(Deployment("web", container: Optional));
        await cluster.OkAsync($"config update {cluster.State.Configs.Values.Single().Name} -", Deployment(
            "web", container: Optional, pod: $"initContainers: [{{ name: extra, image: registry.test/x:1, {Optional}, ports: [{{ containerPort: 1, hostPort: 22 }}] }}]"));
        await cluster.ApplyAsync(Secret("db", "a: x") + NodePort);
        var web = cluster.Service("web").Spec;
        Assert.That((web.Template.Pod is null, web.Template.Container.Secrets.Length, web.Endpoint!.Ports.Length), Is.EqualTo((true, 1, 1)));
    }

    [TestCase("PersistentVolume/disk", true)]
    [TestCase("ResourceQuota/q", true)]
    [TestCase("Deployment/web", false)]
    public void A_deployer_cannot_store_what_needs_an_administrator(string origin, bool isRefused)
    {
        var config = new Config { Id = FileId.From("c"), Name = "c", Labels = StringMap.Empty.Add(AppliedLabels.Origin, origin) };
        AppliedObjectAdmission.Admit(Caller.Local, [Change.Create(config)]);
        Assert.That(
            () => AppliedObjectAdmission.Admit(new Caller("dev", BuiltInRoles.Find("deployer")!), [Change.Create(config)]),
            isRefused ? Throws.Exception.Message.Contains("needed to apply") : Throws.Nothing);
    }

    [Test]
    public async Task Claims_of_two_namespaces_do_not_share_a_volume()
    {
        var objects = Object("Namespace", "blue") + InNamespace("blue", Claim + Database) + Claim + Database;
        Assert.That(
            await cluster.RefusedAsync(ExitCode.Conflict, "apply -f -", objects + Object("PersistentVolume", "disk", "spec: { hostPath: { path: /srv/disk } }")),
            Does.Contain("blue, default would share persistentvolume/disk"));
        await cluster.ApplyAsync(objects + Object("PersistentVolume", "disk", "spec: { hostPath: { path: /srv/disk }, claimRef: { namespace: blue, name: data } }"));
        Assert.That(cluster.Service("db").Spec.Template.Container.Mounts.Single().Source, Is.EqualTo("data"));
    }

    [TestCase("a: y")]
    [TestCase("a: y, b: z")]
    public async Task A_job_does_not_run_again_for_a_changed_secret(string keys)
    {
        await cluster.ApplyAsync(Secret("db", "a: x") + Object(
            "Job", "migrate", $"spec: {{ template: {{ spec: {{ restartPolicy: Never, containers: [{{ name: a, image: registry.test/a:1, {UsesSecret} }}] }} }} }}", "batch/v1"));
        await cluster.ApplyAsync(Secret("db", keys));
        Assert.That(cluster.Service("migrate").Job!.Runs.Select(run => (run.Number, run.IsActive)), Is.EqualTo([(1UL, true)]));
    }

    [Test]
    public async Task No_workload_is_sent_while_a_stored_NetworkPolicy_is_invalid()
    {
        await cluster.ApplyAsync(Object("NetworkPolicy", "deny", "spec: { podSelector: {} }", "networking.k8s.io/v1"));
        await cluster.OkAsync($"config update {cluster.State.Configs.Values.Single().Name} -", "kind: [");
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, "apply -f -", Deployment("web")), Does.Contain("NetworkPolicy is invalid"));
        await cluster.OkAsync("delete netpol deny");
        await cluster.ApplyAsync(Deployment("web"));
    }

    [Test]
    public async Task A_record_that_cannot_be_stored_refuses_the_whole_command()
    {
        await cluster.ApplyAsync(Object("ServiceAccount", "a"));
        var name = cluster.State.Configs.Values.Single().Name;
        await cluster.OkAsync("delete sa a");
        await cluster.OkAsync($"config create {name} -", "taken");
        await cluster.RefusedAsync(ExitCode.NotFound, "apply -f -", Claim + Object("ServiceAccount", "a"));
    }

    [Test]
    public async Task A_Helm_test_is_skipped_and_leaves_an_object_of_its_name_alone()
    {
        var hook = Secret("db, annotations: { helm.sh/hook: test }", "b: y");
        await cluster.ApplyAsync(Secret("db", "a: x"));
        var index = cluster.State.Index;
        Assert.That(await cluster.ApplyAsync(hook), Is.EqualTo("secret/db skipped (Helm hook)\n"));
        Assert.That((await cluster.OkAsync("delete -f -", hook), cluster.State.Index), Is.EqualTo(("", index)));
    }

    [Test]
    public async Task A_Compose_stack_of_the_same_name_prunes_nothing_that_was_applied()
    {
        await cluster.ApplyAsync(Deployment("web") + NodePort);
        Assert.That(
            await cluster.OkAsync("stack deploy -d --prune --resolve-image never -c - applied", "services: { a: { image: registry.test/a:1 } }"),
            Does.Not.Contain("Removing"));
    }

    [Test]
    public async Task A_warning_is_shown_once()
    {
        Assert.That((await cluster.RunAsync("apply -f -", NodePort)).Error, Does.Contain("selects no workload yet"));
        Assert.That((await cluster.RunAsync("apply -f -", Deployment("other"))).Error, Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task An_apply_that_fails_at_any_write_is_completed_by_running_it_again([Range(1, 9)] int failing)
    {
        var objects = Deployment("web", container: UsesSecret) + NodePort + Secret("db", "a: x") + Ingress;
        await cluster.ApplyAsync(Deployment("other"));
        await cluster.OkAsync("service scale -d other=7");
        var (proposer, writes) = (cluster.Host.Proposer, 0);
        proposer.Meanwhile = Count;
        Assert.That((await cluster.RunAsync("apply -f -", objects)).ExitCode, writes < failing ? Is.Zero : Is.Not.Zero);
        proposer.Meanwhile = null;
        await cluster.ApplyAsync(objects);
        Assert.That((await cluster.ApplyAsync(objects)).Split('\n')[..^1], Has.Length.EqualTo(4).And.All.EndsWith("unchanged"));
        Assert.That(cluster.Service("other").Spec.Mode.Replicas, Is.EqualTo(7));

        Transaction? Count()
        {
            if (++writes == failing)
                throw new IOException("the disk failed");
            proposer.Meanwhile = Count;
            return null;
        }
    }

    [Test]
    public async Task A_damaged_stored_object_blocks_nothing_and_can_be_deleted()
    {
        await cluster.ApplyAsync(Deployment("web"));
        await cluster.OkAsync($"config update {cluster.State.Configs.Values.Single().Name} -", "kind: [");
        Assert.That((await cluster.RunAsync("apply -f -", Deployment("other"))).Error, Does.Contain("applied Deployment/web").And.Contain("ignored until"));
        Assert.That(cluster.State.Services.Count, Is.EqualTo(2));
        await cluster.OkAsync("delete deployment web");
        Assert.That(cluster.State.Services.Values.Single().Spec.Name, Is.EqualTo("other"));
    }

    [Test]
    public async Task Namespaces_and_quotas_are_applied_and_deleted()
    {
        var quota = Object("ResourceQuota", "q", "spec: { hard: { pods: 9 } }");
        Assert.That(await cluster.OkAsync("apply -n blue -f -", Object("Namespace", "blue") + quota + Secret("db", "a: x")),
            Is.EqualTo("namespace/blue created\nresourcequota/q created\nsecret/db created\n"));
        Assert.That(cluster.State.All(StoredKinds.Namespaces)["blue"].Quota.Tasks, Is.EqualTo(9));
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, "apply -n red -f -", InNamespace("blue", quota)), Does.Contain("does not match"));
        await cluster.OkAsync("delete -nblue quota q");
        Assert.That(cluster.State.All(StoredKinds.Namespaces)["blue"].Quota, Is.EqualTo(new Quota()));
        await cluster.RefusedAsync(ExitCode.Conflict, "delete namespace blue");
        await cluster.OkAsync("-n blue delete ns/blue secret/db");
        Assert.That(cluster.State.All(StoredKinds.Namespaces).Count, Is.Zero);
    }

    [Test]
    public async Task The_removal_of_a_namespace_waits_through_an_election()
    {
        await cluster.OkAsync("apply -f -", Object("Namespace", "blue"));
        cluster.Host.Proposer.Meanwhile = () => throw new ProposalException(ProposalFailure.NoLeader, "no leader");
        await cluster.OkAsync("delete namespace blue");
        Assert.That(cluster.State.All(StoredKinds.Namespaces).Count, Is.Zero);
    }

    [Test]
    public async Task Objects_of_stacks_and_plain_services_are_deleted_only_by_their_own_names()
    {
        await cluster.OkAsync("stack deploy -d -c - shop", Deployment("web"));
        await cluster.Host.CreateServiceAsync("plain");
        Assert.That(await cluster.RefusedAsync(ExitCode.NotFound, "delete deployment web"), Does.Contain("stack shop has it"));
        await cluster.RefusedAsync(ExitCode.NotFound, "delete -f -", Deployment("plain"));
        Assert.That(await cluster.RefusedAsync(ExitCode.NotFound, "apply -f -", Deployment("plain")), Does.Contain("service plain already exists"));
        Assert.That(await cluster.RefusedAsync(ExitCode.NotFound, "delete service plain"), Does.Contain("swarmnet service rm plain"));
        await cluster.OkAsync("delete deployments shop_web plain");
        Assert.That(cluster.State.Services.Count, Is.Zero);
    }

    [Test]
    public async Task Subfolders_are_read_only_with_the_flag()
    {
        (cluster.Files["app/a.yaml"], cluster.Files["app/more/b.yaml"]) = (Secret("a", "k: x"), Secret("b", "k: x"));
        Assert.That(await cluster.OkAsync("apply -f app -f app/a.yaml"), Is.EqualTo("secret/a created\n"));
        Assert.That(await cluster.OkAsync("apply -Rf app"), Is.EqualTo("secret/a unchanged\nsecret/b created\n"));
    }

    [TestCase("apply", "no manifests are specified")]
    [TestCase("apply -f -", "standard input is empty")]
    [TestCase("apply -f https://example.com/a.yaml", "not read from URLs")]
    [TestCase("apply --dry-run=maybe -f -", "use one of")]
    [TestCase("delete deployment", "either by kind and name")]
    [TestCase("delete deployment web -f a.yaml", "either by kind and name")]
    [TestCase("delete deploymnt web", "Did you mean deployment?")]
    [TestCase("delete deployment/web other", "is not KIND/NAME")]
    public async Task Usage_errors_are_explained(string line, string expected) =>
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, line), Does.Contain(expected));
}
