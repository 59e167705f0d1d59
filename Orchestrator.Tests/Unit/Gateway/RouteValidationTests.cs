using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Gateway;

internal sealed class RouteValidationTests : RouteFixture
{
    [TestCase("--domain-tls off", "--domain-tls (label swarmnet.domain.tls) requires --domain")]
    [TestCase("--domain-redirect www.a.test", "requires --domain")]
    [TestCase("--http-retries 1", "requires --domain or --http-port")]
    [TestCase("--http-port 80", "--http-port requires a network")]
    [TestCase("--http-port 80 --domain a.test --endpoint-mode dnsrr", "cannot be used with endpoint mode dnsrr")]
    [TestCase("--domain a.test --mode replicated-job", "cannot be used with a job")]
    [TestCase("--domain a.test --network host", "node-local network host")]
    [TestCase("--domain a.test --network-from web", "set it on service web")]
    [TestCase("--domain a.test --publish 443:8443", "cannot publish port 443")]
    [TestCase("--domain a.test --domain-strip-prefix", "requires a domain with a path")]
    [TestCase("--label swarmnet.domain=a.test,A.test.=81", "route a.test is listed twice")]
    [TestCase("--domain b.test --domain a.test --domain-redirect a.test", "route a.test is listed twice")]
    [TestCase("--domain *.a.test --domain-redirect a.test", "which is a wildcard")]
    [TestCase("--domain a.test/api --domain-redirect a.test", "into a loop")]
    [TestCase("--domain a.test --domain-redirect b.test=c.test --domain-redirect c.test=b.test", "into a loop")]
    [TestCase("--domain a.test --domain-redirect *.b.test=www.b.test", "into a loop")]
    [TestCase("--domain a.test --domain-basic-auth users", "secret users not found")]
    [TestCase("--domain a.test --domain-basic-auth admin:word", "takes the name of a secret")]
    [TestCase("--domain a.test --domain-certificate pem", "secret pem not found")]
    [TestCase("--domain a.test --label swarmnet.domain.basic-auth=", "invalid value '': expected the name of a secret")]
    [TestCase("--domain a.test --label swarmnet.domain.header=Link:a\nlink:b", "header Link is listed twice")]
    public async Task Options_that_cannot_work_are_refused(string flags, string message) =>
        Assert.That(await RefusalAsync(Create("shop", flags)), Does.Contain(message));

    [TestCase("--domain a.test", "--domain b.test --domain A.test./", "route a.test is already in use by service one")]
    [TestCase("--domain a.test/x", "--domain a.test/x=81", "route a.test/x is already in use by service one")]
    [TestCase("--domain a.test --domain-redirect b.test", "--domain b.test", "route b.test is already in use by service one")]
    [TestCase("--domain a.test", "--domain a.test/x --domain-tls off", "shared with service one, which has --domain-tls auto")]
    [TestCase("--publish 80:8080", "--domain a.test", "service one publishes port 80")]
    [TestCase("--publish published=443,target=443,mode=host", "--domain a.test", "service one publishes port 443")]
    [TestCase("--domain a.test", "--publish 443:443", "port '443' is already in use by the gateway, because service one")]
    [TestCase("--domain a.test", "--publish published=80,target=80,mode=host", "port '80' is already in use by the gateway")]
    public async Task A_conflict_names_its_owner_and_ends_with_it(string first, string second, string message)
    {
        await SucceedAsync(Create("one", first));
        Assert.That(await RefusalAsync(Create("two", second), ExitCode.Conflict), Does.Contain(message));
        await SucceedAsync("service rm one");
        await SucceedAsync(Create("two", second));
    }

    [TestCase("--domain a.test", "--domain a.test/api")]
    [TestCase("--domain a.test/api", "--domain a.test/api/v2 --domain a.test/apix")]
    [TestCase("--domain *.a.test", "--domain www.a.test --domain-tls off")]
    [TestCase("--domain a.test", "--publish 443:443/udp")]
    public async Task Routes_that_differ_are_accepted(string first, string second)
    {
        await SucceedAsync(Create("one", first));
        await SucceedAsync(Create("two", second));
    }

