using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Doctor;

public sealed class NetworkDiagnosisTests
{
    private StateStore store = new();
    private ulong index;

    [Test]
    public void A_cluster_without_networks_has_no_network_findings()
    {
        Start("10.0.0.0/8");
        Apply(Change.Create(Network("ingress", 0) with { Spec = new NetworkSpec { Name = "ingress", Ingress = true } }));
        Assert.That(Findings(), Is.Empty);
    }

    [TestCase(1, Severity.Ok, "networks use 1 of the 16 subnets of 10.0.0.0/20")]
    [TestCase(14, Severity.Ok, "networks use 14 of the 16 subnets of 10.0.0.0/20")]
    [TestCase(15, Severity.Warn, "networks use 15 of the 16 subnets of 10.0.0.0/20")]
    [TestCase(16, Severity.Error, "networks use 16 of the 16 subnets of 10.0.0.0/20")]
    public void Address_pool_exhaustion_is_reported(int networks, Severity severity, string what)
    {
        Start("10.0.0.0/20");
        Apply([.. Enumerable.Range(0, networks).Select(number => Change.Create(Network($"n{number}", number)))]);
        Assert.That(Findings(), Is.EqualTo(new[] { (severity, what) }));
    }

    [TestCase(200, null)]
    [TestCase(230, Severity.Warn)]
    [TestCase(253, Severity.Error)]
    public void Address_exhaustion_in_a_network_is_reported(int used, Severity? severity)
    {
        Start("10.0.0.0/8");
        Apply(Change.Create(Network("web", 1)));
        Apply([.. Enumerable.Range(2, used).Select(host => Change.Create(new AttachedContainer
        {
            Endpoint = $"e{host}", NodeId = new NodeId("n"), Address = new NetworkAddress { Network = new NetworkId("web"), Address = $"10.0.1.{host}" },
        }))]);
        var findings = Findings().Skip(1).ToArray();
        Assert.That(findings, Is.EqualTo(severity is { } severe
            ? [(severe, $"services and tasks use {used} of the 253 addresses of network web")]
            : Array.Empty<(Severity, string)>()));
    }

    [Test]
    public void Nodes_with_broken_networking_or_without_encryption_are_named()
    {
        Start("10.0.0.0/8");
        Apply(
            Change.Create(Network("safe", 1) with
            {
                Spec = new NetworkSpec { Name = "safe", Options = StringMap.Empty.Add(NetworkSpec.Encryption, "") },
            }),
            Node("old", null),
            Node("broken", new NodeNetworking { Error = "nft is missing: apt-get install nftables" }),
            Node("open", new NodeNetworking()),
            Node("good", new NodeNetworking { PublicKey = "key" }));
        Assert.That(Findings().Skip(1), Is.EqualTo(new[]
        {
            (Severity.Error, "broken, old, open cannot encrypt, and network safe must be encrypted"),
            (Severity.Error, "networking is unavailable on node broken: nft is missing: apt-get install nftables"),
        }));
    }

    [Test]
    public void Published_ports_in_use_are_reported_with_the_owning_process()
    {
        Start("10.0.0.0/8");
        Apply(
            Change.Create(Network("web", 1)),
            Node("busy", new NodeNetworking { PortConflicts = ["tcp/80 nginx (812)", "udp/53 dnsmasq (77)"] }));
        Assert.That(Findings().Skip(1), Is.EqualTo(new[]
        {
            (Severity.Warn, "published ports that are not forwarded to tasks on node busy: tcp/80 nginx (812), udp/53 dnsmasq (77)"),
        }));
    }

    private static Change Node(string name, NodeNetworking? networking)
    {
        var node = ApiHost.SampleNode(name, name);
        return Change.Create(node with { Description = node.Description with { Networking = networking } });
    }

    private static SwarmNetwork Network(string name, int number) => new()
    {
        Id = new NetworkId(name), Spec = new NetworkSpec { Name = name }, Number = number + 1,
        Subnet = $"10.0.{number}.0/24", Gateway = $"10.0.{number}.1",
    };

    private (Severity, string)[] Findings() =>
    [
        .. NetworkDiagnosis.Of(store.Current).Concat(NodeProblems.Of(store.Current, new()).Select(one => one.Finding))
            .Select(finding => (finding.Severity, finding.Summary)),
    ];

    private void Start(string pool)
    {
        (store, index) = (new StateStore(), 0);
        Apply(Change.Create(new Cluster { Id = new ClusterId("c"), Spec = new ClusterSpec { AddressPools = [pool] } }));
    }

    private void Apply(params Change[] changes) =>
        Assert.That(store.Apply(++index, Transaction.Of(changes)).Rejection, Is.Null);
}
