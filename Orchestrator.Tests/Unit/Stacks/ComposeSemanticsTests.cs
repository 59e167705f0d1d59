using System.Text;
using Orchestrator.Client.Stacks;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Files that were written for Docker Compose keep their meaning.</summary>
public sealed class ComposeSemanticsTests
{
    [Test]
    public void A_dotted_key_gets_a_distinct_valid_name_and_stays_the_DNS_name()
    {
        var plan = Plan("""
            services: {a.b: {image: x, networks: [n.m]}, a-b: {image: x, depends_on: [a.b], network_mode: "service:a.b"}}
            networks: {n.m: {}}
            """);
        var name = plan.Services[0].Spec.Name;
        Assert.That(name, Is.EqualTo("shop_a--b"));
        Assert.That(plan.Networks.Single().Name, Is.EqualTo("shop_n--m"));
        Assert.That(Aliases(plan, "a.b"), Is.EqualTo("a.b"));
        Assert.That(plan.Services[1].Spec.Labels!.Values.Count(value => value == name), Is.EqualTo(2));
    }

    [TestCase("", "none", 0)]
    [TestCase("restart: on-failure", "on-failure", 0)]
    [TestCase("deploy: {restart_policy: {max_attempts: 2}}", "on-failure", 0)]
    [TestCase("deploy: {mode: replicated-job}", null, 0)]
    [TestCase("restart: always", "any", 1)]
    public void A_service_whose_completion_is_awaited_runs_once(string keys, string? condition, int warnings)
    {
        var plan = Plan($$"""
            services:
              init: {image: x, {{keys}} }
              app: {image: x, depends_on: {init: {condition: service_completed_successfully} } }
            """);
        Assert.That(plan.Services.Select(one => one.Spec.TaskTemplate!.RestartPolicy?.Condition), Is.EqualTo(new[] { condition, null }));
        Assert.That(plan.Warnings, Has.Length.EqualTo(warnings));
    }

    [Test]
    public void A_container_name_resolves_on_all_networks_and_a_link_alias_only_within_the_stack()
    {
        var plan = Plan("""
            services:
              db: {image: x, container_name: pg, networks: [back, default, proxy]}
              app: {image: x, container_name: app, links: ["db:database"], networks: [default, proxy]}
            networks: {back: {}, proxy: {external: true}}
            """);
        Assert.That((Aliases(plan, "db"), Aliases(plan, "app")), Is.EqualTo(("db,pg db,pg db,database,pg", "app app")));
        Assert.That(plan.Warnings, Is.Empty);
    }

    [TestCase("""c: {image: x, links: ["b:DB"]}""")]
    [TestCase("db: {image: x}")]
    [TestCase("c: {image: x, hostname: db}")]
    [TestCase("c: {image: x, container_name: db}")]
    [TestCase("c: {image: x, networks: {default: {aliases: [db]}}}")]
    public void An_alias_never_leads_to_two_services(string other)
    {
        var plan = Plan($$"""services: {a: {image: x}, b: {image: x, links: ["a:db"]}, {{other}} }""");
        Assert.That((Aliases(plan, "a"), Aliases(plan, "b")), Is.EqualTo(("a", "b")));
        Assert.That(plan.Warnings[0].Text, Does.Contain("also a name of service"));
    }

    [TestCase(NetworkSpec.Overlay, true)]
    [TestCase("macvlan", false)]
    public void A_new_alias_keeps_the_tasks_unless_the_engine_registers_it(string driver, bool isKept)
    {
        var plane = new ControlPlane();
        plane.AddCluster();
        plane.AddNode("n1", ControlPlane.WithNetworks);
        var network = plane.AddNetwork("back", spec => spec with { Driver = driver });
        var id = plane.AddService("db", 1, spec => WithAliases(spec, "db"));
        plane.Converge();
        var before = plane.Running(id).Single().Id;
        plane.UpdateService(id, spec => WithAliases(spec, "db", "pg"));
        plane.Converge();
        Assert.That(plane.Wanted(id).Single().Id == before, Is.EqualTo(isKept));

        ServiceSpec WithAliases(ServiceSpec spec, params ImmutableArray<string> aliases) =>
            spec with { Template = spec.Template with { Networks = [new() { Network = network.Id.Value, Aliases = aliases }] } };
    }

    [TestCase("enable_ipv6: true", 2, 0)]
    [TestCase("enable_ipv6: false", 1, 0)]
    [TestCase("", 1, 1)]
    public void An_IPv6_subnet_counts_only_if_IPv6_is_enabled(string keys, int subnets, int warnings)
    {
        var plan = Plan($$"""
            services: {app: {image: x} }
            networks: {default: {ipam: {config: [{subnet: 172.22.1.0/24}, {subnet: "fd11:1::/64"}]}, {{keys}} } }
            """);
        Assert.That((plan.Networks.Single().Spec!.Ipam!.Config!.Count, plan.Warnings.Length), Is.EqualTo((subnets, warnings)));
    }

    [Test]
    public async Task An_override_file_is_named_and_not_merged([Values("compose.override.yml", "docker-compose.override.yaml")] string name)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var folder = new StackFolder(daemon.Address, "services: {web: {image: x}}") { Files = { [name] = "services: {web: {user: ann}}" } };
        var outcome = await folder.RunAsync("config");
        Assert.That(outcome.Error, Does.Contain($"-c compose.yaml -c {name}"));
        Assert.That(outcome.Out, Does.Contain("web").And.Not.Contain("ann"));
        Assert.That((await folder.RunAsync("config -c compose.yaml")).Error, Is.Empty);
    }

    [Test]
    public async Task Warnings_are_grouped_and_the_most_serious_come_first()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var harmless = string.Concat(Enumerable.Range(0, 600).Select(i => $"  s{i}: {{image: x, volumes: ['/a:/a:z']}}\n"));
        var outcome = await new StackFolder(daemon.Address, $"services:\n{harmless}  a: {{image: x, cpu_quota: 2}}\n  b: {{image: x, gpus: all}}")
            .RunAsync("diff shop");
        Assert.That(
            outcome.Error.Split('\n').Where(line => line.Contains("warning: ")).Select(line => line.Split(": ")[2]),
            Is.EqualTo(new[] { "services.b.gpus", "services.a.cpu_quota", "services.s0.volumes (and in 599 other places)" }));
    }

    [TestCase("'/a:/a:z', '/b:/b:Z'", 1)]
    [TestCase("'data:/a:z'", 0)]
    public void Relabeling_gets_at_most_one_kind_of_warning(string mounts, int kinds) => Assert.That(
        Plan($"services: {{a: {{image: x, volumes: [{mounts}]}}}}\nvolumes: {{data: {{}}}}").Warnings.DistinctBy(one => one.Text).Count(),
        Is.EqualTo(kinds));

    private static string Aliases(StackPlan plan, string key) => string.Join(
        ' ', plan.Services.Single(one => one.Key == key).Spec.TaskTemplate!.Networks!.Select(one => string.Join(',', one.Aliases!)));

    private static StackPlan Plan(string text) => StackPlanner.Plan(new ComposeInput
    {
        Name = "shop",
        Files = ["compose.yml"],
        Folder = "/srv/shop",
        Home = "/srv",
        Variable = _ => null,
        ReadFile = path => path.EndsWith("compose.yml", StringComparison.Ordinal) ? Encoding.UTF8.GetBytes(text) : null,
    });
}
