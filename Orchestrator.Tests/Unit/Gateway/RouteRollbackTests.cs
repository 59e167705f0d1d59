using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>A rollback undoes a release, but not the access decisions that were made beside it.</summary>
internal sealed class RouteRollbackTests : RouteFixture
{
    private const string Release = "--env-add V=2";

    [SetUp]
    public async Task CreateSecretsAsync()
    {
        await CreateSecretAsync("all", Passwords);
        await CreateSecretAsync("few", Passwords);
        TestUsers.Expect(201, await Host.PostAsync("/configs/create", SecretBody("sorry", "<p>Back soon</p>")));
    }

    [TestCase("--domain-basic-auth all", "", "--domain-basic-auth few", "basic-auth", "few")]
    [TestCase("--domain-basic-auth few", "--domain-basic-auth all", "", "basic-auth", "few")]
    [TestCase("--domain-allow-ip 10.0.0.0/8,11.0.0.0/8", "", "--domain-allow-ip-rm 11.0.0.0/8", "allow-ip", "10.0.0.0/8")]
    [TestCase("--domain-allow-ip 10.0.0.0/8,11.0.0.0/8", "--domain-allow-ip-rm 11.0.0.0/8", "", "allow-ip", "10.0.0.0/8")]
    [TestCase("--domain-allow-ip 10.0.0.0/8", "--domain-allow-ip-add 11.0.0.0/8", "", "allow-ip", "10.0.0.0/8")]
    [TestCase("--domain-allow-ip 10.0.0.0/8", "--domain-allow-ip-rm 10.0.0.0/8 --domain-allow-ip-add 11.0.0.0/8", "", "allow-ip", "10.0.0.0/8")]
    [TestCase("--domain-basic-auth few", "--label-rm swarmnet.domain.basic-auth --domain-forward-auth http://sso:80/", "", "basic-auth", "few")]
    [TestCase("--domain-forward-auth http://old:80/", "", "--domain-forward-auth http://new:80/", "forward-auth", "http://new:80/")]
    [TestCase("--domain-basic-auth all", "", "--label-rm swarmnet.domain.basic-auth", "basic-auth", "all")]
    [TestCase("--domain-basic-auth all", "", "--label-rm swarmnet.domain.basic-auth --domain-forward-auth http://new:80/", "basic-auth", null)]
    [TestCase("--domain-forward-auth http://sso:80/ --domain-forward-auth-header X-User",
        "--domain-forward-auth-header-rm X-User --domain-forward-auth-header-add X-Email", "", "forward-auth-header", "X-Email,X-User")]
    public async Task A_rollback_undoes_the_release_but_no_revocation(
        string first, string withRelease, string later, string label, string? expected)
    {
        await SucceedAsync(Create("web", $"--domain a.test {first}"));
        await SucceedAsync(Update("web", $"{Release} {withRelease}".Trim()));
        await SucceedAsync(Update("web", $"--replicas 2 {later}".Trim()));
        await SucceedAsync("service rollback -d web");
        Assert.That(LabelOf("web", $"domain.{label}"), Is.EqualTo(expected));
    }

    [Test]
    public async Task A_rollback_to_a_whole_spec_names_the_access_rules_that_it_changes()
    {
        await SucceedAsync(Create("web", "--domain a.test --domain-basic-auth all"));
        await SucceedAsync(Update("web", "--domain-basic-auth few"));
        Assert.That((await SucceedAsync("service rollback -d --to 1 web")).Error, Does.Contain("returns to an earlier --domain-basic-auth"));
    }

    [Test]
    public async Task A_rollback_to_a_revision_neither_ends_nor_begins_a_maintenance()
    {
        await SucceedAsync(Create("web", "--domain a.test"));
        await SucceedAsync(Update("web", Release));
        await SucceedAsync(Update("web", "--domain-maintenance-page sorry"));
        await SucceedAsync("service rollback -d --to 1 web");
        Assert.That(LabelOf("web", "domain.maintenance-page"), Is.EqualTo("sorry"));
        await SucceedAsync(Update("web", "--label-rm swarmnet.domain.maintenance-page"));
        await SucceedAsync("service rollback -d --to 3 web");
        Assert.That(LabelOf("web", "domain.maintenance-page"), Is.Null);
    }

    [Test]
    public async Task A_stack_rollback_keeps_a_revoked_password_revoked()
    {
        var folder = new StackFolder(Address, """
            services:
              web: { image: app, deploy: { labels: { swarmnet.domain: a.test, swarmnet.domain.basic-auth: users } } }
            secrets: { users: { file: users } }
            """);
        foreach (var users in new[] { Passwords + Passwords.Replace("admin", "bob", StringComparison.Ordinal), Passwords })
        {
            folder.Files["users"] = users;
            folder.Files["compose.yaml"] = folder.Files["compose.yaml"].Replace("app", "app2", StringComparison.Ordinal);
            Assert.That((await folder.RunAsync("deploy -d --resolve-image never shop")).ExitCode, Is.Zero);
        }
        var current = Host.State.SecretNamed("shop_users")!.Id;
        Assert.That((await SucceedAsync("stack rollback -d --to 1 shop")).Error, Does.Contain("swarmnet secret rollback shop_users"));
        Assert.That(Host.State.SecretNamed("shop_users")!.Id, Is.EqualTo(current));
    }

    [Test]
    public async Task A_route_that_is_moving_warns_about_its_maintenance_page_and_new_rules()
    {
        await DeployAsync("web");
        await SucceedAsync(Update("shop_web", "--domain-maintenance-page sorry"));
        Assert.That(await DeployAsync("app"), Does.Contain("a.test moves to shop_app, which ends the maintenance page of shop_web"));
        Assert.That((await SucceedAsync(Update("shop_app", "--domain-allow-ip-add 10.0.0.1"))).Error, Does.Contain("has not taken over a.test"));

        async Task<string> DeployAsync(string name) => (await new StackFolder(
            Address, $"services: {{ {name}: {{ image: app, deploy: {{ labels: {{ swarmnet.domain: a.test }} }} }} }}")
            .RunAsync("deploy -d --prune --resolve-image never shop")).Error;
    }
}
