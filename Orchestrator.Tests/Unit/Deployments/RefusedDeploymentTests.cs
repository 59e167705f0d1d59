using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A fault at a random place among valid changes writes nothing, and the preview reports the same.</summary>
public sealed class RefusedDeploymentTests
{
    /// <summary>X and Y stand for random service names.</summary>
    private static readonly Dictionary<string, Fault> Faults = new()
    {
        ["task quota"] = new("quota", "X: deploy: { replicas: 11 }", "Y: deploy: { replicas: 11 }"),
        ["port quota"] = new("quota", "X: ports: ['7000-7005:7000-7005']", "Y: ports: ['7010-7015:7000-7005']"),
        ["host access"] = new("host-mount", "X: volumes: ['/srv:/srv']"),
        ["permission of a route"] = new("\"create config\"") { Configs = "c: { content: x }" },
        ["image policy"] = new("allowed registry", "X: image: other.test/app"),
        ["admission"] = new("admission plugin policy refused", "X: command: forbidden"),
        ["admission unavailable"] = new("could not review", "X: command: unreadable"),
        ["port of another namespace"] = new("in use", "X: ports: ['9999:80']"),
        ["port twice"] = new("7000", "X: ports: ['7000:80']", "Y: ports: ['7000:80']"),
        ["domain twice"] = new("a.test", $"X: {Labels("domain: a.test")}", $"Y: {Labels("domain: a.test")}"),
        ["gateway port"] = new("80", $"X: {Labels("domain: a.test")}", "Y: ports: ['80:80']"),
        ["certificate"] = new("certificate", $"X: {Labels("domain: a.test, swarmnet.domain.certificate: bad")}") { Secrets = "bad: { content: x }" },
        ["basic authentication"] = new("shop_bad", $"X: {Labels("domain: a.test, swarmnet.domain.basic-auth: bad")}") { Secrets = "bad: { content: x }" },
        ["service account"] = new("nobody", $"X: {Labels("service-account: nobody")}"),
        ["invalid spec"] = new("nonsense", "X: deploy: { placement: { constraints: [nonsense] } }"),
        ["secret driver"] = new("vault") { Secrets = "bad: { driver: vault }" },
        ["template"] = new("shop_bad") { Secrets = "bad: { content: '{{ nonsense', template_driver: golang }" },
        ["subnets"] = new("network shop_b", "X: networks: [b1, b2]")
        {
            Networks = "b1: &n { ipam: { config: [{ subnet: 10.77.0.0/24 }] } }, b2: *n",
        },
        ["external network"] = new("does not exist", "X: networks: [lan]") { Networks = "lan: { external: true }" },
    };

    private static IEnumerable<string> Kinds => Faults.Keys;

    [TestCaseSource(nameof(Kinds))]
    [Category("Slow")]
    public async Task A_refused_Compose_stack_changes_nothing(string kind)
    {
        await using var rig = await StartGuardedAsync();
        await rig.OkAsync(Deploy, RandomStack(0, new("")));
        for (var round = 1; round <= TestScale.Choose(sample: 2, all: 10, longRun: 200); round++)
        {
            var seed = (round * 10_000) + kind.Sum(letter => letter);
            await RefuseAsync(rig, Deploy, Diff, RandomStack(seed, Faults[kind]), Faults[kind].Message);
            await rig.OkAsync(Deploy, RandomStack(seed, new("")));
        }
    }

    [TestCase(Deploy, Diff)]
    [TestCase(Apply, Apply + " --dry-run=server")]
    public async Task A_refusal_in_one_namespace_changes_no_other(string deploy, string preview)
    {
        await using var rig = await DeploymentRig.StartAsync();
        var valid = Deployment("web") + ServiceFor("web", "port: 8080", "LoadBalancer") + Object("Namespace", "red");
        await RefuseAsync(rig, deploy, preview, valid + InNamespace("red", Deployment("db") + ServiceFor("db", "port: 8080", "LoadBalancer")), "in use");
        await RefuseAsync(rig, deploy, preview,
            valid + InNamespace("red", Deployment("db") + Object("ResourceQuota", "q", "spec: { hard: { limits.memory: 1Gi } }")), "memory limit");
        await rig.OkAsync(deploy, valid + InNamespace("red", Deployment("db")));
    }

    private static async Task RefuseAsync(DeploymentRig rig, string deploy, string preview, string file, string message)
    {
        var before = rig.Host.State;
        var previewed = await rig.RunAsync(preview, file);
        var refused = await rig.RunAsync(deploy, file);
        Assert.That(rig.Host.State, Is.SameAs(before), $"{file}\n{refused}");
        Assert.That(refused.ExitCode, Is.Not.Zero.And.EqualTo(previewed.ExitCode), $"{file}\n{previewed}");
        Assert.That((string[])[refused.Error, previewed.Error], Has.All.Contains(message), file);
    }

    private static async Task<DeploymentRig> StartGuardedAsync()
    {
        var rig = await DeploymentRig.StartAsync("""{"Tasks":20,"Ports":10}""");
        var host = rig.Host;
        Expect(201, await host.PostAsync("/services/create", """
            {"Name":"other","TaskTemplate":{"ContainerSpec":{"Image":"app"}},"EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":9999}]}}
            """));
        Expect(200, await host.PostAsync("/swarmnet/v1/access/update", """{"AllowedRegistries":["registry.test"]}"""));
        await host.CreateRoleAsync(
            "ci", "plan:service", "create:service", "update:service", "delete:service", "create:network", "create:secret", "update:secret");
        rig.User = await host.CreateUserAsync("ann", "viewer:blue", "ci:blue");
        var plugins = new ScriptedPlugins { Respond = (_, request) => ScriptedPlugins.Ok(Verdict(request["spec"]!.ToJsonString())) };
        host.Context.Manager = host.Context.Manager! with { Plugins = plugins };
        await host.ApplyAsync(Change.Create(ScriptedPlugins.Enabled("policy", ExtensionPoints.Admission)));
        return rig;

        static string Verdict(string spec) => spec.Contains("unreadable", StringComparison.Ordinal)
            ? "{}"
            : $$"""{"allowed":{{(spec.Contains("forbidden", StringComparison.Ordinal) ? "false" : "true")}}}""";
    }

    /// <summary>Two seeds differ in a secret, a network, and services to create, update and prune.</summary>
    private static string RandomStack(int seed, Fault fault)
    {
        var random = new Random(seed);
        var names = "abcdefg".ToCharArray();
        random.Shuffle(names);
        var network = $"n{random.Next(5)}";
        var valid = names.Skip(2).Take(random.Next(1, 5)).Select((name, index) =>
            $"{name}: deploy: {{ replicas: {random.Next(4)} }}, networks: [{network}], secrets: [{(random.Next(2) == 0 ? "key" : "")}], "
            + $"ports: [{(index == 0 ? "'8000:80'" : "")}]");
        var faulty = fault.Services.Select(service => names[service[0] - 'X'] + service[1..]);
        return Compose(valid.Concat(faulty).Order(StringComparer.Ordinal)) + $$"""
            secrets: { key: { content: seed{{seed}} }, {{fault.Secrets}} }
            configs: { {{fault.Configs}} }
            networks: { {{network}}: {}, {{fault.Networks}} }
            """;
    }

    private static string Labels(string labels) => $"deploy: {{ labels: {{ swarmnet.{labels} }} }}";

    private sealed record Fault(string Message, params string[] Services)
    {
        public string Secrets { get; init; } = "";

        public string Configs { get; init; } = "";

        public string Networks { get; init; } = "";
    }
}
