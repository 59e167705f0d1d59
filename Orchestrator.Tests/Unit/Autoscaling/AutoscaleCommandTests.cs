using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Kubernetes;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Autoscaling;

/// <summary>Commands, Compose files and manifests, against a real API.</summary>
public sealed class AutoscaleCommandTests
{
    private const string Create = "service create -d --no-resolve-image --name web";
    private const string Update = "service update -d --no-resolve-image";
    private const string Policy = "min=2,max=20,cpu=70%,predict=true";

    private ManifestCluster _cluster = null!;

    [SetUp]
    public async Task StartAsync() => _cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [TestCase("--mode global --autoscale max=3,cpu=1", "only to replicated services")]
    [TestCase("--autoscale max=3,memory=80%", "needs --reserve-memory or --limit-memory")]
    [TestCase("--autoscale max=3,rps=5", "add --domain or --http-port")]
    [TestCase("--autoscale min=0,max=3,cpu=1", "min=0 needs the proxy")]
    [TestCase("--autoscale max=3,query=5", "needs a PromQL query")]
    [TestCase("--autoscale-query up", "has no effect without a target")]
    [TestCase("--autoscale cpu=70%", "expected a maximum")]
    public async Task A_policy_that_cannot_work_is_refused(string flags, string error)
    {
        var outcome = await _cluster.RunAsync($"{Create} {flags} app");
        Assert.That(outcome.Error, Does.Contain(error));
        Assert.That(_cluster.State.Services, Is.Empty);
    }

    [TestCase("--limit-cpu 0.5 --autoscale max=3,cpu=0.5", "never scales up")]
    [TestCase("--autoscale max=3,query=5 --autoscale-query up", "--prometheus-url")]
    [TestCase("--autoscale max=3,cpu=1 --label swarmnet.semantics=swarm --mount source=data,target=/data", "For one volume per replica")]
    public async Task A_doubtful_policy_gets_a_warning(string flags, string warning) =>
        Assert.That((await _cluster.RunAsync($"{Create} {flags} app")).Error, Does.Contain(warning));

    [Test]
    public async Task Updates_and_rollbacks_keep_the_count_until_autoscaling_is_turned_off()
    {
        await _cluster.OkAsync($"{Create} --autoscale {Policy} app");
        await ScaleAsync("web", 5);
        Assert.That(await _cluster.OkAsync("service ls"), Does.Contain("0/5 (auto 2-20)"));
        Assert.That(await _cluster.OkAsync("explain service web"),
            Does.Contain("Autoscaling from 2 to 20 replicas, now 5").And.Contain("scaled from 2 to 5: the forecast needs 5"));
        var now = TimeProvider.System.GetUtcNow().AddMilliseconds(50);
        Assert.That(await _cluster.OkAsync($"events --since 1 --until {now:O} --filter service=web --filter event=scale"), Does.Contain("replicas.new=5"));
        Assert.That((await _cluster.Host.GetAsync("/metrics")).Body, Does.Contain("swarmnet_autoscale_max_replicas{service=\"web\"} 20"));

        Assert.That((await _cluster.RunAsync($"{Update} --image app:2 web")).Error, Does.Not.Contain("autoscaled"));
        await _cluster.OkAsync("service rollback -d web");
        Assert.That(Replicas("web"), Is.EqualTo(5));
        Assert.That(await _cluster.OkAsync("service history web"), Does.Not.Contain("Replicas"));
        foreach (var line in (string[])["service scale -d web=3", $"{Update} --replicas 3 web"])
            Assert.That(await _cluster.RefusedAsync(ExitCode.Failed, line), Does.Contain("is autoscaled"));

        await _cluster.OkAsync($"{Update} --autoscale off web");
        Assert.That((_cluster.Service("web").Spec.Mode.Replicas, _cluster.Service("web").Spec.Labels.Count), Is.EqualTo((5UL, 0)));
    }

    [Test]
    public async Task A_Docker_client_that_read_the_service_before_it_scaled_can_update_it()
    {
        await _cluster.OkAsync($"{Create} --autoscale {Policy} app");
        var read = (await _cluster.Host.GetAsync("/services/web")).Json;
        await ScaleAsync("web", 5);

        var response = await _cluster.Host.PostAsync($"/services/web/update?version={read["Version"]!["Index"]}", read["Spec"]!.ToJsonString());

        Assert.That((response.Status, Replicas("web")), Is.EqualTo((200, 5)), response.Body);
        Assert.That(response.Body, Does.Contain("the requested count of 2 has no effect"));
        Assert.That((int)(await _cluster.Host.GetAsync("/services/web")).Json["Spec"]!["Mode"]!["Replicated"]!["Replicas"]!, Is.EqualTo(5));
    }

