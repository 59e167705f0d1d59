using System.Text;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Kubernetes.Translation;

namespace Orchestrator.Tests.Unit.Kubernetes;

public sealed class ManifestTranslationTests
{
    private const string Login = "---\n{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: hunter2}}\n";
    private const string Claim = "---\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {}}\n";

    private static readonly Translated Sample = Translated.Of([Translated.FileOf("app.yaml", ManifestSchemaTests.Sample)]);

    [Test]
    public void A_Deployment_gets_the_defaults_of_Kubernetes()
    {
        var result = Translated.Of(Deployment(spec: "replicas: 5", container: "readinessProbe: {httpGet: {port: 80}}"));
        var service = result.Service("web");

        Assert.That(result.Problems, Is.Empty);
        Assert.That((service.Name, service.Mode!.Replicated!.Replicas), Is.EqualTo(("app_web", 5)));
        Assert.That((service.UpdateConfig!.Order, service.UpdateConfig.Parallelism), Is.EqualTo(("start-first", 2)));
        Assert.That(result.Container("web").StopGracePeriod, Is.EqualTo(30_000_000_000));
        Assert.That(result.Container("web").Healthcheck!.Test, Is.EqualTo(["NONE"]));
        Assert.That(result.Label("web", "swarmnet.ready.http"), Is.EqualTo("http://localhost:80/"));
        Assert.That(result.Label("web", "swarmnet.ready.timeout"), Is.EqualTo("1s"));
        Assert.That(result.Label("web", "swarmnet.pull"), Is.EqualTo("missing"));
    }

    [Test]
    public void Replicas_that_share_a_claim_stay_on_one_node_and_never_surge()
    {
        var result = Translated.Of(Claim + Deployment(spec: "replicas: 2",
            pod: "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]",
            container: "volumeMounts: [{name: v, mountPath: /data}]"));

        Assert.That(result.Service("web").UpdateConfig!.Order, Is.EqualTo("stop-first"));
        Assert.That(result.Label("web", "swarmnet.affinities"), Is.EqualTo("[\"service==self\"]"));
        Assert.That(result.Container("web").Mounts!.Single().Source, Is.EqualTo("app_data"));
    }

    [Test]
    public void A_StatefulSet_has_ordinal_names_and_volumes()
    {
        Assert.That(Sample.Container("db").Hostname, Is.EqualTo("db-{{.Task.Ordinal}}"));
        Assert.That(Sample.Container("db").Mounts!.Single().Source, Is.EqualTo("app_data-db-{{.Task.Ordinal}}"));
        Assert.That(Sample.Label("db", "swarmnet.ordered"), Is.EqualTo("true"));
        Assert.That(Sample.Label("db", "swarmnet.max-unavailable"), Is.EqualTo("1"));
        Assert.That(Sample.Label("db", "swarmnet.allow-from"), Is.EqualTo("*:9187,app_web:5432,app_web:5433"));
    }

    [Test]
    public void Further_containers_become_sidecars_that_do_not_delay_the_main_one()
    {
        var containers = Sample.Service("web").TaskTemplate!.Pod!.Containers!;

        Assert.That(containers.Select(one => $"{one.Kind} {one.Name}"),
            Is.EqualTo(["init prepare", "sidecar proxy", "sidecar exporter"]));
        Assert.That(containers[1].Options, Does.ContainKey("swarmnet.startup.tcp"));
        Assert.That(containers[2].Options!.Keys, Has.None.StartsWith("swarmnet.startup."));
        Assert.That(containers[2].Options!["swarmnet.live.start-period"], Is.EqualTo("30s"));
        Assert.That(containers[0].ContainerSpec!.User, Is.EqualTo("1000:1000"));
        Assert.That(Sample.Container("web").User, Is.EqualTo("101:101"));
    }

    [Test]
    public void Placement_becomes_constraints_and_affinities()
    {
        Assert.That(Sample.Service("web").TaskTemplate!.Placement!.Constraints, Is.EqualTo(
        [
            "node.hostname==host1", "node.platform.arch==x86_64", "node.hostname!=/^(a[.]b|c)$/", "node.labels.disk==~*",
        ]));
        Assert.That(Sample.Label("web", "swarmnet.affinities"),
            Is.EqualTo("[\"service==app_db @ node.labels.zone\",\"service!=~self\"]"));
    }

