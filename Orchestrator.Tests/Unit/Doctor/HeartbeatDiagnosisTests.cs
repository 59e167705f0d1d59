using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Doctor;

public sealed class HeartbeatDiagnosisTests
{
    [Test]
    public void A_cluster_of_an_earlier_version_hears_how_to_notice_lost_hosts_sooner()
    {
        var finding = HeartbeatDiagnosis.Of(Cluster(new ClusterSpec())).Single();
        Assert.That(finding.Severity, Is.EqualTo(Severity.Warn));
        Assert.That(finding.Summary, Does.StartWith("a failed node is detected after 15 s"));
        Assert.That(finding.Fix, Is.EqualTo(
            "swarmnet update --dispatcher-heartbeat 1s, or to keep the current timeout: swarmnet update --down-after 15s"));
    }

    [Test]
    public void Who_has_chosen_hears_nothing()
    {
        Assert.That(HeartbeatDiagnosis.Of(Cluster(new ClusterSpec { HeartbeatPeriod = Defaults.NewHeartbeatPeriod })), Is.Empty);
        Assert.That(HeartbeatDiagnosis.Of(Cluster(new ClusterSpec { HeartbeatPeriod = TimeSpan.FromSeconds(30) })), Is.Empty);
        Assert.That(HeartbeatDiagnosis.Of(Cluster(new ClusterSpec
        {
            Labels = StringMap.Empty.Add(LabelNames.DownAfter, "15s"),
        })), Is.Empty);
    }

    private static Cluster Cluster(ClusterSpec spec) => new() { Id = new ClusterId("c"), Spec = spec };
}
