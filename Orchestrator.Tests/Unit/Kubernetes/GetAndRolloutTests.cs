using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Commands.TaskAccess;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Tests.Support.CommandLine;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

public sealed class GetAndRolloutTests
{
    private ManifestCluster cluster = null!;

    [SetUp]
    public async Task StartAsync() => cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task The_counters_follow_an_update()
    {
        await cluster.ApplyAsync(Deployment("web"));
        await AddTaskAsync(1, TaskState.Running);
        await AddTaskAsync(2, TaskState.Running);
        Assert.That(await TableAsync("get deployment"), Is.EqualTo("NAME|READY|UP-TO-DATE|AVAILABLE|AGE\nweb|2/2|2|2|AGE\n"));
        await cluster.ApplyAsync(Deployment("web", "registry.test/app:2"));
        await AddTaskAsync(2, TaskState.Preparing);
        Assert.That(await TableAsync("get deploy/web -o wide --no-headers"), Is.EqualTo("web|2/2|1|2|AGE|app|registry.test/app:2\n"));
        Assert.That(await TableAsync("get po -l app=web -owide --no-headers"), Does.Match(
            @"^web.1\|1/1\|Running\|0\|AGE\|<none>\|manager1\nweb.2\|0/1\|ContainerCreating\|.*\nweb.2.\w+\|1/1\|Running\|.*\n$"));
        var json = JsonNode.Parse(await cluster.OkAsync("get deployment web -o json"))!;
        Assert.That(((int)json["status"]!["readyReplicas"]!, (string?)json["metadata"]!["namespace"]), Is.EqualTo((2, "default")));
    }

    [Test]
    public async Task All_kinds_of_all_sources_and_namespaces_are_listed()
    {
        await cluster.ApplyAsync(Deployment("web") + ServiceFor("web", "port: 80, nodePort: 30080", "NodePort"));
        await cluster.OkAsync("stack deploy -d -c - shop", Object("Namespace", "blue") + InNamespace("blue", Deployment("cart")));
        await cluster.OkAsync("service create -d --no-resolve-image --name agent --mode global registry.test/app:1");
        await cluster.OkAsync("service create -d --no-resolve-image --name nightly --mode replicated-job --schedule @daily registry.test/app:1");
        Assert.That(await cluster.OkAsync("get all -o name"), Is.EqualTo(
            "service/agent\nservice/web\ndaemonset.apps/agent\ndeployment.apps/web\ncronjob.batch/nightly\n"));
        Assert.That(await TableAsync("get svc,deploy -A -l 'app notin (x), com.swarmnet.manifest'"), Does.Match(
            @"^NAMESPACE\|NAME\|TYPE.*\ndefault\|service/web\|NodePort\|10\.[\d.]+\|<nodes>\|80:30080/TCP\|AGE\n\nNAMESPACE.*\n"
            + @"blue\|deployment.apps/shop_cart\|0/2.*\ndefault\|deployment.apps/web\|0/2.*\n$"));
        Assert.That(await cluster.OkAsync("get -n blue deployments.apps cart -o name"), Is.EqualTo("deployment.apps/shop_cart\n"));
        Assert.That(await TableAsync("get cj --no-headers"), Is.EqualTo("nightly|@daily|<none>|False|0|<none>|AGE\n"));
    }

