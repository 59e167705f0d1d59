using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Control.Certificates;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Tests.Unit.Api;

/// <summary>The API takes these values from the names of enum members (<c>Wire.Name</c>), so a renamed member would
/// break released clients. New members may be added here; existing values must not change.</summary>
public sealed class EnumNameTests
{
    [TestCase(typeof(BackupConsistency), "stop command live")]
    [TestCase(typeof(BackupPhase),
        "queued preparing precopying stopping saving pruning restoring importing succeeded failed starting switching")]
    [TestCase(typeof(CertificateSource), "none acme internal secret")]
    [TestCase(typeof(CertificateState), "pending valid staging expiring failing expired unused")]
    [TestCase(typeof(FailureAction), "pause continue rollback")]
    [TestCase(typeof(ForecastModel), "none trend daily weekly")]
    [TestCase(typeof(LocalNodeRole), "inactive worker manager")]
    [TestCase(typeof(MountType), "bind volume tmpfs")]
    [TestCase(typeof(PodContainerKind), "init sidecar")]
    [TestCase(typeof(PodContainerState), "waiting running exited")]
    [TestCase(typeof(PortProtocol), "tcp udp sctp")]
    [TestCase(typeof(PublishMode), "ingress host")]
    [TestCase(typeof(ScalingCause), "metrics forecast bounds idle request")]
    [TestCase(typeof(ScalingLimit), "none minimum maximum stabilization rate disabled missingdata update quota")]
    [TestCase(typeof(SchedulingStrategy), "spread binpack random usage")]
    [TestCase(typeof(Severity), "ok warn error")]
    [TestCase(typeof(VolumeMovePhase),
        "preparing copying waiting stopping finishing starting completed failed cancelled")]
    public void Enum_members_keep_their_names_in_the_API(Type type, string values) =>
        Assert.That(Enum.GetNames(type).Select(name => name.ToLowerInvariant()), Is.EquivalentTo(values.Split(' ')));
}