    [TestCase("a.test", "a.test", true)]
    [TestCase("a.test", "a.test/api", true)]
    [TestCase("*.a.test", "www.a.test", true)]
    [TestCase("hidden.a.test", "*.a.test", true)]
    [TestCase("*.a.test", "a.test", false)]
    [TestCase("*.a.test", "deep.www.a.test", false)]
    public async Task A_host_belongs_to_one_namespace_whose_names_stay_hidden(string first, string second, bool conflicts)
    {
        await Host.CreateNamespaceAsync("team");
        await SucceedAsync(Create("hidden", $"--domain {first}"));
        var outcome = await RunAsync($"--namespace team {Create("two", $"--domain {second}")}");
        Assert.That(outcome.ExitCode, Is.EqualTo(conflicts ? ExitCode.Conflict : 0), outcome.Error);
        Assert.That(outcome.Error, Does.Not.Contain("hidden"));
        Assert.That((await SucceedAsync("--namespace team route ls -q")).Out, Is.EqualTo(conflicts ? "" : $"https://{second}\n"));
    }

    [TestCase("--domain a.test", "--domain a.test")]
    [TestCase("--domain a.test/x --domain-tls off", "--domain a.test")]
    [TestCase("--publish published=80,target=80,mode=host", "--domain a.test")]
    [TestCase("--domain a.test", "--publish 80:80")]
    public async Task Of_two_concurrent_creations_only_one_succeeds(string first, string second)
    {
        await SucceedAsync(Create("one", first));
        var service = Host.State.ServiceNamed("one")!;
        await SucceedAsync("service rm one");
        Host.Proposer.Meanwhile = () => Transaction.Of(Change.Create(service));
        var outcome = await RunAsync(Create("two", second));
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Conflict), outcome.Error);
        Assert.That(Host.State.Services.Values.Select(one => one.Spec.Name).Single(), Is.EqualTo("one"));
    }

    [Test]
    public async Task A_redirect_loop_through_another_service_is_refused()
    {
        await SucceedAsync(Create("one", "--domain a.test --domain-redirect x.test=y.test"));
        Assert.That(await RefusalAsync(Create("two", "--domain b.test --domain-redirect y.test=x.test")), Does.Contain("into a loop"));
    }

    [Test]
    public async Task A_rollback_cannot_take_a_domain_back_from_its_new_owner()
    {
        await SucceedAsync(Create("one", "--domain a.test"));
        await SucceedAsync(Update("one", "--domain-rm a.test"));
        await SucceedAsync(Create("two", "--domain a.test"));
        Assert.That(await RefusalAsync("service rollback -d one", ExitCode.Conflict), Does.Contain("in use by service two"));
    }

    [Test]
    public async Task One_update_replaces_a_published_port_80_with_a_domain()
    {
        await SucceedAsync(Create("one", "--publish 80:8080"));
        await SucceedAsync(Update("one", "--publish-rm 8080 --domain-add a.test=8080"));
        Assert.That(Host.State.ServiceNamed("one")!.IngressPorts, Is.Empty);
    }

    [Test]
    public async Task A_standalone_container_on_port_80_is_a_conflict()
    {
        await Host.ApplyAsync(Change.Create(new StandaloneContainer
        {
            Id = "c1", Name = "proxy", NodeId = FakeNode.Id, IsActive = true,
            Ports = [new PortConfig { Mode = PublishMode.Host, Published = 80, Target = 80 }],
        }));
        Assert.That(await RefusalAsync(Create("one", "--domain a.test"), ExitCode.Conflict),
            Does.Contain("container proxy on node manager1 publishes port 80"));
    }

    [Test]
    public async Task List_flags_compare_normalized_values()
    {
        await SucceedAsync(Create("one", "--domain A.test --domain b.test/x=81 --domain bücher.test --domain-allow-ip 10.0.0.1"));
        await SucceedAsync(Update("one", "--domain-rm a.test. --domain-rm xn--bcher-kva.test --domain-add B.test/x/=82 --domain-allow-ip-rm 10.0.0.1/32"));
        Assert.That((LabelOf("one", "domain"), LabelOf("one", "domain.allow-ip")), Is.EqualTo(("B.test/x/=82", (string?)null)));
    }

    [Test]
    public async Task A_removal_splits_its_value_as_an_addition_does()
    {
        await SucceedAsync(Create("one", "--domain a.test,b.test,c.test --domain-header A:1,B --domain-header B:2 --allow-from x,y"));
        var outcome = await SucceedAsync(Update("one", "--domain-rm a.test,C.test,d.test --domain-header-rm A:1,B --allow-from-rm x,z"));
        Assert.That((LabelOf("one", "domain"), LabelOf("one", "domain.header"), LabelOf("one", "allow-from")), Is.EqualTo(("b.test", "B:2", "y")));
        Assert.That(outcome.Error, Does.Contain("--domain-rm d.test: one has no matching entry").And.Contain("--allow-from-rm z: "));
    }

    [Test]
    public async Task A_removal_of_shared_volumes_splits_its_value()
    {
        await SucceedAsync(Create("one", "--volumes-from a,b,c"));
        await SucceedAsync(Update("one", "--volumes-from-rm a,c"));
        Assert.That(LabelOf("one", "volumes-from"), Is.EqualTo("b"));
    }

    [TestCase("--domain-allow-ip-add 10.0.0.1", "--domain-allow-ip-rm 10.0.0.1", "accept every client address")]
    [TestCase("--domain-basic-auth users", "--label-rm swarmnet.domain.basic-auth", "require no login")]
    public async Task Opening_a_site_gets_a_warning(string restrict, string open, string warning)
    {
        await CreateSecretAsync("users", Passwords);
        await SucceedAsync(Create("one", "--domain a.test"));
        Assert.That((await SucceedAsync(Update("one", restrict))).Error, Does.Not.Contain("Warning"));
        Assert.That((await SucceedAsync("service rollback -d one")).Error, Does.Contain(warning));
        await SucceedAsync(Update("one", restrict));
        Assert.That((await SucceedAsync(Update("one", open))).Error, Does.Contain(warning));
        await SucceedAsync(Update("one", restrict));
        Assert.That((await SucceedAsync(Update("one", $"{open} --domain-rm a.test"))).Error, Does.Not.Contain("Warning"));
    }

    [TestCase("--domain *.test")]
    [TestCase("--domain a.example --domain-redirect *.test")]
    public async Task Only_the_default_namespace_may_have_a_wildcard_under_a_single_label(string flags)
    {
        await Host.CreateNamespaceAsync("team");
        Assert.That(await RefusalAsync($"--namespace team {Create("one", flags)}"), Does.Contain("use a wildcard such as *.team.test"));
        await SucceedAsync($"--namespace team {Create("one", "--domain *.team.test")}");
        await SucceedAsync(Create("one", flags));
    }

    [Test]
    public async Task A_password_file_must_be_valid_stays_valid_and_cannot_be_removed()
    {
        await CreateSecretAsync("plain", Passwords + "guest:hunter2\n");
        Assert.That(await RefusalAsync(Create("one", "--domain a.test --domain-basic-auth plain")),
            Does.Contain("secret plain: line 2:").And.Not.Contain("hunter2").And.Not.Contain("guest"));
        await CreateSecretAsync("users", Passwords);
        await SucceedAsync(Create("one", "--domain a.test --domain-basic-auth users"));

        var invalid = await Host.PostAsync("/secrets/users/versions", SecretBody("users", "guest:hunter2"));
        Assert.That(TestUsers.Expect(400, invalid).Message, Does.StartWith("service one uses this secret as its htpasswd file: line 1:"));
        TestUsers.Expect(201, await Host.PostAsync("/secrets/users/versions", SecretBody("users", "# team\n" + Passwords)));
        Assert.That(await RefusalAsync("secret rm users", ExitCode.Conflict), Does.Contain("in use by the following service: one"));
        await SucceedAsync(Update("one", "--label-rm swarmnet.domain.basic-auth"));
        await SucceedAsync("secret rm users");
    }

    [Test]
    public async Task A_secret_and_its_first_user_cannot_pass_each_other()
    {
        await CreateSecretAsync("users", Passwords);
        await SucceedAsync(Create("one", "--domain a.test --domain-basic-auth users"));
        var service = Host.State.ServiceNamed("one")!;
        await SucceedAsync("service rm one");
        Host.Proposer.Meanwhile = () => Transaction.Of(Change.Create(service));
        Assert.That((await RunAsync("secret rm users")).ExitCode, Is.EqualTo(ExitCode.Conflict));

        await SucceedAsync("service rm one");
        Host.Proposer.Meanwhile = () => Transaction.Of(Change.Delete(Host.State.SecretNamed("users")!));
        Assert.That((await RunAsync(Create("two", "--domain a.test --domain-basic-auth users"))).Error, Does.Contain("secret users not found"));
    }

    [Test]
    public async Task A_secret_of_another_namespace_is_not_found()
    {
        await Host.CreateNamespaceAsync("team");
        await CreateSecretAsync("users", Passwords);
        Assert.That(await RefusalAsync($"--namespace team {Create("one", "--domain a.test --domain-basic-auth users")}"),
            Does.Contain("secret users not found"));
    }

    [Test]
    public async Task A_secret_name_from_Dockers_stack_deploy_gets_the_stacks_prefix()
    {
        await CreateSecretAsync("shop_users", Passwords);
        await SucceedAsync(Create("shop_web", "-l com.docker.stack.namespace=shop -l swarmnet.domain=a.test -l swarmnet.domain.basic-auth=users"));
        Assert.That(LabelOf("shop_web", "domain.basic-auth"), Is.EqualTo("shop_users"));
    }
}
