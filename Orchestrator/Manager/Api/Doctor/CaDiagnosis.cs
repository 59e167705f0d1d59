using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Clustering;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Warns of a CA that expires soon, and names the nodes that a rotation is waiting for. Pure.</summary>
internal static class CaDiagnosis
{
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(90);

    public static IEnumerable<Finding> Of(StateSnapshot state, DateTimeOffset now)
    {
        if (state.Cluster is { } cluster && CaRotations.ExpiryOf(cluster) is { } end && end - now < WarningPeriod)
            yield return new Finding(
                end > now ? Severity.Warn : Severity.Error, "ca",
                $"the cluster's CA {(end > now ? "expires" : "expired")} at {Validity.Text(end)}",
                "after that, nodes cannot connect, and backups with this CA cannot be restored",
                cluster.Rotation is null
                    ? "run swarmnet ca --rotate and take a new backup; otherwise the leader rotates to a generated CA "
                        + $"{CaRotations.RenewalPeriod.Days} days before the expiry"
                    : "let the rotation complete, then take a new backup");
        if (CaWrites.PendingNodes(state) is not [_, ..] pending)
            yield break;
        yield return new Finding(
            Severity.Warn, "ca", $"the CA rotation is waiting for {CaWrites.Some(pending)}",
            state.Cluster!.Rotation is null
                ? "these nodes still trust the old CA"
                : "the old CA stays valid, and no host can join, until the rotation is complete",
            "if this lasts, check the daemon's log on these nodes; upgrade, stop or remove a node that cannot follow");
    }
}