    [Test]
    public async Task An_update_that_drops_the_policy_and_changes_the_count_gets_a_warning()
    {
        await _cluster.OkAsync($"{Create} --autoscale {Policy} app");
        var read = (await _cluster.Host.GetAsync("/services/web")).Json;
        await ScaleAsync("web", 5);
        read["Spec"]!["Labels"] = null;

        var response = await _cluster.Host.PostAsync($"/services/web/update?version={read["Version"]!["Index"]}", read["Spec"]!.ToJsonString());

        Assert.That(response.Body, Does.Contain("is no longer autoscaled, and its count changes to 2"));
    }

    [Test]
    public async Task The_quota_counts_the_replicas_in_effect()
    {
        await _cluster.OkAsync($"{Create} --autoscale {Policy} app");
        await ScaleAsync("web", 5);
        await _cluster.Host.ApplyAsync(Change.Create(new ClusterNamespace { Name = "default", Quota = new Quota { Tasks = 5 } }));
        foreach (var line in (string[])[$"{Create}2 app", $"{Update} --autoscale min=6,max=9,cpu=1 web"])
            Assert.That((await _cluster.RunAsync(line)).Error, Does.Contain("5 of 5 tasks in use, 1 more requested"));
    }

    [Test]
    public async Task A_stack_keeps_its_count_and_shows_no_drift()
    {
        const string Deploy = "stack deploy --detach --resolve-image never -c compose.yaml shop";
        _cluster.Files["compose.yaml"] = "services: { web: { image: app, deploy: { replicas: 3 } } }";
        await _cluster.OkAsync(Deploy);
        _cluster.Files["compose.yaml"] = """
            services:
              web:
                image: app
                x-swarmnet-autoscale: { min: 2, max: 20, cpu: 70%, predict: true, up-rate: [4/15s, 50%/1m] }
            """;
        await _cluster.OkAsync(Deploy);
        Assert.That((Replicas("shop_web"), Label("shop_web")), Is.EqualTo((3, $"{Policy},up-rate=4/15s,up-rate=50%/1m")));
        await ScaleAsync("shop_web", 6);

        var index = _cluster.State.Index;
        await _cluster.OkAsync(Deploy);
        await _cluster.OkAsync(Deploy.Replace("--detach", "--dry-run", StringComparison.Ordinal));
        Assert.That((_cluster.State.Index, Replicas("shop_web")), Is.EqualTo((index, 6)));
    }

    [Test]
    public async Task A_stack_with_a_new_network_is_deployed_at_zero_and_stays_there()
    {
        const string Deploy = "stack deploy --detach --resolve-image never -c compose.yaml shop";
        _cluster.Files["compose.yaml"] = """
            services:
              web:
                image: app
                x-swarmnet-autoscale: { min: 0, max: 1, predict: true }
                deploy: { replicas: 0, labels: { swarmnet.http.port: "80", swarmnet.autoscale.idle: 1m } }
            """;
        await _cluster.OkAsync(Deploy);
        Assert.That(await _cluster.OkAsync("explain service shop_web"), Does.Contain("idle: the next request starts a task"));
        Assert.That((await _cluster.Host.GetAsync("/metrics")).Body,
            Does.Contain("swarmnet_autoscale_min_replicas{service=\"shop_web\"} 0").And.Match("swarmnet_service_wanted_tasks{.*shop_web.*} 0"));

        _cluster.Files["compose.yaml"] = _cluster.Files["compose.yaml"].Replace("replicas: 0, ", "", StringComparison.Ordinal);
        await _cluster.OkAsync(Deploy);
        Assert.That((_cluster.Service("shop_web").Revision, Replicas("shop_web")), Is.EqualTo((1, 0)));

        await _cluster.OkAsync($"{Update} --autoscale off --replicas 1 shop_web");
        Assert.That(_cluster.Service("shop_web").Spec.Labels.Keys, Has.None.Contains("autoscale"));
    }

    [TestCase("x-swarmnet-autoscale: { max: 3, cpus: 1 }", "Did you mean")]
    [TestCase("x-swarmnet-autoscale: { max: 3, query: 1 }", "need promql")]
    [TestCase("deploy: { labels: [swarmnet.autoscale=true] }", "KEY=VALUE")]
    [TestCase("x-swarmnet-autoscale: { max: 3, cpu: 1 }, deploy: { labels: { swarmnet.autoscale: x } }", "remove one of the two")]
    public async Task An_invalid_Compose_file_names_its_line(string keys, string error)
    {
        _cluster.Files["compose.yaml"] = $"services:\n  web: {{ image: app, {keys} }}";
        Assert.That((await _cluster.RunAsync("stack deploy --detach -c compose.yaml shop")).Error, Does.Contain(error).And.Contain("compose.yaml:2"));
    }

