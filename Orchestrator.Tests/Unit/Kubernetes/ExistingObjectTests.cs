using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Images;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>Manifests that refer to objects of their namespace which are not in the files.</summary>
public sealed class ExistingObjectTests
{
    private const string Deploy = "stack deploy -d --prune -c - shop";
    private const string Mount = "volumeMounts: [{ name: v, mountPath: /v }]";
    private const string FromSecret = "envFrom: [{ secretRef: { name: db } }]";

    private ManifestCluster cluster = null!;

    private ContainerSpec Container => cluster.Service("shop_web").Spec.Template.Container;

    [SetUp]
    public async Task StartAsync() => cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [TestCase(FromSecret, "", 2, 0)]
    [TestCase("env: [{ name: A, valueFrom: { secretKeyRef: { name: db, key: a, optional: true } } }]", "", 1, 0)]
    [TestCase(Mount, "volumes: [{ name: v, secret: { secretName: db } }]", 2, 0)]
    [TestCase(Mount, "volumes: [{ name: v, projected: { sources: [{ secret: { name: db } }, { configMap: { name: db } }] } }]", 2, 1)]
    public async Task A_stack_uses_applied_objects_and_leaves_them(string container, string pod, int secrets, int configs)
    {
        await cluster.ApplyAsync(Secret("db", "a: x, b_: y") + Object("ConfigMap", "db", "data: { c: z }"));
        var outcome = await cluster.RunAsync(Deploy, Deployment("web", container: container, pod: pod));
        Assert.That(outcome.Error, Does.Not.Contain("not defined"));
        Assert.That((Container.Secrets.Length, Container.Configs.Length), Is.EqualTo((secrets, configs)));
        await cluster.OkAsync(Deploy, Deployment("other"));
        Assert.That(cluster.Secrets(), Has.Length.EqualTo(2));
    }

    [Test]
    public async Task The_Secret_of_another_stack_is_used_unless_it_is_ambiguous()
    {
        var web = Deployment("web", container: FromSecret);
        await cluster.OkAsync("stack deploy -d -c - one", Secret("db", "a: x"));
        Assert.That((await cluster.RunAsync(Deploy, web)).Error, Does.Contain("Secret db of stack one"));
        Assert.That(Container.Secrets.Single().Name, Is.EqualTo("one_db.a"));
        await cluster.ApplyAsync(web);
        await cluster.OkAsync("stack deploy -d -c - two", Secret("db", "a: y"));
        Assert.That(await cluster.RefusedAsync(ExitCode.Usage, Deploy, web), Does.Contain("the stacks one, two"));
        await cluster.OkAsync("secret create db.b -", "z");
        await cluster.OkAsync(Deploy, web);
        Assert.That(Container.Secrets.Single().Name, Is.EqualTo("db.b"));
    }

    [Test]
    public async Task A_stored_copy_of_a_pull_secret_is_ignored_and_dropped_by_the_next_update()
    {
        await LoginAsync("two");
        await cluster.OkAsync(Deploy, Deployment("web", pod: "imagePullSecrets: [{ name: login }]"));
        var copy = new RegistryCredentials { User = "u", Password = "one", IsCopy = true };
        await cluster.Host.ApplyAsync(Change.Update(cluster.Service("shop_web") with { RegistryAuth = copy.ToHeader() }));
        var header = PullCredentials.For(cluster.State, cluster.Service("shop_web"), "registry.test/app:1");
        Assert.That(RegistryCredentials.Read(header)!.Password, Is.EqualTo("two"));
        await cluster.OkAsync("service scale -d shop_web=3");
        Assert.That(cluster.Service("shop_web").RegistryAuth, Is.Empty);

        Task LoginAsync(string password) => cluster.ApplyAsync(
            Secret("login", $$""".dockerconfigjson: '{"auths": {"registry.test": {"username": "u", "password": "{{password}}"} } }'""")
            + "type: kubernetes.io/dockerconfigjson");
    }