    [Test]
    public void Volumes_of_keys_become_files_over_an_empty_directory()
    {
        var web = Sample.Container("web");

        Assert.That(web.Configs!.Select(one => $"{one.File!.Name} {Convert.ToString(one.File.Mode, 8)}"),
            Is.SupersetOf(["/etc/site/a/site.conf 400", "/all/mode 440", "/facts/name 600"]));
        Assert.That(web.Mounts!.Where(one => one.Type == "tmpfs").Select(one => one.Target),
            Is.EquivalentTo(["/etc/site", "/facts", "/all"]));
        Assert.That(web.Secrets!.Select(one => one.File!.Name), Does.Contain("/etc/user"));
    }

    [Test]
    public void A_secret_value_reaches_only_its_secret()
    {
        var yaml = Login + Deployment(container: "env: [{name: PW, valueFrom: {secretKeyRef: {name: login, key: password}}}]");
        var result = Translated.Of(yaml);
        var stored = ManifestReader.Read([Translated.FileOf("a", Encoding.UTF8.GetBytes(yaml))])[0].ToStoredText();

        Assert.That(result.Requests(), Has.None.Contains("hunter2"));
        Assert.That(stored, Does.Contain("password").And.Not.Contain("hunter2"));
        Assert.That(result.Container("web").Secrets!.Single().File!.Name, Is.EqualTo("swarmnet.env:PW"));
        Assert.That(result.Stack.Secrets.Single().Request!.Data!.Value.ToArray(), Is.EqualTo("hunter2"u8.ToArray()));
    }

    [TestCase("data: {password: 'hunter2!'}")]
    [TestCase("data: hunter2")]
    [TestCase("stringData: {password: [hunter2]}")]
    public void An_error_never_shows_a_secret_value(string data) => Assert.That(
        Translated.Of($"{{apiVersion: v1, kind: Secret, metadata: {{name: login}}, {data}}}").Errors,
        Is.Not.Empty.And.None.Contains("hunter2"));

    [Test]
    public void Text_is_neither_interpolated_nor_taken_for_a_template()
    {
        var result = Translated.Of(Deployment(container: "env: [{name: A, value: '${B} {{x}}'}, {name: A, value: '$(A)!'}]"));

        Assert.That(result.Container("web").Env, Is.EqualTo(["A=${B} {{\"{{\"}}x}}!"]));
    }

    [TestCase("$$(A)", "A=$$(A)")]
    [TestCase("$$$(A) $$(A) $(A)", "A=$$x $$(A) x")]
    public void An_escaped_reference_to_an_earlier_value_is_kept(string value, string expected)
    {
        var result = Translated.Of(
            Deployment(container: $"env: [{{name: A, value: x}}, {{name: A, value: '{value}'}}]"));

        Assert.That(result.Container("web").Env, Is.EqualTo([expected]));
    }

    [Test]
    public void A_Service_maps_its_ports_to_every_selected_workload()
    {
        var result = Translated.Of(Deployment(container: "ports: [{name: http, containerPort: 8080}]")
            + Deployment("canary", container: "ports: [{name: http, containerPort: 8080}]", label: "web")
            + Service("ports: [{port: 80, targetPort: http}]"));
        var name = result.Stack.ServiceNames.Single().Spec;

        Assert.That((name.Name, name.DnsName), Is.EqualTo(("app_web", "web")));
        Assert.That(name.Services, Is.EqualTo(["app_canary", "app_web"]));
        Assert.That(name.Ports!.Select(port => (port.Port, port.TargetPort)), Is.EqualTo([(80u, 8080u)]));
    }

    [Test]
    public void A_load_balancer_yields_a_port_that_is_taken()
    {
        var result = Translated.Of(Deployment() + Deployment("shop") + Service("type: LoadBalancer, ports: [{port: 80}]")
            + Service("type: LoadBalancer, ports: [{port: 80}]", "shop"));

        Assert.That(result.Service("shop").EndpointSpec!.Ports!.Single().PublishedPort, Is.EqualTo(80));
        Assert.That(result.Service("web").EndpointSpec!.Ports!.Single().PublishedPort, Is.Zero);
        Assert.That(result.Warnings.Single(), Does.Contain("Service shop has port 80"));
    }

    [Test]
    public void An_Ingress_gives_its_backend_domains()
    {
        var plain = Translated.Of(Ingress("nginx.ingress.kubernetes.io/rewrite-target: /$2", "'/api(/|$)(.*)'"));

        Assert.That(Sample.Label("web", "swarmnet.domain"), Is.EqualTo("shop.test/api=80,shop.test=80,*=80"));
        Assert.That(Sample.Label("web", "swarmnet.domain.certificate"), Is.EqualTo("app_site-tls.tls.crt,app_site-tls.tls.key"));
        Assert.That(plain.Label("web", "swarmnet.domain"), Is.EqualTo("a.test/api=80"));
        Assert.That(plain.Label("web", "swarmnet.domain.tls"), Is.EqualTo("off"));
        Assert.That(plain.Label("web", "swarmnet.domain.strip-prefix"), Is.EqualTo("true"));
    }

