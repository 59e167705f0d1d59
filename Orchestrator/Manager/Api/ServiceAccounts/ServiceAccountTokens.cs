using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.ServiceAccounts;

/// <summary>Authenticates a task's service account token, which is valid only until the task ends.</summary>
internal static class ServiceAccountTokens
{
    public const string Prefix = TaskToken.Prefix;

    /// <returns>null if the token is malformed</returns>
    public static CredentialCheck? CreateCheck(string token) => TaskToken.Parse(token) is { } claims
        ? (state, now) => Check(token, claims, state, now)
        : null;

    private static Principal? Check(string token, TaskToken claims, StateSnapshot state, DateTimeOffset now)
    {
        if (now >= claims.ExpiresAt || state.Access is not { } access
            || !claims.IsSignedAs(token, access.SigningKey.Span)
            || state.Task(claims.Task) is not { } task || HasEnded(state, task)
            || !state.All(StoredKinds.ServiceAccounts).TryGetValue(claims.AccountId, out var account))
            return null;
        var ns = Namespaces.FromStored(account.Namespace);
        return new Principal($"service-account:{ns}/{account.Name}", account.Bindings, claims.ExpiresAt)
        {
            Namespace = ns,
        };
    }

    /// <summary>A task that is stopping may still use the API, unless its node is down: that node would never report
    /// that the task has stopped.</summary>
    private static bool HasEnded(StateSnapshot state, ServiceTask task) =>
        task.Status.State.IsTerminal() || state.Node(task.NodeId) is not { } node
        || (node.IsDown && !task.IsDesiredToRun());
}
