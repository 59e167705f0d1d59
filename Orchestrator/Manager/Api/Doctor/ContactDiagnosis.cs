using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Whether this host and its managers can reach each other. Pure.</summary>
internal static class ContactDiagnosis
{
    public const string Rejoin = "run the command that swarmnet join-token worker prints on a manager; the worker "
        + "keeps its labels and volumes";

    public static IEnumerable<Finding> Of(HostDiagnostics diagnostics)
    {
        if (diagnostics.StaleAddress.Length > 0)
            yield return new(Severity.Warn, "address",
                $"this manager advertises {diagnostics.StaleAddress}, which is not an address of this host",
                "other nodes cannot reach this manager, unless NAT forwards that address",
                "set \"advertise-addr\" in /etc/swarmnet/swarmnet.json, and run systemctl restart swarmnet\n"
                + $"on each worker that stays down, {Rejoin}");
        if (diagnostics.Disconnection is { IsClone: true } rejection)
            yield return new(Severity.Error, "session", rejection.Error, "this host starts no tasks",
                "to use it for something else, run swarmnet leave --force on it, which does not affect the original");
        else if (diagnostics is { Disconnection: { } failure, Node.Role: LocalNodeRole.Worker })
            yield return new(Severity.Warn, "session",
                $"this worker has no session with the manager at {failure.Manager}: {failure.Error}",
                "its tasks keep running, but it learns of no changes, and the managers count it as down",
                $"check that the managers run, and that their port is open to this host\nif they have moved, {Rejoin}");
    }
}
