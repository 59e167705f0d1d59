using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Doctor;

public sealed class ConnectivityDiagnosisTests
{
    private static readonly NetworkDiagnostics Healthy = new()
    {
        DeviceMtu = 1500, TaskMtu = 1450, PeerPaths = [new PeerPath("10.0.0.2", 1450, true), new PeerPath("10.0.0.3", 1450, true)],
    };

    [Test]
    public void All_is_well_in_one_line() => Assert.That(
        ConnectivityDiagnosis.Of(Healthy), Is.EqualTo(new[] { new Finding(Severity.Ok, "traffic", "the tasks of 2 other nodes are reachable") }));

    [Test]
    public void A_closed_port_is_told_with_the_side_that_closes_it()
    {
        Assert.That(Only(Healthy with { PeerPaths = [new PeerPath("10.0.0.2", 0, true)] }), Is.EqualTo((Severity.Error,
            "this host's firewall drops incoming traffic on UDP 4789 from the node at 10.0.0.2")));
        Assert.That(Only(Healthy with { DataPort = 5000, PeerPaths = [new PeerPath("10.0.0.2", 0, false)] }), Is.EqualTo((Severity.Error,
            "the node at 10.0.0.2 does not respond on UDP 5000: no packets from it reach this host")));
    }

    [TestCase("10.0.0.2", "allow it: iptables ")]
    [TestCase("fd00::2", "allow it: ip6tables ")]
    public void What_lets_packets_in_is_a_command_for_their_kind(string address, string fix) => Assert.That(
        ConnectivityDiagnosis.Of(Healthy with { PeerPaths = [new PeerPath(address, 0, true)] }).Single().Fix, Does.StartWith(fix));

    [Test]
    public void A_way_for_short_packets_is_told_with_the_MTU_that_fits()
    {
        var finding = ConnectivityDiagnosis.Of(Healthy with { PeerPaths = [new PeerPath("10.0.0.2", 1354, true)] }).Single();
        Assert.That((finding.Severity, finding.Summary), Is.EqualTo((Severity.Error,
            "the path to the node at 10.0.0.2 carries task packets of up to 1354 bytes, but the task MTU is 1450")));
        Assert.That(finding.Fix, Does.EndWith(" mtu 1400"));
    }

    [Test]
    public void Flushed_rules_and_missing_programs_are_told()
    {
        Assert.That(Only(Healthy with { LacksRules = true }), Is.EqualTo((Severity.Warn,
            "rules for published ports were just removed from this host's firewall")));
        Assert.That(Only(new NetworkDiagnostics { Error = "networks need nft: apt-get install nftables" }), Is.EqualTo((Severity.Error,
            "networking is unavailable on this host: networks need nft: apt-get install nftables")));
    }

    private static (Severity, string) Only(NetworkDiagnostics facts)
    {
        var finding = ConnectivityDiagnosis.Of(facts).Single();
        Assert.That((finding.Detail, finding.Fix), Is.Not.EqualTo(("", "")));
        return (finding.Severity, finding.Summary);
    }
}
