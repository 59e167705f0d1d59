using System.Text;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Templating;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>The settings into which <c>x-swarmnet-semantics: compose</c> is translated.</summary>
public sealed class ComposeTranslationTests
{
    private const string Key = "x-swarmnet-semantics: compose";

    [TestCase("", "on-failure", "if-finished")]
    [TestCase("restart: 'no'", "none", "if-finished")]
    [TestCase("restart: always", "any", null)]
    [TestCase("deploy: {restart_policy: {delay: 1s} }", null, null)]
    [TestCase("deploy: {mode: replicated-job}", null, null)]
    [TestCase("deploy: {labels: {swarmnet.run: on-change} }", "none", "on-change")]
    public void A_service_finishes_unless_it_asks_for_restarts(string keys, string? condition, string? run)
    {
        var spec = Plan($"services: {{app: {{image: x, {keys} }} }}").Services.Single().Spec;
        Assert.That((spec.TaskTemplate!.RestartPolicy?.Condition, spec.Labels!.GetValueOrDefault("swarmnet.run")), Is.EqualTo((condition, run)));
    }

    [Test]
    public void An_awaited_service_runs_in_every_deployment_and_updates_are_ordered()
    {
        var plan = Plan("""
            services:
              db: {image: x}
              init: {image: x}
              app: {image: x, depends_on: {db: {condition: service_healthy, required: false}, init: {condition: service_completed_successfully} } }
            """);
        Assert.That(plan.Services[1].Spec.Labels!["swarmnet.run"], Is.EqualTo("every-release"));
        Assert.That(plan.Services[2].Spec.Labels!["swarmnet.depends-on"], Is.EqualTo("shop_db:healthy:optional:ordered,shop_init:completed"));
    }

    [TestCase("scale: 0", Key, false)]
    [TestCase("deploy: {replicas: 0}", Key, false)]
    [TestCase("scale: 1", Key, true)]
    [TestCase("scale: 0", "", true)]
    public void A_dependency_without_replicas_is_not_awaited(string keys, string overrides, bool isAwaited)
    {
        var plan = Plan($"services: {{base: {{image: x, {keys} }}, app: {{image: x, depends_on: [base] }} }}", overrides);
        Assert.That(plan.Services[1].Spec.Labels!.ContainsKey("swarmnet.depends-on"), Is.EqualTo(isAwaited));
    }

    [TestCase(""), TestCase("x-swarmnet-semantics: swarm")]
    public void Without_the_key_a_service_keeps_the_settings_of_Swarm_mode(string key)
    {
        var spec = Plan("services: {app: {image: x, volumes: [/data], environment: {A: '{{.Task.Slot}}'} } }", key).Services.Single().Spec;
        var container = spec.TaskTemplate!.ContainerSpec!;
        Assert.That(spec.Labels!.Keys.Except(key.Length > 0 ? ["swarmnet.semantics"] : []), Has.None.StartsWith("swarmnet."));
        Assert.That(new object?[] { spec.TaskTemplate.RestartPolicy, container.Hostname, container.Mounts!.Single().Source }, Is.All.Null);
        Assert.That(container.Env, Is.EqualTo(["A={{.Task.Slot}}"]));
    }

    [Test]
    public void The_key_has_two_values_and_is_kept_in_the_merged_file()
    {
        Assert.That(() => Plan("services: {}", "x-swarmnet-semantics: docker"), Throws.TypeOf<ComposeException>().With.Message.Contains("one of swarm, compose"));
        Assert.That(StackPlanner.Merge(Input("services: {app: {image: x} }", Key), noInterpolate: false), Does.Contain(Key));
    }

    [Test]
    public void An_included_file_cannot_choose_the_semantics_of_the_stack()
    {
        const string File = "include: [part.yaml]\nservices: {}";
        Assert.That(() => Plan(File, ""), Throws.TypeOf<ComposeException>().With.Message.Contains("part.yaml:1: x-swarmnet-semantics: applies to the whole stack"));
        Assert.That(Plan(File).Semantics, Is.EqualTo(Semantics.Compose));
    }

