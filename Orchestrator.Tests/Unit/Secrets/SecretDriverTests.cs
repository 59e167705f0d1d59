using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Gateway;
using Orchestrator.Tests.Unit.Stacks;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Secrets;

internal sealed class SecretDriverTests : RouteFixture
{
    private const string Deploy = "deploy -d --resolve-image never shop";

    [SetUp]
    public Task EnableAsync() => Host.ApplyAsync(Change.Create(ScriptedPlugins.Enabled("vault", ExtensionPoints.Secrets)));

    [Test]
    public async Task Changing_a_secret_of_a_stack_warns_that_a_deployment_reverts_it()
    {
        await SucceedAsync("secret create -l com.docker.stack.namespace=shop -d vault --driver-opt path=a shop_db");
        foreach (var command in (string[])["update --driver vault --driver-opt path=b", "rollback"])
            Assert.That((await SucceedAsync($"secret {command} shop_db")).Error, Does.Contain("deployments of stack shop keep"));
    }

    [Test]
    public async Task Versions_move_between_drivers_and_data_and_roll_out()
    {
        await SucceedAsync("secret create -d vault --driver-opt path=a db");
        await SucceedAsync(Create("web", "--secret db"));
        Assert.That((await SucceedAsync("secret ls --format {{.Name}}:{{.Driver}}")).Out, Is.EqualTo("db:vault\n"));

        Assert.That((await SucceedAsync("secret update --refresh db")).Out, Is.EqualTo("db: version 2, rolling out to web\n"));
        Assert.That(Source(), Is.EqualTo("vault a 0"));
        await SucceedAsync("secret update --driver vault --driver-opt path=b db");
        Expect(201, await Host.PostAsync("/secrets/db/versions", SecretBody("db", "one")));
        Assert.That(Source(), Is.EqualTo("  3"));
        Assert.That(await RefusalAsync("secret update --refresh db"), Does.Contain("has no driver"));
        await SucceedAsync("secret rollback db");
        Assert.That((Source(), Host.State.SecretNamed("db")!.Labels.Count), Is.EqualTo(("vault b 0", 0)));

        string Source() => Host.State.SecretNamed("db") is { } secret
            ? $"{secret.Driver?.Name} {secret.Driver?.Options["path"]} {secret.Data.Length}"
            : "";
    }

    [Test]
    public async Task Invalid_sources_are_refused()
    {
        foreach (var (line, message) in ((string, string)[])
        [
            ("secret create db", "data is missing"), ("secret create -d vault db file", "cannot be combined with a file"),
            ("secret create --driver-opt a=b db file", "--driver with the name"),
        ])
            Assert.That(await RefusalAsync(line, Orchestrator.Client.CommandLine.ExitCode.Usage), Does.Contain(message));
        foreach (var (kind, fields, message) in ((string, string, string)[])
        [
            ("secret", """ "Driver":{"Name":"valut"} """, "no secret provider plugin named 'valut'"),
            ("secret", """ "Driver":{"Options":{"a":"b"}} """, "Driver.Name"),
            ("secret", """ "Driver":{"Name":"vault"},"Templating":{"Name":"golang"} """, "cannot be a template"),
            ("config", """ "Driver":{"Name":"vault"} """, "only secrets"),
        ])
            Assert.That(Expect(400, await Host.PostAsync($"/{kind}s/create", $$"""{"Name":"a",{{fields}}}""")).Message, Does.Contain(message));
    }

    [Test]
    public async Task Consumers_without_a_task_refuse_the_secret()
    {
        await SucceedAsync("secret create -d vault db");
        foreach (var flag in (string[])["--domain-basic-auth", "--domain-certificate"])
            Assert.That(await RefusalAsync(Create("web", $"--domain a.test {flag} db")), Does.Contain("only to tasks"));
        Assert.That(() => RepositorySecrets.Resolve(Host.State, "", new BackupRepository { Location = "/backups", PasswordSecret = "db" }),
            Throws.TypeOf<StorageException>().With.Message.Contains("only to tasks"));

        await CreateSecretAsync("users", Passwords);
        await SucceedAsync(Create("web", "--domain a.test --domain-basic-auth users"));
        Assert.That(await RefusalAsync("secret update -d vault users"), Does.Contain("only to tasks"));
    }

    [Test]
    public async Task A_stack_changes_the_secret_only_with_its_driver_and_sends_nothing_that_would_fail()
    {
        var before = Host.State.Index;
        Assert.That((await Stack("driver: valut").RunAsync(Deploy)).Error, Does.Contain("named 'valut'").And.Contain("nothing was sent"));
        Assert.That(
            (await Stack("driver: vault", "deploy: { labels: { swarmnet.domain: a.test, swarmnet.domain.basic-auth: db } }").RunAsync(Deploy)).Error,
            Does.Contain("only to tasks").And.Contain("nothing was sent"));
        Assert.That(Host.State.Index, Is.EqualTo(before));

        foreach (var (source, version) in ((string, ulong)[])
        [
            ("driver: vault, driver_opts: { path: a }", 1), ("driver: vault, driver_opts: { path: a }, labels: [a=b]", 1),
            ("driver: vault, driver_opts: { path: b }", 2), ("content: one", 3), ("driver: vault", 4), ("driver: vault", 4),
        ])
        {
            var outcome = await Stack(source).RunAsync(Deploy);
            Assert.That((outcome.ExitCode, Host.State.SecretNamed("shop_db")?.Number), Is.EqualTo((0, version)), outcome.Error);
        }

        StackFolder Stack(string source, string keys = "secrets: [db]") =>
            new(Address, $"services: {{ web: {{ image: app, {keys} }} }}\nsecrets: {{ db: {{ {source} }} }}");
    }
}