    private static IEnumerable<TestCaseData> Refusals() =>
    [
        Refusal(Deployment(container: "imagePulPolicy: Always"), "app.yaml:13: Deployment web: spec.template.spec.containers[0].imagePulPolicy: unknown field. Did you mean imagePullPolicy?"),
        Refusal(Deployment(spec: "replicas: three"), "app.yaml:4: Deployment web: spec.replicas: expected an integer"),
        Refusal(Deployment(pod: "hostUsers: false"), "hostUsers: is not supported"),
        Refusal(Deployment(pod: "securityContext: {seccompProfile: {type: Localhost, localhostProfile: a}}"), "Localhost is not supported"),
        Refusal(Deployment(container: "resources: {limits: {memory: 512m}}"), "write 512Mi"),
        Refusal(Deployment(container: "volumeMounts: [{name: v, mountPath: /v}]"), "the pod has no volume v"),
        Refusal(Deployment(container: "envFrom: [{secretRef: {name: login}}]"), "Secret login is not defined"),
        Refusal(Deployment() + Deployment(), "is already defined at app.yaml:2"),
        Refusal(Deployment().Replace("apps/v1", "extensions/v1beta1"), "use apps/v1"),
        Refusal(Service("ports: [{port: 80}]"), "selects no workload in these files"),
        Refusal(Deployment() + Service("type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8], ports: [{port: 80}]"), "accepts every client"),
        Refusal(Ingress("nginx.ingress.kubernetes.io/auth-url: x", "/"), "the site would be open"),
        Refusal(Ingress("", "'/a.*'"), "regular expressions are not supported"),
        Refusal(Deployment() + Policy("policyTypes: [Egress]"), "outbound connections cannot be restricted"),
        Refusal(Deployment() + Service("type: NodePort, ports: [{port: 80}]") + Policy(""), "a published port accepts every client"),
        Refusal(Claim + Volume("a") + Volume("b"), "is one of several that match"),
        Refusal(Claim + Claim.Replace("name: data", "name: cache") + Volume("a"), "or matches several claims"),
        Refusal(Ingress("kubernetes.io/ingress.class: gce-internal", "/"), "list the allowed ones"),
        Refusal("{apiVersion: a.example/v1, kind: Widget, metadata: {name: w}}", "Widget w: the kind is not supported"),
    ];

    [TestCaseSource(nameof(Refusals))]
    public void What_cannot_be_done_is_refused(string yaml, string reason) =>
        Assert.That(Translated.Of(yaml).Errors, Has.Some.Contains(reason));

    [Test]
    public void A_policy_without_rules_allows_nobody() =>
        Assert.That(Translated.Of(Deployment() + Policy("")).Label("web", "swarmnet.allow-from"), Is.EqualTo("none"));

    [Test]
    public void Applied_objects_may_precede_their_workload_and_keep_their_names()
    {
        var result = Translated.Of(Service("ports: [{port: 80}]") + Deployment("db"), isIncremental: true);

        Assert.That(result.Warnings.Single(), Does.EndWith("selects no workload yet"));
        Assert.That(result.Service("db").Name, Is.EqualTo("db"));
    }

    [Test]
    public void Hooks_for_tests_and_removal_are_not_deployed()
    {
        var result = Translated.Of(Deployment() + "---\n{apiVersion: v1, kind: Pod, metadata: {name: wipe, annotations: "
            + "{helm.sh/hook: pre-delete}}, spec: {containers: [{name: a, image: a}]}}");

        Assert.That(result.Stack.Services.Select(service => service.Key), Is.EqualTo(["web"]));
        Assert.That(result.Warnings.Single(), Does.Contain("is not deployed"));
    }

    [Test]
    public void Pods_that_a_workload_owns_are_not_deployed() => Assert.That(
        Translated.Of(Deployment() + "---\n{apiVersion: v1, kind: Pod, metadata: {name: web-1, ownerReferences: "
            + "[{kind: ReplicaSet, name: web}]}, spec: {containers: [{name: a, image: a}]}}").Stack.Services.Select(one => one.Key),
        Is.EqualTo(["web"]));

    [Test]
    public void A_suspended_CronJob_keeps_its_service()
    {
        var result = Translated.Of(Encoding.UTF8.GetString(ManifestSchemaTests.Sample)
            .Replace("suspend: false\n  jobTemplate", "suspend: true\n  jobTemplate"));

        Assert.That(result.Label("report", "swarmnet.schedule.suspended"), Is.EqualTo("true"));
        Assert.That(result.CheckWithApi, Throws.Nothing);
    }