    [Test]
    public async Task A_pull_secret_gives_its_current_credentials_to_its_registry_only()
    {
        await ApplyAsync("""{"auths": {"https://registry.test/v2/": {"auth": "dTpvbmU="}}}""");
        await cluster.OkAsync(Deploy, Deployment("web", pod: "imagePullSecrets: [{ name: absent }, { name: login }]"));
        Assert.That((PasswordFor("registry.test/app:1"), PasswordFor("other.test/app:1")), Is.EqualTo(("one", "")));
        await ApplyAsync("""{"auths": {"registry.test": {"username": "u", "password": "two"}}}""");
        Assert.That(PasswordFor("registry.test/app:1"), Is.EqualTo("two"));
        foreach (var invalid in (string[])["{", "[]", """{"a": 1, "a": 2}""", """{"registry.test": {"auth": "?"}}"""])
        {
            await ApplyAsync(invalid);
            Assert.That(PasswordFor("registry.test/app:1"), Is.Empty);
        }

        Task ApplyAsync(string json) => cluster.ApplyAsync(Secret("login", $".dockerconfigjson: '{json}'") + "type: kubernetes.io/dockerconfigjson");

        string PasswordFor(string image) => RegistryCredentials.Read(PullCredentials.For(cluster.State, cluster.Service("shop_web"), image))?.Password ?? "";
    }

    [TestCase("delete -f -")]
    [TestCase("stack rm -d applied")]
    [TestCase("delete secret login", "delete deployment web")]
    public async Task A_pull_secret_is_removed_with_its_workload(params string[] commands)
    {
        var manifests = Secret("login", ".dockerconfigjson: '{}'") + "type: kubernetes.io/dockerconfigjson\n---\n"
            + Deployment("web", pod: "imagePullSecrets: [{ name: login }]");
        await cluster.ApplyAsync(manifests);
        foreach (var command in commands)
            await cluster.OkAsync(command, manifests);
        Assert.That(cluster.State.Secrets, Is.Empty);
    }

    [Test]
    public async Task An_Ingress_uses_an_applied_certificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (new CertificateRequest("CN=shop.test", key, HashAlgorithmName.SHA256), new SubjectAlternativeNameBuilder());
        names.AddDnsName("shop.test");
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(200));
        await cluster.ApplyAsync(Secret(
            "site", $"tls.crt: \"{certificate.ExportCertificatePem()}\", tls.key: \"{key.ExportPkcs8PrivateKeyPem()}\"".ReplaceLineEndings("\\n")));
        await cluster.OkAsync(Deploy, Deployment("web") + ServiceFor("web") + Object(
            "Ingress", "in", "spec: { tls: [{ hosts: [shop.test], secretName: site }], defaultBackend: { service: { name: web, port: { number: 80 } } } }",
            "networking.k8s.io/v1"));
        Assert.That(cluster.Service("shop_web").Spec.Labels["swarmnet.domain.certificate"], Is.EqualTo("site.tls.crt,site.tls.key"));
    }

    [Test]
    public async Task A_stack_mounts_an_applied_claim()
    {
        await cluster.ApplyAsync(Object("PersistentVolumeClaim", "data", "spec: { accessModes: [ReadWriteOnce] }"));
        await cluster.OkAsync(Deploy, Deployment("web", container: Mount, pod: "volumes: [{ name: v, persistentVolumeClaim: { claimName: data } }]"));
        Assert.That(Container.Mounts.Single().Source, Is.EqualTo("data"));
    }

    [Test]
    public async Task Checking_files_without_a_cluster_accepts_a_missing_Secret() => Assert.That(
        await cluster.OkAsync("stack config -c -", Deployment("web", container: FromSecret)), Does.Contain("secretRef"));

    [Test]
    public async Task Replacing_a_chart_password_that_a_volume_may_hold_gets_a_warning()
    {
        await cluster.OkAsync(Deploy, Chart("one"));
        Assert.That((await cluster.RunAsync(Deploy, Chart("one"))).Error, Does.Not.Contain("random"));
        Assert.That((await cluster.RunAsync("stack diff -c - shop", Chart("two"))).Error, Does.Contain("shop_db.password").And.Contain("random"));

        static string Chart(string password) => Secret("db, labels: { app.kubernetes.io/managed-by: Helm }", $"password: {password}")
            + Object("PersistentVolumeClaim", "data", "spec: { accessModes: [ReadWriteOnce] }")
            + Deployment("web", container: $"{Mount}\n          {FromSecret}", pod: "volumes: [{ name: v, persistentVolumeClaim: { claimName: data } }]");
    }
}
