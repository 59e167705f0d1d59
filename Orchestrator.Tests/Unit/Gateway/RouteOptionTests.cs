using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>From flags and Compose files to the rows that nodes receive.</summary>
internal sealed class RouteOptionTests : RouteFixture
{
    private RouteTable _table = null!;

    [SetUp]
    public void ReadRoutes() => _table = RouteTable.Of(Host.State);

    [TestCase("--domain-forward-auth", "http://192.0.2.1/", "not a domain or an address")]
    [TestCase("--domain-forward-auth", "https://sso.example.com/", "not a domain or an address")]
    [TestCase("--domain-forward-auth-header", "Remote-User", "requires --domain-forward-auth")]
    [TestCase("--domain-request-header", "Content-Length: 1", "NAME: VALUE")]
    [TestCase("--domain-error-page", "404=gone", "config gone")]
    [TestCase("--domain-option", "/admin basic-auth=", "the name of a secret")]
    [TestCase("--domain-option", "/admin basic-auth=gone", "secret gone not found")]
    [TestCase("--domain-option", "/admin basicauth=users", "one of the options")]
    [TestCase("--domain-option", "b.test/admin compress", "no domain of the service")]
    public async Task An_option_that_cannot_work_is_refused(string flag, string value, string message)
    {
        var outcome = await RunAsync(Create("web", "--domain a.test"), flag, value);
        Assert.That(outcome.Error, Does.Contain(message));
        Assert.That(Host.State.Services, Is.Empty);
    }

    [TestCase("a.test", "/admin", "its domains require no login, except under /admin")]
    [TestCase("a.test/admin", "/admin", "")]
    [TestCase("a.test", "a.test/", "")]
    public async Task The_warning_about_a_removed_login_excepts_protected_paths(string domain, string kept, string warning)
    {
        await CreateSecretAsync("users", Passwords);
        await RunAsync(Create("web", $"--domain {domain} --domain-basic-auth users"), "--domain-option", $"{kept} basic-auth=users");
        var removal = await SucceedAsync(Update("web", "--label-rm swarmnet.domain.basic-auth"));
        Assert.That(removal.Error, warning.Length > 0 ? Does.Contain(warning) : Does.Not.Contain("no login"));
    }

    [TestCase("shop", 0)]
    [TestCase("blog", 2)]
    public async Task An_authentication_service_in_use_is_removed_only_with_its_users(string stackOfUser, int remaining)
    {
        const string Stack = "--label com.docker.stack.namespace";
        await SucceedAsync(Create("sso", $"{Stack}=shop --domain sso.test"));
        await SucceedAsync(Create("web", $"{Stack}={stackOfUser} --domain a.test --domain-forward-auth http://sso"));
        foreach (var name in new[] { "sso", Host.State.ServiceNamed("sso")!.Key })
            Assert.That((await RunAsync($"service rm {name}")).Error, Does.Contain("authenticates the requests of web"));
        await RunAsync("stack rm -d shop");
        Assert.That(Host.State.Services, Has.Count.EqualTo(remaining));
    }

    [Test]
    public async Task A_LoadBalancer_beside_an_Ingress_avoids_only_the_current_ports_of_the_gateway()
    {
        await SucceedAsync("gateway update --http-port 8080 --https-port 8443");
        var folder = new StackFolder(Address, """
            apiVersion: v1
            kind: Pod
            metadata: { name: web, labels: { app: web } }
            spec: { containers: [{ name: web, image: app }] }
            ---
            apiVersion: v1
            kind: Service
            metadata: { name: web }
            spec: { type: LoadBalancer, selector: { app: web }, ports: [{ name: a, port: 80 }, { name: b, port: 8443 }] }
            ---
            apiVersion: networking.k8s.io/v1
            kind: Ingress
            metadata: { name: web }
            spec:
              rules:
                - host: a.test
                  http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }] }
            """);
        var outcome = await folder.RunAsync("deploy -d -c compose.yaml --resolve-image never shop");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(Host.State.ServiceNamed("shop_web")!.Spec.Endpoint!.Ports.Select(port => port.Published), Is.EquivalentTo([80, 0]));
    }

    [Test]
    public async Task Removing_the_login_of_a_path_warns()
    {
        await CreateSecretAsync("users", Passwords);
        await RunAsync(Create("web", "--domain a.test"), "--domain-option", "/admin basic-auth=users");
        var removal = await RunAsync("service update -d web", "--domain-option-rm", "/admin/ basic-auth");
        Assert.That(removal.Error, Does.Contain("the paths under /admin require no login"));
        Assert.That(LabelOf("web", "domain.option"), Is.Null);
    }