    [Test]
    public void A_host_with_TLS_has_it_for_all_its_backends()
    {
        var second = Ingress("", "/api").Replace("name: web", "name: api").Replace("app: web", "app: api")
            .Replace("  rules:", "  tls: [{hosts: [a.test]}]\n  rules:");
        var result = Translated.Of(Ingress("", "/") + "\n" + second);

        Assert.That((result.Label("web", "swarmnet.domain.tls"), result.Label("api", "swarmnet.domain.tls")),
            Is.EqualTo(((string?)null, (string?)null)));
    }

    [Test]
    public void A_field_that_does_not_apply_is_reported() => Assert.That(
        Translated.Of(Deployment(pod: "initContainers: [{name: a, image: a, livenessProbe: {tcpSocket: {port: 1}}}]")).Warnings,
        Is.EqualTo(["Deployment web: spec.template.spec.initContainers[0].livenessProbe: has no effect here"]));

    [Test]
    public void A_block_of_text_may_start_with_a_line_of_spaces()
    {
        var result = Translated.Of("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  k: |\n    \n    text\n");

        Assert.That(result.Stack.Configs.Single().Request!.Data!.Value.ToArray(), Is.EqualTo("\ntext\n"u8.ToArray()));
    }

    [Test]
    public void Json_lists_are_read()
    {
        var json = "{\n\t\"apiVersion\": \"v1\",\n\t\"kind\": \"List\",\n\t\"items\": [{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\","
            + "\"metadata\":{\"name\":\"a\"},\"data\":{\"k\":\"\\/\\ud83d\\ude00\"}}]\n}";

        Assert.That(ManifestReader.IsManifest(Encoding.UTF8.GetBytes(json)), Is.True);
        Assert.That(ManifestReader.IsManifest("services: {a: {image: a}}"u8.ToArray()), Is.False);
        Assert.That(Translated.Of(json).Stack.Configs.Single().Request!.Data!.Value.ToArray(), Is.EqualTo("/😀"u8.ToArray()));
    }

    [TestCase("100m", 1000, 100)]
    [TestCase("128M", 1, 128_000_000)]
    [TestCase("1.5Gi", 1, 1_610_612_736)]
    [TestCase("129e6", 1, 129_000_000)]
    [TestCase("1m", 1, 1)]
    [TestCase("128MB", 1, null)]
    [TestCase("99Ei", 1, null)]
    [TestCase("-1", 1, null)]
    public void Quantities_have_the_units_of_Kubernetes(string text, long scale, long? expected) =>
        Assert.That(Quantity.Parse(text, scale), Is.EqualTo(expected));

    private static TestCaseData Refusal(string yaml, string reason) => new TestCaseData(yaml, reason).SetArgDisplayNames(reason.Split(": ")[^1]);

    private static string Deployment(string name = "web", string spec = "", string pod = "", string container = "", string? label = null) => $$"""
        ---
        { apiVersion: apps/v1, kind: Deployment, metadata: {name: {{name}} },
          spec: {
            {{spec}}{{(spec.Length > 0 ? "," : "")}}
            selector: {matchLabels: {app: {{label ?? name}} } },
            template: {
              metadata: {labels: {app: {{label ?? name}} } },
              spec: {
                {{pod}}{{(pod.Length > 0 ? "," : "")}}
                containers: [{
                  name: main,
                  image: "nginx:1",
                  {{container}}
          }] } } } }

        """;

    private static string Service(string spec, string name = "web") =>
        $"---\n{{apiVersion: v1, kind: Service, metadata: {{name: {name}}}, spec: {{selector: {{app: {name}}}, {spec}}}}}\n";

    private static string Volume(string name) =>
        $"---\n{{apiVersion: v1, kind: PersistentVolume, metadata: {{name: {name}}}, spec: {{hostPath: {{path: /{name}}}}}}}\n";

    private static string Policy(string spec) =>
        $"---\n{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{name: p}}, spec: {{podSelector: {{}}, {spec}}}}}\n";

    private static string Ingress(string annotation, string path) => Deployment() + Service("ports: [{port: 80}]") + $$"""
        ---
        apiVersion: networking.k8s.io/v1
        kind: Ingress
        metadata: {name: web, annotations: { {{annotation}} } }
        spec:
          rules:
          - host: a.test
            http:
              paths: [{path: {{path}}, backend: {service: {name: web, port: {number: 80} } } }]
        """;
}
