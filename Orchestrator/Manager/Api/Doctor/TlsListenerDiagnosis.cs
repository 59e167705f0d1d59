using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Checks that remote clients can reach this manager, and the managers that join later. Pure.</summary>
internal static class TlsListenerDiagnosis
{
    private const string Check = "api";

    /// <param name="port">of this manager's TLS listener; null if it has none</param>
    /// <param name="isOwn">the daemon's own setting has opened that listener</param>
    /// <param name="error">why this manager cannot listen on the cluster's port</param>
    public static IEnumerable<Finding> Of(StateSnapshot state, int? port, bool isOwn, string? error)
    {
        if (state.Access is { TlsPort: > 0 and var common })
            return [OfClusterPort(common, port, isOwn, error)];
        var fix = $"run swarmnet access update --tls-port {port ?? Defaults.ApiPort}";
        var hasCallers = !state.All(StoredKinds.Users).IsEmpty || !state.All(StoredKinds.ServiceAccounts).IsEmpty;
        // An identity provider may serve only the web UI, so it does not show that a listener is missing.
        if (isOwn && (hasCallers || !state.All(StoredKinds.IdentityProviders).IsEmpty))
            return
            [
                new(Severity.Warn, Check, "the API's TLS listener is a setting of this daemon, but not of the cluster",
                    "a new manager has no listener, so replacing the managers locks out users and pipelines", fix),
            ];
        return port is null && hasCallers
            ?
            [
                new(Severity.Warn, Check, "this manager does not serve the API over TLS",
                    "the cluster's users and service accounts cannot reach it", fix),
            ]
            : [];
    }

    private static Finding OfClusterPort(int common, int? port, bool isOwn, string? error)
    {
        if (port == common)
            return new(Severity.Ok, Check, $"the API is served over TLS on port {common}");
        return isOwn
            ? new(Severity.Warn, Check, $"this manager serves the API over TLS on port {port}, instead of {common}",
                "the daemon's own setting overrides the cluster's port, which new contexts and tasks are given",
                "remove the TLS address from the daemon's setting hosts, and restart the daemon")
            : new(error is null ? Severity.Warn : Severity.Error, Check,
                error ?? $"this manager does not listen on port {common} yet",
                "users, pipelines and service accounts cannot reach this manager on the cluster's TLS port",
                "stop the program that uses the port, or run swarmnet access update --tls-port PORT");
    }
}
