using System.Text;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Access;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>What <c>stack deploy</c> stores and prints.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class StackDeployTests
{
    private const string Deploy = "deploy -d --resolve-image never shop";
    private const string Compose = """
        services:
          web:
            image: nginx:1
            secrets: [token]
            configs: [page]
            depends_on: [db]
          db:
            image: store:17
        secrets:
          token: { file: token.txt }
        configs:
          page: { content: hello }
        """;

    private ApiHost host = null!;
    private StackFolder folder = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        folder = new StackFolder(host.TcpAddress(), Compose) { Files = { ["token.txt"] = "abc" } };
    }

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    private Service Web => host.State.ServiceNamed("shop_web")!;

    [Test]
    public async Task Stack_objects_are_created_in_dependency_order_and_only_once()
    {
        Assert.That(await folder.RunAsync(Deploy), Is.EqualTo(new CliOutcome(0, """
            Creating network shop_default
            Creating secret shop_token
            Creating config shop_page
            Creating service shop_db
            Creating service shop_web

            """, "")));
        Assert.That(Web.Spec.Labels["com.docker.stack.image"], Is.EqualTo("nginx:1"));
        Assert.That(await folder.RunAsync(Deploy), Is.EqualTo(new CliOutcome(0, "", "The stack is up to date.\n")));
        Assert.That(await folder.RunAsync("diff --resolve-image never shop"), Is.EqualTo(new CliOutcome(0, "Nothing would change.\n", "")));
    }

    [Test]
    public async Task Changed_secret_data_becomes_a_new_version_under_the_same_name()
    {
        await folder.RunAsync(Deploy);
        folder.Files["token.txt"] = "new";
        Assert.That(await folder.RunAsync(Deploy),
            Is.EqualTo(new CliOutcome(0, $"Updating secret shop_token\nUpdating service shop_web (id: {Web.Id})\n", "")));
        var secret = host.State.Secrets[Web.Spec.Template.Container.Secrets.Single().Id.Value];
        Assert.That((secret.Number, Encoding.UTF8.GetString(secret.Data.Span)), Is.EqualTo((2, "new")));
    }

    [Test]
    public async Task A_config_that_is_no_template_any_more_is_stored_as_such()
    {
        var plain = folder.Files["compose.yaml"];
        folder.Files["compose.yaml"] = plain.Replace("content: hello", "content: hello, template_driver: golang");
        await folder.RunAsync(Deploy);
        Assert.That(host.State.ConfigNamed("shop_page")!.IsTemplate);
        folder.Files["compose.yaml"] = plain;
        await folder.RunAsync(Deploy);
        Assert.That(host.State.ConfigNamed("shop_page")!.IsTemplate, Is.False);
    }

    [Test]
    public async Task A_dry_run_prints_each_changed_field_and_stores_nothing()
    {
        var file = folder.Files["compose.yaml"];
        folder.Files["compose.yaml"] = "services: { web: { image: 'nginx:0', configs: [page], depends_on: [db] }, db: { image: 'store:17' }, old: { image: x } }"
            + "\nconfigs: { page: { content: hello } }";
        await folder.RunAsync(Deploy);
        (folder.Files["compose.yaml"], var before) = (file, host.State.Index);
        Assert.That(await folder.RunAsync("deploy --dry-run --resolve-image never --prune shop"), Is.EqualTo(new CliOutcome(7, """
            - service shop_old
            + secret shop_token
            ~ service shop_web: 0 of 0 tasks would be replaced
                stack.image: nginx:0 -> nginx:1
                ContainerSpec.Image: nginx:0 -> nginx:1
                secret shop_token: + version 1, at token
            Nothing was changed. Services: 0 to create, 1 to change, 1 to remove.

            """, "")));
        Assert.That(host.State.Index, Is.EqualTo(before));
    }

    [Test]
    public async Task All_Compose_errors_are_reported_at_once_and_nothing_is_sent()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var outcome = await new StackFolder(daemon, "services:\n  web: { image: nginx, prots: [80] }\n  db: { image: X Y, cpu_quota: 2 }\n")
            .RunAsync("deploy shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(2));
        Assert.That(outcome.Error, Does.Contain("compose.yaml:3: warning: ").And.Contain("Error: 2 errors in the Compose files, so nothing was sent\n")
            .And.Contain("\n  compose.yaml:2: services.web.prots: unknown key. Did you mean ports?").And.Contain("\n  compose.yaml:3: "));
        Assert.That(daemon.Seen, Is.Empty);
    }

    [Test]
    public async Task Manager_rejections_are_reported_by_line_before_anything_is_created()
    {
        folder.Files["compose.yaml"] = "services:\n  a: { image: x, deploy: { replicas: 99999999 } }\n  b: { image: x, deploy: { replicas: 99999999 } }\n";
        var before = host.State.Index;
        var outcome = await folder.RunAsync(Deploy);
        Assert.That((outcome.ExitCode, host.State.Index), Is.EqualTo((1, before)), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("2 errors").And.Contain("compose.yaml:2: services.a: ").And.Contain("compose.yaml:3: services.b: "));
    }

    [Test]
    public async Task Registry_credentials_are_stored_even_without_other_changes()
    {
        await folder.RunAsync(Deploy);
        folder.Files["../.docker/config.json"] = """{"auths":{"https://index.docker.io/v1/":{"auth":"Ym9iOmh1Yg=="}}}""";
        var outcome = await folder.RunAsync("deploy -d --with-registry-auth --resolve-image never shop");
        Assert.That((outcome.Error, outcome.Out), Is.EqualTo(
            ("", $"Updating service shop_db (id: {host.State.ServiceNamed("shop_db")!.Id})\nUpdating service shop_web (id: {Web.Id})\n")));
        Assert.That(Web.RegistryAuth, Is.Not.Empty);
    }

    [Test]
    public async Task Deploy_reads_stdin_and_reports_a_missing_Compose_file()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        folder = new StackFolder(daemon, "") { Input = "services: { a: { image: x, prots: [] } }" };
        Assert.That((await folder.RunAsync("deploy -c - shop")).Error, Does.Contain("-:1: services.a.prots: unknown key"));
        folder.Files.Clear();
        var outcome = await folder.RunAsync("deploy shop");
        Assert.That((outcome.ExitCode, daemon.Seen.Count), Is.EqualTo((2, 0)));
        Assert.That(outcome.Error, Does.Contain("no Compose file found").And.Contain("docker-compose.yml"));
        Assert.That((await folder.RunAsync("deploy a/b")).Error, Does.Contain("is not a valid stack name"));
    }

    [Test]
    public async Task An_unreadable_Compose_file_is_reported()
    {
        var outcome = await CliRun.RunAsync(
            context => context with { ReadFile = path => throw new UnauthorizedAccessException($"{path} is not yours") }, ["stack", "config"]);
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((2, "")));
        Assert.That(outcome.Error, Does.Contain("/compose.yaml cannot be read: /compose.yaml is not yours"));
    }
}
