using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>What <c>stack deploy</c> sends and prints if a deployment is too large to be validated as a whole.</summary>
public sealed class StackDeployTests
{
    private const string Compose = """
        services:
          web:
            image: nginx:1
            secrets: [token]
            configs: [page]
            depends_on: [db]
          db:
            image: postgres:17
        secrets:
          token: { file: token.txt }
        configs:
          page: { content: hello }
        """;

    private const string Labels = """{"com.docker.stack.namespace":"shop"}""";
    private const string Page = $$"""[{"ID":"config1","Spec":{"Name":"shop_page","Data":"aGVsbG8=","Labels":{{Labels}} } }]""";
    private const string Same = """{"Changes":[],"Tasks":1}""";
    private const string Other = """{"Changes":[{"Field":"TaskTemplate.ContainerSpec.Image","Before":"a","After":"b"}],"Replaced":1,"Tasks":2}""";
    private const string Ready = ""","Rollout":{"State":"ready"}""";
    private const string Pending = ""","Rollout":{"State":"pending"}""";
    private const string Placed = """{"Tasks":1,"Placed":1}""";

    private static readonly string[] Reads =
        ["GET", "POST /swarmnet/v1/stacks/", "POST /swarmnet/v1/admission/review", "POST /swarmnet/v1/explain/services", "POST /swarmnet/v1/services/web1/changes", "POST /swarmnet/v1/services/db1/changes"];

    private FakeDaemon daemon = null!;
    private StackFolder folder = null!;

    [SetUp]
    public async Task StartAsync()
    {
        daemon = (await StartDaemonAsync()).On("POST /swarmnet/v1/explain/services", Placed)
            .On("POST /networks/create", """{"Id":"net1"}""", 201).On("POST /secrets/create", """{"ID":"secret1"}""", 201)
            .On("POST /configs/create", """{"ID":"config1"}""", 201).On("POST /services/create", """{"ID":"svc"}""", 201);
        folder = new StackFolder(daemon, Compose) { Files = { ["token.txt"] = "abc" } };
    }

    [TearDown]
    public async Task StopAsync() => await daemon.DisposeAsync();

    [TestCase(19, "deploy -d", "", true)]
    [TestCase(19, "deploy -d", ":ro", false)]
    [TestCase(19, "diff", "", false)]
    [TestCase(20, "deploy -d", "", false)]
    public async Task A_writable_path_waits_for_managers_that_bind_it_to_a_node(int format, string verb, string mode, bool isRefused)
    {
        Empty();
        daemon.On(FakeDaemon.Features, $$"""{"ClusterFormat":{{format}}}""").On("GET /swarmnet/v1/paths/nodes", """{"OnLocalDisk":true}""");
        var outcome = await new StackFolder(daemon, $"services: {{db: {{image: app, volumes: ['/srv/db:/data{mode}']}}}}")
            .RunAsync($"{verb} --resolve-image never shop");
        Assert.That(outcome.Error.Contains("/srv/db: upgrade the managers first", StringComparison.Ordinal), Is.EqualTo(isRefused), outcome.Error);
        Assert.That(daemon.Seen.Any(request => request.Path == "/services/create"), Is.EqualTo(!isRefused && verb != "diff"), outcome.Error);
    }

