using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>A published port does not bypass the login or allow-list of a domain.</summary>
internal sealed class UnprotectedPortTests : RouteFixture
{
    private const string Login = "--domain a.test --domain-basic-auth users";
    private const string Way = "swarmnet.domain.unprotected-port=80";

    [SetUp]
    public Task CreateSecretAsync() => CreateSecretAsync("users", Passwords);

    [TestCase($"{Login} -p 8080:80")]
    [TestCase($"{Login} -p 80")]
    [TestCase($"{Login} -p published=8080,target=80,mode=host")]
    [TestCase($"{Login} -p published=8080,target=80,mode=host,host_ip=192.0.2.1")]
    [TestCase($"{Login} --domain-port 80 -p 2222:22 -p 8080:80 --domain-unprotected-port 22")]
    [TestCase("--domain a.test --domain-allow-ip 10.0.0.0/8 -p 8080:80")]
    [TestCase("--domain a.test --domain-forward-auth http://sso:80/ -p 8080:80")]
    [TestCase("--domain a.test --domain-option /admin^basic-auth=users -p 8080:80")]
    [TestCase("--domain a.test=80,b.test=80 --domain-option b.test^basic-auth=users -p 8080:80")]
    public async Task A_protected_port_is_not_published(string flags) =>
        Assert.That(await RefusalAsync(Create("web", flags), ExitCode.Conflict), Does.Contain("127.0.0.1").And.Contain("unprotected-port="));

    [TestCase($"{Login} -p published=8080,target=80,mode=host,host_ip=127.0.0.1")]
    [TestCase($"{Login} -p published=8080,target=80,mode=host,host_ip=::1")]
    [TestCase($"{Login} --domain-port 80 -p 2222:22 -p 8080:80/udp")]
    [TestCase($"{Login} -p 8080:80 --domain-unprotected-port 80")]
    [TestCase("--domain a.test=80,b.test=81 --domain-option b.test^basic-auth=users -p 8080:80")]
    [TestCase("--domain a.test=80,a.test/admin=81 --domain-option /admin^basic-auth=users -p 8080:80")]
    [TestCase("--domain a.test -p 8080:80")]
    public async Task Loopback_other_ports_and_stated_exceptions_are_published(string flags)
    {
        await SucceedAsync(Create("web", flags));
        Assert.That(await ProblemsAsync("bypass"), Is.Empty);
    }

    [TestCase(Login, "--publish-add 8080:80")]
    [TestCase("--domain a.test -p 8080:80", "--domain-basic-auth users")]
    [TestCase($"{Login} -p 8080:80 --domain-unprotected-port 80", "--domain-unprotected-port-rm 80")]
    [TestCase($"{Login} --domain-port 81 -p 8080:80", "--domain-port 80")]
    [TestCase(Login, "--dry-run --publish-add 8080:80")]
    public async Task An_update_does_not_open_the_port(string first, string update)
    {
        await SucceedAsync(Create("web", first));
        Assert.That(await RefusalAsync(Update("web", update), ExitCode.Conflict), Does.Contain(Way));
    }

    [Test]
    public async Task Among_several_ports_that_of_the_domain_must_be_stated_or_detected()
    {
        await SucceedAsync(Create("web", "--domain a.test -p 2222:22 -p 9090:9090"));
        var addLogin = Update("web", "--domain-basic-auth users");
        Assert.That(await RefusalAsync(addLogin, ExitCode.Conflict), Does.Contain("may bypass").And.Contain("swarmnet.domain.port"));

        var task = await Host.AddTaskAsync(Host.State.ServiceNamed("web")!, 1, TaskState.Running, FakeNode.Id.Value);
        await Host.ApplyAsync(Change.Update(task with { Status = task.Status with { Detected = new() { Exposed = 80 } } }));
        await SucceedAsync(addLogin);
        await SucceedAsync(Update("web", "--image app:2 --no-resolve-image"));
        Assert.That(await RefusalAsync(Update("web", "--publish-add 8080:80"), ExitCode.Conflict), Does.Contain(Way));
    }

    [Test]
    public async Task A_deployment_is_refused_as_a_whole()
    {
        Assert.That(await DeployFileAsync(Site("8080:80"), ExitCode.Conflict), Does.Contain(Way).And.Contain("nothing was sent"));
        await DeployFileAsync(Site("127.0.0.1:8080:80"));
    }

    [Test]
    public async Task A_NodePort_does_not_bypass_the_rules_of_an_Ingress()
    {
        await using var cluster = await ManifestCluster.StartAsync();
        var manifests = ManifestCluster.Deployment("web") + ManifestCluster.ServiceFor("web", type: "NodePort") + """
            ---
            apiVersion: networking.k8s.io/v1
            kind: Ingress
            metadata: { name: web, annotations: { swarmnet.domain.allow-ip: 10.0.0.0/8 } }
            spec: { defaultBackend: { service: { name: web, port: { number: 80 } } } }
            """;
        Assert.That((await cluster.RunAsync("apply -f -", manifests)).Error, Does.Contain(Way));
        Assert.That(cluster.State.Services.Values, Is.Empty);
    }

    [Test]
    public async Task A_stored_service_stays_updatable_and_has_a_problem()
    {
        await DeployFileAsync(Site("8080:80").Replace(", swarmnet.domain.basic-auth: users", "", StringComparison.Ordinal));
        await StoreLabelsAsync("shop_web", "swarmnet.domain.basic-auth=users");
        await DeployFileAsync(Site("8080:80"));
        await SucceedAsync(Update("shop_web", "--replicas 2 --env-add V=2"));
        await SucceedAsync("service rollback -d shop_web");
        Assert.That(await ProblemsAsync("bypass"), Does.Contain("published port 8080 of service shop_web").And.Contain(Way));
        await RefusalAsync(Update("shop_web", "--publish-add 8081:80"), ExitCode.Conflict);

        await DeployFileAsync(Site("127.0.0.1:8080:80"));
        Assert.That(await ProblemsAsync("bypass"), Is.Empty);
        await SucceedAsync("service rollback -d --to 2 shop_web");
        Assert.That(await ProblemsAsync("bypass"), Is.Not.Empty);
    }

    private static string Site(string port) => $$"""
        services:
          db: { image: app }
          web:
            image: app
            ports: ["{{port}}"]
            deploy: { labels: { swarmnet.domain: a.test, swarmnet.domain.basic-auth: users } }
        """;
}