    [TestCase("app_1.a", "", "shop-app-1--a-{{.Task.Slot}}")]
    [TestCase("app", "hostname: own", "own")]
    [TestCase("app", "deploy: {mode: global}", "shop-app-{{.Node.ID}}")]
    [TestCase("app", "network_mode: host", null)]
    public void A_replica_has_a_stable_host_name(string service, string keys, string? hostname) =>
        Assert.That(ContainerOf(Plan($"services: {{{service}: {{image: x, {keys} }} }}").Services.Single()).Hostname, Is.EqualTo(hostname));

    [Test]
    public void A_variable_reaches_the_program_as_written([Range(1, 30)] int seed)
    {
        var random = new Random(seed);
        var text = string.Concat(random.GetItems<string>(["{", "{{", "}}", " ", "-", "\"", ".Task.Slot", "\\"], 12));
        var value = ContainerOf(Plan($"services: {{app: {{image: x, environment: {{A: '{text}'}} }} }}").Services.Single()).Env!.Single();
        Assert.That(TemplateExpander.Expand(value, new TemplateContext()), Is.EqualTo($"A={text}"));
    }

    [TestCase("755", "", "", "0:0 755")]
    [TestCase("600", "", "", "1000:100 600")]
    [TestCase("600", "user: '70'", "", "70:70 600")]
    [TestCase("600", "", "mode: 0440, uid: '5'", "5:100 440")]
    public void A_secret_keeps_the_mode_of_its_file_and_may_be_empty(string mode, string keys, string options, string expected)
    {
        var input = Input($"services: {{app: {{image: x, secrets: [{{source: key, {options} }}], {keys} }} }}\nsecrets: {{key: {{file: empty}} }}", Key);
        var plan = StackPlanner.Plan(input with { Stat = _ => new(PathKind.File, (UnixFileMode)Convert.ToInt32(mode, 8), 1000, 100, default) });
        var file = ContainerOf(plan.Services.Single()).Secrets!.Single().File!;
        Assert.That($"{file.Uid}:{file.Gid} {Convert.ToString(file.Mode, 8)}", Is.EqualTo(expected));
        Assert.That(plan.Secrets.Single().Request!.Labels, Does.ContainKey("swarmnet.allow-empty"));
    }

    [Test]
    public void Volumes_from_mounts_the_volumes_of_the_first_replica()
    {
        var plan = Plan("""
            services:
              app: {image: x, volumes_from: ["store:ro"], volumes: ["own:/logs"]}
              store: {image: x, volumes: [/var/data/, /logs, "./files:/files"], tmpfs: /tmp}
            volumes: {own: {}}
            """);
        Assert.That(MountsOf(plan.Services[1]), Does.StartWith("shop_store.var.data-{{.Task.Slot}}:/var/data/ shop_store.logs-{{.Task.Slot}}:/logs"));
        Assert.That(MountsOf(plan.Services[0]), Is.EqualTo("shop_own:/logs shop_store.var.data-1:/var/data/:ro /shop/files:/files:ro"));
        Assert.That(plan.Services[0].Spec.Labels!["swarmnet.depends-on"], Is.EqualTo("shop_store"));
        Assert.That(plan.ExplicitlyWritable, Does.Contain("/shop/files"));
    }

    [Test]
    public void Hooks_before_the_start_become_a_chain_of_one_shots()
    {
        const string File = """
            services:
              db: {image: x}
              app:
                image: x
                depends_on: [db]
                environment: {A: app, B: app}
                volumes: [/data]
                pre_start: [{command: first, user: root}, {command: second, image: y, environment: {B: hook}}]
            """;
        var services = Plan(File).Services[1..];
        Assert.That(services.Select(one => $"{one.Spec.Name} {ContainerOf(one).Image} {one.Spec.Labels!["swarmnet.depends-on"]}"), Is.EqualTo(
        [
            "shop_app-pre-start-1 x:latest shop_db:ordered", "shop_app-pre-start-2 y:latest shop_db:ordered,shop_app-pre-start-1:completed",
            "shop_app x:latest shop_db:ordered,shop_app-pre-start-2:completed",
        ]));
        Assert.That(ContainerOf(services[1]).Env, Is.EquivalentTo(["A=app", "B=hook"]));
        Assert.That(MountsOf(services[0]), Is.EqualTo("shop_app.data-1:/data"));
        Assert.That(() => Plan(File, ""), Throws.TypeOf<ComposeException>().With.Message.Contains(Key));
    }