    [Test]
    public async Task Missing_objects_and_unlisted_kinds_are_explained()
    {
        Assert.That(await cluster.RunAsync("get pods"), Is.EqualTo(new CliOutcome(0, "", "No resources found in default namespace.\n")));
        Assert.That(await cluster.RefusedAsync(ExitCode.NotFound, "get sts db -o json"), Is.EqualTo("Error: statefulsets.apps \"db\" not found\n"));
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, "get pvc"), Does.Contain("swarmnet volume ls"));
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, "get pods -l 'a in b'"), Does.Contain("not a label requirement"));
        await cluster.OkAsync("stack deploy -d -c - a", Deployment("web"));
        await cluster.OkAsync("stack deploy -d -c - b", Deployment("web"));
        Assert.That(await cluster.RefusedAsync(ExitCode.Conflict, "rollout restart deployment web"), Does.Contain("a_web, b_web"));
    }

    [Test]
    public async Task Undo_restores_the_pods_and_keeps_replicas_and_ports()
    {
        await cluster.ApplyAsync(Deployment("web"));
        await cluster.OkAsync("service scale -d web=3");
        Assert.That(await cluster.RefusedAsync(ExitCode.Failed, "rollout undo deployment web"), Does.Contain("no earlier pod template"));
        await cluster.ApplyAsync(Deployment("web", "registry.test/app:2", "replicas: 4", pod: "initContainers: [{ name: i, image: registry.test/i:1 }]"));
        await cluster.ApplyAsync(ServiceFor("web", "port: 80, nodePort: 30080", "NodePort"));
        Assert.That(await cluster.OkAsync("rollout undo deployment web"), Is.EqualTo("deployment.apps/web rolled back\n"));
        var spec = cluster.Service("web").Spec;
        Assert.That((spec.Template.Container.Image, spec.Template.Pod is null, spec.Mode.Replicas, spec.Endpoint!.Ports.Length), Is.EqualTo(("registry.test/app:1", true, 4UL, 1)));
        Assert.That(await TableAsync("rollout history deploy/web"), Does.StartWith("deployment.apps/web\nREVISION|CHANGE-CAUSE\n1|<none>\n2|Replicated.Replicas: 2 -> 3\n3|"));
        await cluster.OkAsync("rollout undo --to-revision=3 deploy/web");
        Assert.That(cluster.Service("web").Spec.Template.Container.Image, Is.EqualTo("registry.test/app:2"));
        await cluster.RefusedAsync(ExitCode.NotFound, "rollout undo --to-revision 99 deploy/web");
    }

    [Test]
    public async Task Undo_keeps_the_current_version_of_a_secret()
    {
        const string Env = "envFrom: [{ secretRef: { name: db } }]";
        await cluster.ApplyAsync(Secret("db", "a: x") + Deployment("web", container: Env));
        await cluster.ApplyAsync(Deployment("web", "registry.test/app:2", container: Env));
        await cluster.ApplyAsync(Secret("db", "a: y"));
        await cluster.OkAsync("rollout undo deployment web");
        var container = cluster.Service("web").Spec.Template.Container;
        Assert.That((container.Image, container.Secrets.Single().Id), Is.EqualTo(("registry.test/app:1", cluster.State.Secrets.Values.Single(one => !one.IsReplaced).Id)));
    }

    [Test]
    public async Task A_kind_alone_restarts_all_its_workloads()
    {
        await cluster.ApplyAsync(Deployment("b") + Deployment("a") + StatefulSet("db"));
        Assert.That(await cluster.OkAsync("rollout restart deployment"), Is.EqualTo("deployment.apps/a restarted\ndeployment.apps/b restarted\n"));
        await cluster.RefusedAsync(ExitCode.Usage, "rollout undo deployment");
    }

    [TestCase("apply -f -", "db")]
    [TestCase("stack deploy -d -c - shop", "shop_db")]
    public async Task The_pods_of_a_StatefulSet_have_ordinals(string command, string service)
    {
        await cluster.OkAsync(command, StatefulSet("db"));
        await cluster.Host.AddTaskAsync(cluster.Service(service), 1, TaskState.Running, FakeNode.Id.Value);
        var second = await cluster.Host.AddTaskAsync(cluster.Service(service), 2, TaskState.Running, FakeNode.Id.Value);
        foreach (var name in new List<string> { "db-1", $"{service}-1", $"{service}.2" })
        {
            Assert.That(await cluster.OkAsync($"get pod {name} -o name"), Is.EqualTo($"pod/{service}-1\n"));
            Assert.That(TaskTargets.Find(cluster.State, name).Key, Is.EqualTo(second.Key));
        }
    }

    [TestCase("web -n blue -it -- sh -c x", "blue", "--interactive=true --tty=true -- web sh -c x")]
    [TestCase("web ls -t -- -n", null, "-- web ls -t -- -n")]
    public void Flags_of_exec_may_follow_the_pod(string line, string? space, string tokens)
    {
        var normal = new ArgumentNormalizer(ExecCommand.Build(), "exec", stopAtFirstArgument: true) { Globals = new([]) }.Read(line.Split(' '));
        Assert.That((normal.Globals!.Namespace, string.Join(' ', normal.Tokens)), Is.EqualTo((space, tokens)));
    }

    [TestCase("service create -name web registry.test/app:1", "unknown flag: -n")]
    [TestCase("get pods -namespace=blue", "unknown flag: -n")]
    [TestCase("logs web -c a --all-containers", "mutually exclusive")]
    public async Task Mistaken_flags_are_refused(string line, string expected) =>
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, line), Does.Contain(expected));

    [Test]
    public async Task A_restart_survives_the_next_apply()
    {
        await cluster.ApplyAsync(Deployment("web"));
        Assert.That(await cluster.OkAsync("rollout restart deployment/web"), Is.EqualTo("deployment.apps/web restarted\n"));
        Assert.That(cluster.Service("web").TemplateRevision, Is.EqualTo(2));
        Assert.That(await cluster.ApplyAsync(Deployment("web")), Is.EqualTo("deployment.apps/web unchanged\n"));
    }

    [Test]
    public async Task Status_succeeds_only_when_all_pods_run_and_the_update_is_not_paused()
    {
        await cluster.ApplyAsync(Deployment("web"));
        await AddTaskAsync(1, TaskState.Running);
        await cluster.RefusedAsync(ExitCode.NotConverged, "rollout status --timeout 1s deployment web");
        await AddTaskAsync(2, TaskState.Running);
        Assert.That(await cluster.OkAsync("rollout status --timeout=0s deployment web"), Is.EqualTo("deployment \"web\" successfully rolled out\n"));
        await cluster.Host.ApplyAsync(Change.Update(cluster.Service("web") with
        {
            UpdateStatus = new UpdateStatus { State = UpdateState.Paused, StartedAt = DateTimeOffset.UnixEpoch, Message = "a task failed" },
        }));
        Assert.That(await cluster.RefusedAsync(ExitCode.NotConverged, "rollout status deployment web"), Does.Contain("a task failed"));
    }

    [Test]
    public async Task Minus_n_keeps_its_released_meaning_in_service_logs() => Assert.That(
        await cluster.RefusedAsync(ExitCode.Usage, "service logs -n blue web"), Does.Contain("invalid --tail"));

    [TestCase("running", "running", null, "1/1 Running")]
    [TestCase("running", "running", "the readiness probe failed", "0/1 Running")]
    [TestCase("running", "pending", "no suitable node", "0/1 Pending")]
    [TestCase("shutdown", "running", null, "0/1 Terminating")]
    [TestCase("complete", "complete", null, "0/1 Completed")]
    [TestCase("shutdown", "failed", "exit code 1", "0/1 Error")]
    [TestCase("shutdown", "shutdown", null, "")]
    public void A_task_has_the_status_of_a_pod(string desired, string state, string? error, string expected)
    {
        TaskDto task = new() { Id = "t1", Slot = 1, DesiredState = desired, Status = new() { State = state, Err = error } };
        var rows = PodRows.Of(new KubeWorkload(new ServiceDto()), [task], new Dictionary<string, string>());
        Assert.That(string.Join(' ', rows.SelectMany(row => row.Cells.Take(2).Select(cell => cell.Text))), Is.EqualTo(expected));
    }

    [TestCase(-5, "0s")]
    [TestCase(119, "119s")]
    [TestCase(303, "5m3s")]
    [TestCase(10_799, "179m")]
    [TestCase(10_800, "3h")]
    [TestCase(172_799, "47h")]
    [TestCase(190_800, "2d5h")]
    [TestCase(34_560_000, "400d")]
    public void Ages_are_written_as_kubectl_writes_them(int seconds, string expected) =>
        Assert.That(KubeRow.Age(TimeSpan.FromSeconds(seconds)), Is.EqualTo(expected));

    private static string StatefulSet(string name) => Deployment(name).Replace("kind: Deployment", "kind: StatefulSet", StringComparison.Ordinal);

    private Task<ServiceTask> AddTaskAsync(int slot, TaskState state) => cluster.Host.AddTaskAsync(cluster.Service("web"), slot, state, FakeNode.Id.Value);

    /// <summary>With bars between the columns, and without the ages.</summary>
    private async Task<string> TableAsync(string line) =>
        Regex.Replace(Regex.Replace(await cluster.OkAsync(line), "  +", "|"), @"\|(\d+[smhdy])+(?=[|\n])", "|AGE");
}