    [Test]
    public async Task Every_node_follows_the_authentication_service_and_its_allow_list()
    {
        await SucceedAsync("network create --driver overlay app");
        await SucceedAsync(Create("web", "--domain a.test --domain-forward-auth http://sso:9091"));
        Assert.That(ServerOf("web"), Is.Null);
        await SucceedAsync(Create("sso", "--network app"));
        Assert.That((ServerOf("web")?.Port, RowOf("sso").IsVisibleTo([])), Is.EqualTo((9091, true)));
        await SucceedAsync(Update("sso", "--label-add swarmnet.allow-from=web:80"));
        Assert.That(ServerOf("web"), Is.Null);
        await SucceedAsync(Update("sso", "--label-add swarmnet.allow-from=web:9091"));
        Assert.That(ServerOf("web"), Is.Not.Null);
        await SucceedAsync(Update("web", "--label-rm swarmnet.domain.forward-auth"));
        Assert.That(RowOf("sso").Service!.Http, Is.Null);
    }

    [Test]
    public async Task A_service_name_maps_the_port()
    {
        await SucceedAsync("network create --driver overlay app");
        await SucceedAsync(Create("sso", "--network app"));
        await SucceedAsync(Create("web", "--domain a.test --domain-forward-auth http://login.default.svc"));
        Assert.That(ServerOf("web"), Is.Null);
        var spec = new ServiceNameSpec
        {
            Name = "s_login", DnsName = "login", Network = Host.State.NetworkNamed("app")!.Id, Services = ["sso"],
            Ports = [new MappedPort { Port = 80, TargetPort = 9091 }],
        };
        await Host.ApplyAsync(Change.Create(new ServiceNameRecord { Id = "login", Spec = spec }));
        Assert.That(ServerOf("web")?.Port, Is.EqualTo(9091));
    }

    [Test]
    public async Task A_server_in_another_namespace_needs_a_shared_network()
    {
        const string Flags = "--namespace blue --domain a.test --domain-forward-auth http://sso.default.swarmnet.internal";
        await SucceedAsync("namespace create blue");
        await SucceedAsync("network create --driver overlay app");
        await SucceedAsync("network share app blue");
        var missing = await RefusalAsync(Create("web", Flags));
        await SucceedAsync(Create("sso", "--domain sso.test"));
        Assert.That(await RefusalAsync(Create("web", Flags)), Is.EqualTo(missing).And.Contain("shared network"));

        await SucceedAsync(Update("sso", "--network-add app"));
        await SucceedAsync(Create("web", $"{Flags} --network app"));
        await SucceedAsync(Create("bare", "--namespace blue --network app --domain b.test --domain-forward-auth http://sso"));
        Assert.That((ServerOf("web")?.Port, ServerOf("bare")), Is.EqualTo((80, (AuthServer?)null)));
        await SucceedAsync(Update("sso", "--network-rm app"));
        Assert.That(ServerOf("web"), Is.Null);
    }

    [Test]
    public async Task A_stack_uses_its_own_objects_and_their_current_versions()
    {
        var folder = new StackFolder(Address, """
            services:
              app:
                image: app
                deploy:
                  labels:
                    swarmnet.domain: a.test
                    swarmnet.domain.forward-auth: http://sso:9091/check
                    swarmnet.domain.option: |
                      /admin basic-auth=users
                      /admin error-page=404=page
              sso: { image: app }
            secrets: { users: { file: users } }
            configs: { page: { file: page } }
            """);
        foreach (var version in (string[])["one", "two"])
        {
            (folder.Files["users"], folder.Files["page"]) = (version + Passwords, version);
            var outcome = await folder.RunAsync("deploy -d --resolve-image never shop");
            Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
            var http = RowOf("shop_app").Service!.Http!;
            Assert.That((http.Scopes[1].Policy.BasicAuth, TextFile.Decode(http.Pages.Single().Html.Span)), Is.EqualTo((version + Passwords, version)));
        }
        Assert.That(ServerOf("shop_app")!.Service, Is.EqualTo(Host.State.ServiceNamed("shop_sso")!.Id));
        Assert.That((await RunAsync("config rm shop_page")).Error, Does.Contain("shop_app"));
        Assert.That((await RunAsync("secret rm shop_users")).Error, Does.Contain("shop_app"));
    }

    private Task<CliOutcome> RunAsync(string line, string flag, string value) =>
        CliRun.RunAsync(["-H", Address, .. line.Split(' ')[..2], flag, value, .. line.Split(' ')[2..]]);

    private AuthServer? ServerOf(string name) => RowOf(name).Service!.Http!.Scopes[0].Policy.ForwardAuth!.Server;

    private ServiceRoutes RowOf(string name)
    {
        _table = _table.After(Host.State);
        return _table.Routes.Services.Values.Single(row => row.Service?.Name == name);
    }
}