    [TestCase(Key, "{command: touch /ready}", """["touch","/ready"]""", 0)]
    [TestCase(Key, "{command: touch /ready, user: root}", null, 1)]
    [TestCase("", "{command: touch /ready}", null, 1)]
    public void A_hook_after_the_start_runs_or_gets_a_warning(string key, string hook, string? command, int warnings)
    {
        var plan = Plan($"services: {{app: {{image: x, post_start: [{hook}] }} }}", key);
        Assert.That((plan.Services.Single().Spec.Labels!.GetValueOrDefault("swarmnet.startup.exec"), plan.Warnings.Length), Is.EqualTo((command, warnings)));
    }

    [TestCase("exec,uid=70,mode=0700", "exec uid=70")]
    [TestCase("rw,noexec,nosuid,size=1m", "")]
    public void Tmpfs_options_apply_without_the_key_too(string options, string expected)
    {
        var plan = Plan($"services: {{app: {{image: x, tmpfs: ['/run:{options}'] }} }}", "");
        var flags = ContainerOf(plan.Services.Single()).Mounts!.Single().TmpfsOptions!.Options ?? [];
        Assert.That((string.Join(' ', flags.Select(flag => string.Join('=', flag))), plan.Warnings.Length), Is.EqualTo((expected, 0)));
    }

    [TestCase(Key, "8080-8089 host"), TestCase("", "8080- ingress")]
    public void A_range_of_ports_gives_each_task_one(string key, string expected)
    {
        var port = Plan("services: {app: {image: x, ports: ['8080-8089:80'] } }", key).Services.Single().Spec.EndpointSpec!.Ports![0];
        Assert.That($"{port.PublishedPort}-{port.PublishedPortEnd} {port.PublishMode}", Is.EqualTo(expected));
    }

    [TestCase("a: {image: x, container_name: one}, b: {image: x, container_name: one}")]
    [TestCase("a: {image: x, healthcheck: {test: 'true', start_interval: 1s} }")]
    public void A_file_that_Compose_refuses_is_refused_only_with_the_key(string services)
    {
        Assert.That(() => Plan($"services: {{{services} }}"), Throws.TypeOf<ComposeException>());
        Assert.That(Plan($"services: {{{services} }}", "").Services, Is.Not.Empty);
    }

    [Test]
    public void An_image_ID_gets_no_tag() =>
        Assert.That(ContainerOf(Plan($"services: {{app: {{image: {new string('a', 64)} }} }}").Services.Single()).Image, Is.EqualTo($"sha256:{new string('a', 64)}"));

    [Test]
    public void Settings_that_need_no_action_get_no_warning() => Assert.That(
        Plan("""
            services:
              db: {image: x, expose: [5432], ports: ["127.0.0.1:5432:5432"], develop: {watch: []}, attach: true, networks: [back]}
            networks: {back: {driver: bridge}}
            """, "").Warnings,
        Is.Empty);

    private static ContainerSpecDto ContainerOf(PlannedService service) => service.Spec.TaskTemplate!.ContainerSpec!;

    private static string MountsOf(PlannedService service) =>
        string.Join(' ', ContainerOf(service).Mounts!.Select(mount => $"{mount.Source}:{mount.Target}{(mount.ReadOnly ? ":ro" : "")}"));

    private static StackPlan Plan(string compose, string overrides = Key) => StackPlanner.Plan(Input(compose, overrides));

    private static ComposeInput Input(string compose, string overrides) => new()
    {
        Name = "shop", Files = overrides.Length > 0 ? ["compose.yaml", "override.yaml"] : ["compose.yaml"], Folder = "/shop", Home = "/home",
        Variable = _ => null,
        ReadFile = path => Path.GetFileName(path) switch
        {
            "compose.yaml" => Encoding.UTF8.GetBytes(compose),
            "override.yaml" => Encoding.UTF8.GetBytes(overrides),
            "part.yaml" => Encoding.UTF8.GetBytes($"{Key}\nservices: {{part: {{image: x}} }}"),
            "empty" => [],
            _ => null,
        },
    };
}
