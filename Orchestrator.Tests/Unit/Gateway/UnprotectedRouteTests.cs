using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Core.StoredData;
using Orchestrator.Tests.Unit.Kubernetes;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>A route below another service's protected path states whether it has that protection.</summary>
internal sealed class UnprotectedRouteTests : RouteFixture
{
    private const string Login = "--domain a.test --domain-basic-auth users";
    private const string Office = "--domain-allow-ip 10.0.0.0/8";
    private const string Sso = "--domain-forward-auth";
    private const string Api = "--domain a.test/api";
    private const string Users = ", swarmnet.domain.basic-auth: users";

    [SetUp]
    public async Task PrepareAsync()
    {
        await Host.Proposer.ProposeAsync(new Transaction { Format = Formats.Current }, CancellationToken.None);
        await CreateSecretAsync("users", Passwords);
    }

    [TestCase(Login, Api, "a.test/api no-basic-auth")]
    [TestCase($"--domain a.test {Office}", Api, "a.test/api no-allow-ip")]
    [TestCase($"--domain a.test {Sso} http://sso:80/", Api, "a.test/api no-forward-auth")]
    [TestCase($"{Login} {Office}", $"{Api} --domain-basic-auth users", "a.test/api no-allow-ip")]
    [TestCase(Login, $"{Api} {Office}", "a.test/api no-basic-auth")]
    [TestCase(Login, $"{Api} --domain-option /api^no-allow-ip", "a.test/api no-basic-auth")]
    [TestCase(Login, $"{Api} --domain-option /api/hook^no-basic-auth", "a.test/api no-basic-auth")]
    [TestCase(Login, $"{Api},a.test/hook --domain-option /hook^no-basic-auth", "a.test/api no-basic-auth")]
    [TestCase("--domain a.test --domain-option /api/admin^basic-auth=users", Api, "a.test/api/admin no-basic-auth")]
    [TestCase("--domain *.a.test --domain-basic-auth users", "--domain www.a.test", "www.a.test no-basic-auth")]
    public async Task It_is_refused_in_either_order(string site, string api, string statement)
    {
        await SucceedAsync(Create("web", site));
        Assert.That(await RefusalAsync(Create("api", api), ExitCode.Conflict), Does.Contain($"'{statement}'"));
        await SucceedAsync("service rm web");
        await SucceedAsync(Create("api", api));
        Assert.That(await RefusalAsync(Create("web", site), ExitCode.Conflict), Does.Contain($"'{statement}'"));
        await SucceedAsync(Update("api", $"--domain-option-add {statement.Replace(' ', '^')}"));
        await SucceedAsync(Create("web", site));
    }

    [TestCase(Login, $"{Api} --domain-basic-auth users")]
    [TestCase(Login, $"{Api} {Sso} http://sso:80/")]
    [TestCase(Login, $"{Api} --domain-option /^no-basic-auth")]
    [TestCase(Login, $"{Api} --domain-basic-auth users --domain-option /api/hook^no-basic-auth")]
    [TestCase($"{Login} --domain-option /api^no-basic-auth", Api)]
    [TestCase($"--domain a.test {Office} {Sso} http://api:80/auth", Api)]
    [TestCase("--domain a.test --domain-option /admin^basic-auth=users", Api)]
    [TestCase("--domain a.test,a.test/api/admin --domain-option /api/admin^basic-auth=users", Api)]
    [TestCase("--domain a.test/ap --domain-basic-auth users", Api)]
    [TestCase("--domain a.test/api/admin --domain-basic-auth users", Api)]
    [TestCase($"--domain * {Office}", Api)]
    [TestCase(Login, "--domain www.a.test")]
    public async Task Stated_and_unaffected_routes_and_the_authentication_server_are_accepted(string site, string api)
    {
        await SucceedAsync(Create("web", site));
        Assert.That((await SucceedAsync(Create("api", api))).Error, Does.Not.Contain("Warning"));
        await SucceedAsync("service rm web");
        await SucceedAsync(Create("web", site));
        Assert.That(await ProblemsAsync("bypass"), Is.Empty);
    }

