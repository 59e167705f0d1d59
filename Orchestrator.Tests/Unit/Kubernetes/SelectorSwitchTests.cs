using Orchestrator.Control.Services;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

public sealed class SelectorSwitchTests
{
    private static readonly string Workloads = Deployment("blue") + Deployment("green");

    private ManifestCluster cluster = null!;

    [SetUp]
    public async Task StartAsync() => cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task A_switch_keeps_the_pods_and_the_port_numbers(
        [Values("ClusterIP", "NodePort", "LoadBalancer")] string type, [Values("apply -f -", "stack deploy -d -c - s")] string command)
    {
        var prefix = command.StartsWith("stack", StringComparison.Ordinal) ? "s_" : "";
        await cluster.OkAsync(command, Workloads + Route("live", "blue", type));
        var (before, ports) = (cluster.State, Ports(prefix + "blue"));

        await cluster.OkAsync(command, Workloads + Route("live", "green", type));

        Assert.That(Ports(prefix + "green"), Is.EqualTo(ports));
        Assert.That(Ports(prefix + "blue"), Is.Empty);
        foreach (var old in before.Services.Values)
            Assert.That(TemplateIdentity.AreEquivalent(old.Spec, cluster.Service(old.Spec.Name).Spec), old.Spec.Name);
    }

    [Test]
    public async Task Two_Services_swap_their_workloads([Values("NodePort", "LoadBalancer")] string type)
    {
        await cluster.ApplyAsync(Workloads + Route("live", "blue", type) + Route("preview", "green", type, 8081));
        var (live, preview) = (Ports("blue"), Ports("green"));

        await cluster.ApplyAsync(Route("live", "green", type) + Route("preview", "blue", type, 8081));

        Assert.That(Ports("green"), Is.EqualTo(live));
        Assert.That(Ports("blue"), Is.EqualTo(preview));
    }

    [Test]
    public async Task A_switch_leaves_the_port_of_another_Service([Values("ClusterIP", "NodePort", "LoadBalancer")] string type)
    {
        await cluster.ApplyAsync(Workloads + Route("live", "blue", "NodePort"));
        var live = Ports("blue");
        await cluster.ApplyAsync(Route("preview", "blue", type));

        await cluster.ApplyAsync(Route("preview", "green", type));

        Assert.That(Ports("blue"), Is.EqualTo(live));
    }

    [Test]
    public async Task A_chosen_port_returns_from_a_workload_that_has_its_own()
    {
        await cluster.ApplyAsync(Workloads + Route("live", "blue", "NodePort") + Route("preview", "green", "NodePort"));
        var (live, preview) = (Ports("blue"), Ports("green"));

        await cluster.ApplyAsync(Route("live", "green", "NodePort"));
        await cluster.OkAsync("service scale -d green=3");
        Assert.That(Ports("green"), Is.EquivalentTo(live.Concat(preview)));

        await cluster.ApplyAsync(Route("live", "blue", "NodePort"));
        Assert.That(Ports("blue"), Is.EqualTo(live));
    }

    [Test]
    public async Task A_chosen_port_follows_a_switch_between_pods()
    {
        var set = Deployment("db").Replace("Deployment", "StatefulSet", StringComparison.Ordinal);
        await cluster.ApplyAsync(set + Route("main", "db, statefulset.kubernetes.io/pod-name: db-0", "NodePort"));
        var number = Ports("db").Single();

        await cluster.ApplyAsync(Route("main", "db, statefulset.kubernetes.io/pod-name: db-1", "NodePort"));

        Assert.That(cluster.Service("db").IngressPorts.Select(port => (port.Published, port.Name)), Is.EqualTo([(number, "swarmnet.slot=2")]));
    }

    private static string Route(string name, string app, string type, int port = 8080) => Object(
        "Service", name, $"spec: {{ type: {type}, selector: {{ app: {app} }}, ports: [{{ port: {port}, targetPort: 80 }}] }}");

    private uint[] Ports(string service) => [.. cluster.Service(service).IngressPorts.Select(port => port.Published)];
}