    [Test]
    public async Task An_autoscaler_is_applied_and_deleted_by_itself()
    {
        var autoscaler = Autoscaler("minReplicas: 4, targetCPUUtilizationPercentage: 60", "v1");
        await _cluster.ApplyAsync(Deployment("web"));
        await _cluster.ApplyAsync(autoscaler);
        Assert.That((Label("web"), Replicas("web")), Is.EqualTo(("min=4,max=9,cpu=60%", 4)));
        Assert.That(await _cluster.ApplyAsync(Deployment("web") + autoscaler), Does.Not.Contain("configured"));
        Assert.That(await _cluster.OkAsync("get hpa"), Does.Match(@"scaler +Deployment/web +cpu: <unknown>/60% +4 +9 +4 "));

        await _cluster.OkAsync($"{Update} --autoscale off web");
        await _cluster.ApplyAsync(autoscaler);
        Assert.That(Label("web"), Is.Not.Null);

        await _cluster.OkAsync("delete hpa scaler");
        Assert.That((Label("web"), Replicas("web")), Is.EqualTo(((string?)null, 4)));
    }

    [TestCase("minReplicas: 2", "min=2,max=9,cpu=80%", "")]
    [TestCase("minReplicas: 0", "min=1,max=9,cpu=80%", "1 is used")]
    [TestCase("metrics: [{ type: Resource, resource: { name: cpu, target: { type: AverageValue, averageValue: 500m } } }, "
        + "{ type: Resource, resource: { name: memory, target: { averageValue: 1Gi } } }]", "min=1,max=9,cpu=0.5,memory=1073741824", "")]
    [TestCase("behavior: { scaleUp: { selectPolicy: Min, tolerance: 0.05, policies: [{ type: Percent, value: 10, periodSeconds: 60 }] }, "
        + "scaleDown: { stabilizationWindowSeconds: 0 } }", "min=1,max=9,cpu=80%,up-rate=10%/60s,up-select=min,up-tolerance=5%,down-window=0s", "")]
    [TestCase("metrics: [{ type: Resource, resource: { name: memory, target: { averageUtilization: 50 } } }]", null, "no usable metric")]
    [TestCase("metrics: [{ type: Pods, pods: { metric: { name: x } } }]", null, "no usable metric")]
    public void An_autoscaler_becomes_a_policy(string spec, string? policy, string warning)
    {
        var result = Translated.Of(Deployment("web") + Autoscaler(spec));
        Assert.That(result.Label("web", AutoscaleOptions.Policy.Label), Is.EqualTo(policy));
        Assert.That(string.Concat(result.Warnings), warning.Length == 0 ? Is.Empty : Does.Contain(warning));
    }

    [Test]
    public void An_external_metric_becomes_a_query()
    {
        var result = Translated.Of(Deployment("web") + Autoscaler(
            "metrics: [{ type: External, external: { target: { averageValue: 30 }, metric: { name: jobs_ready, selector: "
            + "{ matchLabels: { queue: mail }, matchExpressions: [{ key: zone, operator: NotIn, values: [a.1, b] }] } } } }]"));
        Assert.That(result.Label("web", AutoscaleOptions.Policy.Label), Is.EqualTo("min=1,max=9,query=30"));
        Assert.That(result.Label("web", AutoscaleOptions.Query.Label), Is.EqualTo("""sum(jobs_ready{queue="mail",zone!~"\\Qa.1\\E|\\Qb\\E"})"""));
    }

    [Test]
    public async Task The_credentials_of_Prometheus_are_never_shown_and_stay_with_their_server()
    {
        await _cluster.OkAsync("update --prometheus-url http://one.test:9090 --prometheus-credentials -", "user:hidden\r\n");
        await _cluster.OkAsync("update --task-history-limit 3");
        Assert.That(_cluster.State.Cluster!.Spec.PrometheusCredentials, Is.EqualTo("user:hidden"));
        Assert.That((await _cluster.Host.GetAsync("/swarm")).Body, Does.Contain("one.test").And.Not.Contain("hidden"));
        Assert.That((await _cluster.RunAsync("update --prometheus-url http://user:hidden@two.test")).Error,
            Does.Contain("without credentials").And.Not.Contain("hidden"));

        await _cluster.OkAsync("update --prometheus-url http://two.test");
        Assert.That(_cluster.State.Cluster!.Spec.PrometheusCredentials, Is.Empty);
    }

    private static string Autoscaler(string spec, string version = "v2") => Object(
        "HorizontalPodAutoscaler", "scaler", $"spec: {{ scaleTargetRef: {{ kind: Deployment, name: web }}, maxReplicas: 9, {spec} }}",
        $"autoscaling/{version}");

    private int Replicas(string name) => (int)_cluster.State.ReplicasOf(_cluster.Service(name));

    private string? Label(string name) => AutoscaleOptions.Policy.TextIn(_cluster.Service(name).Spec);

    private Task ScaleAsync(string name, int replicas) => _cluster.Host.ApplyAsync(
    [
        .. new AutoscaleController { ForecastMinimum = (_, _) => replicas }
            .Decide(new(_cluster.State, TimeProvider.System.GetUtcNow(), new IdSource(_ => { })), _cluster.Service(name).Key).Parts.Single().Changes,
    ]);
}