    [Test]
    public async Task An_update_of_either_service_does_not_open_the_route()
    {
        await SucceedAsync(Create("web", Login));
        await SucceedAsync(Create("api", "--domain b.test"));
        await SucceedAsync(Update("api", "--domain-add a.test/api --domain-basic-auth users"));
        await RefusalAsync(Update("api", "--label-rm swarmnet.domain.basic-auth"), ExitCode.Conflict);
        await RefusalAsync(Update("web", "--domain-allow-ip-add 10.0.0.0/8"), ExitCode.Conflict);
    }

    [Test]
    public async Task A_deployment_is_refused_as_a_whole_also_for_the_route_of_another_stack()
    {
        Assert.That(await DeployFileAsync(Stack($"a.test{Users}", "a.test/api"), ExitCode.Conflict),
            Does.Contain("1 error").And.Contain("'a.test/api no-basic-auth'"));
        await DeployFileAsync(Stack("a.test/api"), stack: "other");
        Assert.That(await DeployFileAsync(Stack("b.test", $"a.test{Users}"), ExitCode.Conflict), Does.Contain("other_s0"));
    }

    [Test]
    public async Task Of_two_concurrent_writes_only_the_first_succeeds(
        [Values] bool protectsLast, [Values("create", "update", "deploy")] string lastWrite,
        [Values("www.a.test", "*.a.test")] string site)
    {
        var (login, api) = ($"--domain {site} --domain-basic-auth users", "--domain www.a.test/api");
        var (first, last) = protectsLast ? (api, login) : (login, api);
        if (lastWrite == "update")
            await SucceedAsync(Create("last", "--domain b.test"));
        var manager = Host.Context.Manager!;
        Host.Context.Manager = manager with
        {
            Proposer = new Overtaken(manager.Proposer, () =>
            {
                Host.Context.Manager = manager;
                return SucceedAsync(Create("first", first));
            }),
        };

        var outcome = await (lastWrite switch
        {
            "create" => RunAsync(Create("last", last)),
            "update" => RunAsync(Update("last", last.Replace("--domain ", "--domain-add ", StringComparison.Ordinal))),
            _ => new StackFolder(Address, Stack(protectsLast ? $"'{site}'{Users}" : "www.a.test/api"))
                .RunAsync("deploy -d --resolve-image never shop"),
        });

        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Conflict), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("'www.a.test/api no-basic-auth'"));
        Assert.That(await ProblemsAsync("bypass"), Is.Empty);
    }

    [Test]
    public async Task Concurrent_writes_of_harmless_routes_all_succeed()
    {
        await Task.WhenAll(Enumerable.Range(0, 30).Select(n => SucceedAsync(Create($"s{n}", $"--domain a.test/{n}"))));
        Assert.That(Host.State.Services, Has.Count.EqualTo(30));
    }

    [Test]
    public async Task Only_the_result_of_a_deployment_counts()
    {
        var (open, closed) = (
            Stack("'a.test,b.test/x'", "'b.test,a.test/x'"), Stack($"'a.test,b.test/x'{Users}", $"'b.test,a.test/x'{Users}"));
        await DeployFileAsync(open);
        await DeployFileAsync(closed);
        await SucceedAsync("stack rollback -d shop");
        await DeployFileAsync(closed);
        await DeployFileAsync(Stack($"a.test{Users}"));
        await DeployFileAsync(Stack("a.test", "a.test/api"));
        await DeployFileAsync(Stack($"a.test{Users}"));
        Assert.That(LabelOf("shop_s0", "domain.basic-auth"), Is.EqualTo("users"));
    }

    [Test]
    public async Task An_Ingress_states_it_in_an_annotation()
    {
        await using var cluster = await ManifestCluster.StartAsync();
        var site = Ingress("web", "/", "nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8");
        Assert.That((await cluster.RunAsync("apply -f -", site + Ingress("api", "/api", ""))).Error, Does.Contain("no-allow-ip"));
        var stated = await cluster.RunAsync("apply -f -", site + Ingress("api", "/api", "swarmnet.domain.option: /api no-allow-ip"));
        Assert.That(stated.ExitCode, Is.Zero, stated.Error);

        static string Ingress(string name, string path, string annotations) =>
            ManifestCluster.Deployment(name) + ManifestCluster.ServiceFor(name) + $$"""
                ---
                apiVersion: networking.k8s.io/v1
                kind: Ingress
                metadata: { name: {{name}}, annotations: { {{annotations}} } }
                spec:
                  rules:
                  - host: a.test
                    http: { paths: [{ path: {{path}}, pathType: Prefix, backend: { service: { name: {{name}}, port: { number: 80 } } } }] }

                """;
    }

    [Test]
    public async Task Another_namespace_learns_nothing_about_the_site()
    {
        await SucceedAsync(Create("secretive", Login));
        await SucceedAsync("namespace create blue");
        await SucceedAsync("--namespace blue network create net");
        Assert.That(await RefusalAsync($"--namespace blue {Create("api", $"{Api} --network net")}", ExitCode.Conflict),
            Does.Contain("a domain of another namespace").And.Not.Contain("secretive").And.Not.Contain("auth"));
    }

    [Test]
    public async Task Stored_services_stay_updatable_and_have_a_problem()
    {
        await DeployFileAsync(Stack("a.test", "a.test/api"));
        await StoreLabelsAsync("shop_s0", "swarmnet.domain.basic-auth=users");
        await StoreLabelsAsync("shop_s1");
        await DeployFileAsync(Stack($"a.test{Users}", "a.test/api").Replace("image: app", "image: app:2", StringComparison.Ordinal));
        await SucceedAsync(Update("shop_s0", "--replicas 2 --domain-add b.test"));
        await SucceedAsync(Update("shop_s1", "--domain-add c.test"));
        Assert.That(await ProblemsAsync("bypass"), Does.Contain("a.test/api of service shop_s1").And.Contain("no-basic-auth"));
        await RefusalAsync(Update("shop_s1", "--domain-add a.test/v2"), ExitCode.Conflict);

        await SucceedAsync(Update("shop_s1", "--domain-option-add /api^no-basic-auth"));
        Assert.That(await ProblemsAsync("bypass"), Is.Empty);
        await SucceedAsync("stack rollback -d --to 3 shop");
        Assert.That(await ProblemsAsync("bypass"), Is.Not.Empty);
    }

    [Test]
    public async Task A_rollback_does_not_open_a_route_below_a_later_login()
    {
        await SucceedAsync(Create("api", Api));
        await SucceedAsync(Update("api", "--domain-basic-auth users"));
        await SucceedAsync(Create("web", Login));
        await RefusalAsync("service rollback -d --to 1 api", ExitCode.Conflict);
    }

    [Test]
    public async Task A_rollback_that_restores_a_rule_keeps_the_statement()
    {
        await SucceedAsync(Create("web", Login));
        await SucceedAsync(Create("api", $"{Api} --domain-option /api^no-basic-auth --domain-option /api/admin^basic-auth=users"));
        await SucceedAsync(Update("api", "--env-add V=2 --domain-option-rm /api/admin^basic-auth"));
        await SucceedAsync("service rollback -d api");
        Assert.That(LabelOf("api", "domain.option"), Is.EqualTo("/api no-basic-auth\n/api/admin basic-auth=users"));
    }

    private static string Stack(params string[] domains) => "services:\n" + string.Concat(domains.Select(
        (labels, at) => $"  s{at}: {{ image: app, deploy: {{ labels: {{ swarmnet.domain: {labels} }} }} }}\n"));

    /// <summary>Lets another write commit between the admission of the first command and its commit.</summary>
    private sealed class Overtaken(IProposer log, Func<Task> otherWrite) : IProposer
    {
        private Task? _other;

        public async ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
        {
            await (_other ??= otherWrite());
            return await log.ProposeAsync(command, ct);
        }

        public ValueTask ReadBarrierAsync(CancellationToken ct) => log.ReadBarrierAsync(ct);
    }
}
