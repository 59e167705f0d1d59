using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>What charts expect of Kubernetes, and the warnings where swarmnet differs.</summary>
public sealed class KubernetesBehaviourTests
{
    private const string PodName = "statefulset.kubernetes.io/pod-name";

    private static readonly string Database = Deployment(
            "db", spec: "volumeClaimTemplates: [{ metadata: { name: data }, spec: { accessModes: [ReadWriteOnce] } }]",
            container: "volumeMounts: [{ name: data, mountPath: /data }]", pod: "# volumes")
        .Replace("kind: Deployment", "kind: StatefulSet", StringComparison.Ordinal);

    [TestCase($"app: db, {PodName}: db-1", "app_db.2")]
    [TestCase($"{PodName}: db-10", "app_db.11")]
    [TestCase("apps.kubernetes.io/pod-index: '0'", "app_db.1")]
    [TestCase($"{PodName}: db-1, apps.kubernetes.io/pod-index: '0'", null)]
    [TestCase($"{PodName}: db-01", null)]
    [TestCase($"{PodName}: web-1", null)]
    [TestCase("job-name: work", "app_work")]
    public void A_Service_selects_by_the_labels_that_controllers_add(string selector, string? target)
    {
        var job = Object("Job", "work", "spec: { template: { spec: { restartPolicy: Never, containers: [{ name: a, image: a }] } } }", "batch/v1");
        var result = Translated.Of(Database + Deployment("web") + job + Service("one", selector));
        if (target is null)
            Assert.That(result.Errors, Has.One.Contains("selects no workload"));
        else
            Assert.That(result.Stack.ServiceNames.Single().Spec.Services!.Single(), Is.EqualTo(target));
    }

    [TestCase("NodePort")]
    [TestCase("LoadBalancer")]
    public async Task The_port_of_a_pod_stays_when_another_is_removed(string type)
    {
        await using var cluster = await StartAsync();
        await cluster.ApplyAsync(Database + Service("a", $"{PodName}: db-0", "NodePort") + Service("b", $"{PodName}: db-1", type));
        var ports = cluster.Service("db").IngressPorts;
        Assert.That(ports.Select(port => port.Name), Is.EqualTo((string[])["swarmnet.slot=1", "swarmnet.slot=2"]));
        Assert.That(await cluster.OkAsync("get service b"), Does.Contain($"81:{ports[1].Published}/TCP"));
        await cluster.OkAsync("delete service a");
        Assert.That(cluster.Service("db").IngressPorts.Single(), Is.EqualTo(ports[1]));
    }

    [Test]
    public void An_Ingress_does_not_widen_a_Service_to_all_pods() => Assert.That(
        Translated.Of(Database + Service("one", $"{PodName}: db-0") + Object(
            "Ingress", "in", "spec: { defaultBackend: { service: { name: one, port: { number: 81 } } } }", "networking.k8s.io/v1")).Errors,
        Has.One.Contains("selects a single pod"));

    [TestCase("persistentVolumeClaim: { claimName: data }")]
    [TestCase("secret: { secretName: missing }")]
    public void A_claim_template_replaces_a_volume_of_its_name(string source) => Assert.That(
        Translated.Of(Database.Replace("# volumes", $"volumes: [{{ name: data, {source} }}]", StringComparison.Ordinal)).Requests(),
        Is.EqualTo(Translated.Of(Database).Requests()));

    [TestCase("postgres://u:hidden@db.data.svc.cluster.local:5432", "db.data.svc is in namespace data")]
    [TestCase("db-0.db.data.svc", "db.data.svc is in namespace data")]
    [TestCase("https://kubernetes.default.svc", "Kubernetes API")]
    [TestCase("db.default.svc.cluster.local", null)]
    [TestCase("api.eu.svc.example.com", null)]
    [TestCase("kube-dns.kube-system.svc.cluster.local", null)]
    public void A_name_that_will_not_resolve_gets_a_warning(string value, string? warning)
    {
        var encoded = Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(value));
        foreach (var objects in (string[])[Deployment("web", container: $"args: ['{value}']"), Object("Secret", "s", $"data: {{ k: {encoded} }}")])
            Assert.That(Translated.Of(objects).Warnings, warning is null ? Is.Empty : Has.One.Contains(warning).And.None.Contains("hidden"));
    }

    [Test]
    public void Services_and_pods_in_different_namespaces_get_a_warning() => Assert.That(
        Translated.Of(Deployment("web") + InNamespace("data", Deployment("db") + ServiceFor("db"))).Warnings,
        Has.One.Contains("only from pods of its own namespace"));

    [TestCase("[{ resources: [pods], verbs: [list] }]", 1)]
    [TestCase("[]", 0)]
    public void A_workload_with_permissions_for_the_API_is_named(string rules, int count) => Assert.That(
        Translated.Of(Deployment("web", pod: "serviceAccountName: reader") + Object("Role", "r", $"rules: {rules}")
            + Object("RoleBinding", "b", "roleRef: { kind: Role, name: r }\nsubjects: [{ kind: ServiceAccount, name: reader }]")).Warnings,
        Has.Exactly(count).Contains("probably calls the Kubernetes API"));

    [TestCase("create", 1)]
    [TestCase("'*'", 1)]
    [TestCase("get", 0)]
    public void A_workload_that_would_generate_Secrets_is_named(string verb, int count) => Assert.That(
        Translated.Of(Deployment("web", pod: "serviceAccountName: signer")
            + Object("Role", "r", $"rules: [{{ resources: [secrets], verbs: [{verb}] }}]")
            + Object("RoleBinding", "b", "roleRef: { kind: Role, name: r }\nsubjects: [{ kind: ServiceAccount, name: signer }]")).Warnings,
        Has.Exactly(count).Contains("probably creates Secrets"));

    [Test]
    public void An_image_with_a_variable_is_refused() =>
        Assert.That(Translated.Of(Deployment("web", "busybox:${TAG}")).Errors, Has.One.Contains("envsubst"));

    private static string Service(string name, string selector, string type = "ClusterIP") =>
        Object("Service", name, $"spec: {{ type: {type}, selector: {{ {selector} }}, ports: [{{ port: 81 }}] }}");
}
