using Orchestrator.Manager.Api.Clustering;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Names the nodes that a CA rotation is waiting for. Pure.</summary>
internal static class CaDiagnosis
{
    public static IEnumerable<Finding> OfRotation(StateSnapshot state)
    {
        if (CaWrites.PendingNodes(state) is not [_, ..] pending)
            yield break;
        yield return new Finding(
            Severity.Warn, "ca", $"the CA rotation is waiting for {CaWrites.Summarize(pending)}",
            state.Cluster!.Rotation is null
                ? "these nodes still trust the old CA"
                : "the old CA stays valid, and no host can join, until the rotation is complete",
            "if this lasts, check the daemon's log on these nodes; upgrade, stop or remove a node that cannot follow");
    }
}