    [Test]
    public async Task Stack_objects_are_created_in_dependency_order()
    {
        Empty();
        var outcome = await folder.RunAsync("deploy -d --resolve-image never shop");
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, """
            Creating network shop_default
            Creating secret shop_token
            Creating config shop_page
            Creating service shop_db
            Creating service shop_web

            """, "")));
        Assert.That(Sent(), Is.EqualTo(new[]
        {
            "POST /networks/create", "POST /secrets/create", "POST /configs/create", "POST /services/create", "POST /services/create",
        }));
        var web = JsonNode.Parse(daemon.Seen.Last(seen => seen.Path.StartsWith("/services/", StringComparison.Ordinal)).Body)!;
        var container = web["TaskTemplate"]!["ContainerSpec"]!;
        Assert.That((string)container["Secrets"]![0]!["SecretID"]!, Is.EqualTo("secret1"));
        Assert.That((string)container["Configs"]![0]!["ConfigID"]!, Is.EqualTo("config1"));
        Assert.That((string)web["Labels"]!["com.docker.stack.image"]!, Is.EqualTo("nginx:1"));
    }

    [Test]
    public async Task Unchanged_stack_objects_are_not_updated()
    {
        Deployed().On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/web1/changes", Same)
            .On("POST /swarmnet/v1/services/db1/changes", Same);
        Assert.That(await folder.RunAsync("deploy -d --resolve-image never shop"),
            Is.EqualTo(new CliOutcome(0, "", "The stack is up to date.\n")));
        Assert.That(Sent(), Is.EqualTo(new[] { "POST /secrets/secret1/update" }), "an update that changes nothing compares the secret");
        Assert.That(await folder.RunAsync("diff --resolve-image never shop"), Is.EqualTo(new CliOutcome(0, "Nothing would change.\n", "")));
    }

    [Test]
    public async Task Changed_secret_data_becomes_a_new_version_under_the_same_name()
    {
        Deployed().On("POST /secrets/secret1/update", """{"message":"only updates to Labels are allowed","code":"immutable_field"}""", 400)
            .On("POST /secrets/secret1/versions", """{"ID":"secret2"}""", 201)
            .On("POST /swarmnet/v1/services/web1/changes", Same).On("POST /swarmnet/v1/services/web1/changes", Other)
            .On("POST /swarmnet/v1/services/db1/changes", Same).On("POST /services/web1/update", "{}")
            .On("GET /services/web1", Service("web", version: 8));
        var outcome = await folder.RunAsync("deploy -d --resolve-image never shop");
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, "Updating secret shop_token\nUpdating service shop_web (id: web1)\n", "")));
        var sent = daemon.Seen.Last(seen => seen.Path.StartsWith("/services/", StringComparison.Ordinal));
        Assert.That(sent.Query, Does.StartWith("?version=8"), "services follow their secrets, so it may be another by then");
        Assert.That((string)JsonNode.Parse(sent.Body)!["TaskTemplate"]!["ContainerSpec"]!["Secrets"]![0]!["SecretID"]!, Is.EqualTo("secret2"));
    }

    [Test]
    public async Task A_foreign_config_with_the_same_data_is_used_but_not_adopted()
    {
        Deployed(configs: Page.Replace("com.docker.stack.namespace", "owner", StringComparison.Ordinal))
            .On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/web1/changes", Same)
            .On("POST /swarmnet/v1/services/db1/changes", Same);
        Assert.That((await folder.RunAsync("deploy -d --resolve-image never shop")).Error, Is.EqualTo("The stack is up to date.\n"));
    }

    [Test]
    public async Task A_config_that_is_no_template_any_more_is_sent_as_such()
    {
        Deployed(configs: Page.Replace("\"Data\"", "\"Templating\":{\"Name\":\"golang\"},\"Data\"", StringComparison.Ordinal))
            .On("POST /secrets/secret1/update", "").On("POST /configs/config1/versions", """{"ID":"config2"}""", 201)
            .On("POST /swarmnet/v1/services/web1/changes", Same).On("POST /swarmnet/v1/services/db1/changes", Same)
            .On("GET /services/web1", Service("web"));
        Assert.That((await folder.RunAsync("deploy -d --resolve-image never shop")).Out, Is.EqualTo("Updating config shop_page\n"));
        var sent = daemon.Seen.Single(seen => seen.Path == "/configs/config1/versions");
        Assert.That((string)JsonNode.Parse(sent.Body)!["Templating"]!["Name"]!, Is.Empty, "what is not sent stays as it is");
    }

    [TestCase(Page, "0 of 1 task would be replaced")]
    [TestCase("[]", "the job would run again")]
    public async Task A_job_runs_again_for_another_file_and_not_for_a_new_version(string known, string expected)
    {
        folder = new StackFolder(daemon, """
            services: { web: { image: x, configs: [page], network_mode: none, deploy: { mode: replicated-job } } }
            configs: { page: { content: new } }
            """);
        Deployed(configs: known).On("POST /swarmnet/v1/services/web1/changes", Same);
        Assert.That((await folder.RunAsync("diff --resolve-image never shop")).Out, Does.Contain($"~ service shop_web: {expected}\n"));
    }

    [Test]
    public async Task A_dry_run_prints_each_changed_field_and_sends_nothing()
    {
        Deployed(networks: "[]", secrets: "[]").On("POST /swarmnet/v1/services/web1/changes", Other)
            .On("POST /swarmnet/v1/services/db1/changes", """{"Changes":[],"Tasks":3}""");
        folder.Files["compose.yaml"] += "\n  job: { content: x }";
        var outcome = await folder.RunAsync("deploy --dry-run --resolve-image never --prune shop");
        Assert.That(outcome, Is.EqualTo(new CliOutcome(7, """
            - service shop_old
            + network shop_default
            + secret shop_token
            + config shop_job
            ~ service shop_db: 3 of 3 tasks would be replaced
                TaskTemplate.Networks: + shop_default
            ~ service shop_web: 2 of 2 tasks would be replaced
                ContainerSpec.Image: a -> b
                TaskTemplate.Networks: + shop_default
                ContainerSpec.Secrets: + shop_token
            Nothing was changed. Services: 0 to create, 2 to change, 1 to remove.

            """, "")));
        Assert.That(Sent(), Is.Empty);
    }

    [Test]
    public async Task Prune_removes_services_that_are_not_in_the_files()
    {
        Deployed().On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/web1/changes", Same)
            .On("POST /swarmnet/v1/services/db1/changes", Same).On("DELETE /services/old1", "");
        Assert.That((await folder.RunAsync("deploy -d --prune --resolve-image never shop")).Out, Is.EqualTo("Removing service shop_old\n"));
    }

    [Test]
    public async Task All_Compose_errors_are_reported_at_once_and_nothing_is_sent()
    {
        folder.Files["compose.yaml"] = "services:\n  web: { image: nginx, prots: [80] }\n  db: { image: X Y, cpu_quota: 2 }\n";
        var outcome = await folder.RunAsync("deploy shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(2));
        Assert.That(outcome.Error, Does.Contain("compose.yaml:3: warning: ").And.Contain("Error: 2 errors in the Compose files, so nothing was sent\n")
            .And.Contain("\n  compose.yaml:2: services.web.prots: unknown key. Did you mean ports?").And.Contain("\n  compose.yaml:3: "));
        Assert.That(daemon.Seen, Is.Empty);
    }

    [Test]
    public async Task External_objects_are_checked_before_anything_is_created()
    {
        Empty();
        folder.Files["compose.yaml"] = """
            services: { web: { image: nginx, networks: [lan], secrets: [key] } }
            networks: { lan: { external: true } }
            secrets: { key: { external: true } }
            """;
        var outcome = await folder.RunAsync("deploy shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(3));
        Assert.That(outcome.Error, Does.Contain("compose.yaml:2: external network lan does not exist: create it with swarmnet network create lan")
            .And.Contain("compose.yaml:3: external secret key does not exist"));
        Assert.That(Sent(), Is.Empty);
    }

    [Test]
    public async Task Manager_rejections_are_reported_by_line_before_anything_is_created()
    {
        Empty();
        await daemon.DisposeAsync();
        daemon = (await StartDaemonAsync()).On("POST /swarmnet/v1/explain/services", """{"message":"'x' is no constraint"}""", 400);
        Empty();
        folder = new StackFolder(daemon, "services:\n  a: { image: x }\n  b: { image: x }\n");
        var outcome = await folder.RunAsync("deploy --resolve-image never shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(1));
        Assert.That(outcome.Error, Does.Contain("compose.yaml:2: services.a: 'x' is no constraint")
            .And.Contain("compose.yaml:3: services.b: 'x' is no constraint"));
        Assert.That(Sent(), Is.Empty);
    }

    [Test]
    public async Task A_service_is_updated_after_the_one_whose_port_it_takes()
    {
        const string taken = """{"message":"port '80' is already in use by service 'shop_web' (web1) as an ingress port","code":"in_use","conflictsWith":["shop_web"]}""";
        Deployed().On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/web1/changes", Other)
            .On("POST /swarmnet/v1/services/db1/changes", taken, 400)
            .On("POST /services/db1/update", taken, 400).On("POST /services/db1/update", "{}").On("POST /services/web1/update", "{}");
        Assert.That(await folder.RunAsync("deploy -d --resolve-image never shop"), Is.EqualTo(new CliOutcome(
            0, "Updating service shop_web (id: web1)\nUpdating service shop_db (id: db1)\n", "")));
    }

    [TestCase("always", "nginx:1@sha256:new")]
    [TestCase("changed", "nginx:1@sha256:old")]
    [TestCase("never", "nginx:1@sha256:old")]
    public async Task A_pinned_digest_is_kept_unless_resolve_image_is_always(string when, string image)
    {
        var (old, now) = (new string('a', 64), new string('b', 64));
        folder = new StackFolder(daemon, "services: { web: { image: nginx:1, network_mode: none } }");
        Deployed(image: $"nginx:1@sha256:{old}").On("POST /swarmnet/v1/services/web1/changes", Same)
            .On("GET /distribution/nginx:1/json", $$$"""{"Descriptor":{"digest":"sha256:{{{now}}}"} }""");
        Assert.That((await folder.RunAsync($"deploy -d --resolve-image {when} shop")).ExitCode, Is.Zero);
        var requested = JsonNode.Parse(daemon.Seen.Single(seen => seen.Path.EndsWith("/changes", StringComparison.Ordinal)).Body)!;
        Assert.That((string)requested["TaskTemplate"]!["ContainerSpec"]!["Image"]!,
            Is.EqualTo(image.Replace("old", old, StringComparison.Ordinal).Replace("new", now, StringComparison.Ordinal)));
    }

    [Test]
    public async Task Registry_credentials_are_sent_even_without_other_changes()
    {
        folder.Files["../.docker/config.json"] = """{"auths":{"https://index.docker.io/v1/":{"auth":"Ym9iOmh1Yg=="}}}""";
        Deployed().On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/web1/changes", Same)
            .On("POST /swarmnet/v1/services/db1/changes", Same).On("POST /services/db1/update", "{}").On("POST /services/web1/update", "{}");
        var outcome = await folder.RunAsync("deploy -d --with-registry-auth --resolve-image never shop");
        Assert.That(outcome, Is.EqualTo(new CliOutcome(
            0, "Updating service shop_db (id: db1)\nUpdating service shop_web (id: web1)\n", "")));
        Assert.That(daemon.Seen.Last(seen => seen.Path.StartsWith("/services/", StringComparison.Ordinal)).RegistryAuth, Is.Not.Empty);
    }

    [Test]
    public async Task Deploy_waits_until_all_services_run()
    {
        Deployed(dbStatus: Pending); // for the plan
        Deployed(dbStatus: Pending); // for the first poll
        Deployed().On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/web1/changes", Same)
            .On("POST /swarmnet/v1/services/db1/changes", Same).On("GET /nodes", "[]").On("GET /tasks", "[]").On("GET /tasks", $"[{Task("web1")}]")
            .On("GET /tasks", "[]").On("GET /tasks", $"[{Task("web1")},{Task("db1")}]");
        var outcome = await folder.RunAsync("deploy --resolve-image never shop");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, "")), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("shop_db: 0 out of 1 tasks\n").And.EndWith("overall progress: 2 out of 2 services\n"));
    }

    [Test]
    public async Task A_deploy_timeout_reports_why_services_have_not_converged()
    {
        Deployed(dbStatus: Pending).On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/web1/changes", Same)
            .On("POST /swarmnet/v1/services/db1/changes", Same).On("GET /nodes", "[]")
            .On("GET /tasks", $"[{Task("web1")},{Task("db1", "pending", "no suitable node")}]");
        var clock = new FakeTimeProvider();
        var running = folder.RunAsync("deploy --resolve-image never -q --timeout 5s shop", clock, default);
        await clock.UntilTimerAsync(TimeSpan.FromMilliseconds(500)); // the pause after the first poll
        clock.Advance(TimeSpan.FromSeconds(5));
        var outcome = await running;
        Assert.That(outcome.ExitCode, Is.EqualTo(6));
        Assert.That(outcome.Error, Does.Contain("stack shop has not converged within 5s: ").And.Contain(" of 2 services converged\n")
            .And.Contain("  shop_db: 0 of 1 tasks\n    1/1: no suitable node\n"));
    }

    [Test]
    public async Task An_earlier_rollback_of_an_unchanged_service_is_no_failure()
    {
        Deployed(status: ""","UpdateStatus":{"State":"rollback_completed"}""" + Ready).On("POST /secrets/secret1/update", "")
            .On("POST /swarmnet/v1/services/web1/changes", Same).On("POST /swarmnet/v1/services/db1/changes", Same)
            .On("GET /nodes", "[]").On("GET /tasks", $"[{Task("web1")},{Task("db1")}]");
        var outcome = await folder.RunAsync("deploy --resolve-image never shop");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    [TestCase(Same, 0)]
    [TestCase(Other, 4)]
    public async Task An_update_is_retried_unless_the_spec_has_changed_meanwhile(string meanwhile, int exitCode)
    {
        const string late = """{"message":"update out of sequence","code":"version_conflict"}""";
        Deployed().On("POST /secrets/secret1/update", "").On("POST /swarmnet/v1/services/db1/changes", Same)
            .On("POST /swarmnet/v1/services/web1/changes", Other).On("POST /swarmnet/v1/services/web1/changes", meanwhile)
            .On("POST /services/web1/update", late, 500).On("POST /services/web1/update", "{}")
            .On("GET /services/web1", Service("web", version: 8));
        var outcome = await folder.RunAsync("deploy -d --resolve-image never shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode), outcome.Error);
    }

    [Test]
    public async Task A_paused_update_ends_the_waiting()
    {
        Deployed(status: ""","UpdateStatus":{"State":"paused","Message":"task failed"},"Rollout":{"State":"failed","Code":"paused","Message":"the update is paused: task failed"}""").On("POST /secrets/secret1/update", "")
            .On("POST /swarmnet/v1/services/web1/changes", Same).On("POST /swarmnet/v1/services/db1/changes", Same)
            .On("GET /nodes", "[]").On("GET /tasks", "[]").On("POST /services/web1/update", "{}");
        var outcome = await folder.RunAsync("up --resolve-image never shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(6));
        Assert.That(outcome.Error, Does.Contain("service shop_web: the update is paused: task failed"));
    }

    [Test]
    public async Task Deploy_reads_stdin_and_reports_a_missing_Compose_file()
    {
        Empty();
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

    private static async Task<FakeDaemon> StartDaemonAsync() => (await FakeDaemon.StartAsync())
        .On("POST /swarmnet/v1/admission/review", "{}").On("POST /swarmnet/v1/stacks/shop/begin", "").On("POST /swarmnet/v1/stacks/shop/finish", "");

    private static string Service(string name, int version = 5, string image = "x", string status = Ready) => $$$"""
        {"ID":"{{{name}}}1","Version":{"Index":{{{version}}}},"Spec":{"Name":"shop_{{{name}}}","Labels":{{{Labels}}},"Mode":{"Replicated":{"Replicas":1}},
         "TaskTemplate":{"ContainerSpec":{"Image":"{{{image}}}"} } }{{{status}}} }
        """;

    private static string Task(string service, string state = "running", string why = "") => $$$"""
        {"ID":"{{{service}}}t","ServiceID":"{{{service}}}","Slot":1,"DesiredState":"running","Status":{"State":"{{{state}}}","Err":"{{{why}}}"} }
        """;

    private FakeDaemon Empty() => daemon.On("GET /services", "[]").On("GET /networks", "[]").On("GET /secrets", "[]").On("GET /configs", "[]");

    private FakeDaemon Deployed(
        string? networks = null, string? secrets = null, string? configs = null, string image = "x", string status = Ready,
        string dbStatus = Ready) => daemon
        .On("GET /services", $"[{Service("web", image: image, status: status)},{Service("db", status: dbStatus)},{Service("old")}]")
        .On("GET /networks", networks ?? $$"""[{"Id":"net1","Name":"shop_default","Driver":"overlay","Labels":{{Labels}} }]""")
        .On("GET /secrets", secrets ?? $$$"""[{"ID":"secret1","Version":{"Index":3},"Spec":{"Name":"shop_token","Labels":{{{Labels}}} } }]""")
        .On("GET /configs", configs ?? $$$"""
            [{"ID":"config1","Spec":{"Name":"shop_page","Labels":{{{Labels}}},"Data":"{{{Convert.ToBase64String(Encoding.UTF8.GetBytes("hello"))}}}"} }]
            """);

    /// <summary>All requests that may change an object of the stack.</summary>
    private string[] Sent() =>
        [.. daemon.Seen.Select(seen => $"{seen.Method} {seen.Path}").Where(request => !Reads.Any(read => request.StartsWith(read, StringComparison.Ordinal)))];
}
