using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Clustering;

/// <summary>Renews the node's certificate long before expiry, and at once if its role or CA changes.</summary>
internal sealed partial class CertificateRenewal(AgentContext agent, ManagerList managers, TrustReconciler trust)
{
    /// <summary>A timer cannot exceed a few weeks, and the wall clock may be changed.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    /// <summary>Prevents a busy loop when a manager with a slow clock issues certificates that are due.</summary>
    private static readonly TimeSpan MinWait = TimeSpan.FromMinutes(1);
    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(10), TimeSpan.FromHours(1));

    /// <summary>A demoted manager keeps its role until it has left the Raft group.</summary>
    private static readonly Backoff RoleRetry = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromMinutes(1));

    private readonly ILogger _log = agent.Loggers.For("Agents.Joining.CertificateRenewal");
    private readonly JoinClient _client = new(agent.Clock);
    private readonly Signal _settingsChanged = new(agent.Clock);

    public void Wake() => _settingsChanged.Set();

    public async Task RunAsync(CancellationToken ct)
    {
        var earliest = agent.Now;
        while (true)
        {
            var due = agent.Identity.Current.Validity.RenewAt(agent.Randomness.Next());
            due = due > earliest ? due : earliest;
            while (!IsDue(due) && IsUpToDate(agent.Identity.Current))
                await _settingsChanged.WaitAsync(due - agent.Now < MaxWait ? due - agent.Now : MaxWait, ct);
            for (var failures = 1; !await TryAsync(due, ct); failures++)
            {
                var retry = IsDue(due) ? Retry : RoleRetry;
                await _settingsChanged.WaitAsync(retry.Delay(failures, agent.Randomness.Next()), ct);
            }
            earliest = agent.Now + MinWait;
        }
    }

    private bool IsDue(DateTimeOffset due) => due <= agent.Now;

    private bool IsUpToDate(NodeIdentity identity) =>
        (managers.Settings.Role ?? identity.Role) == identity.Role && trust.AcceptsIssuerOf(identity);

    /// <returns>true if the certificate is now up to date</returns>
    private async Task<bool> TryAsync(DateTimeOffset due, CancellationToken ct)
    {
        if (!IsDue(due) && IsUpToDate(agent.Identity.Current))
            return true;
        if (managers.Current is not { } manager)
            return false;
        try
        {
            var current = agent.Identity.Current;
            var next = await _client.RenewAsync(manager, agent.Identity, ct);
            if (!IsDue(due) && next.Role == current.Role && next.Tls.Issuer == current.Tls.Issuer)
            {
                LogSameRole(next.Role);
                next.Dispose();
                return false;
            }
            if (!trust.TryReplace(current, next))
                return false;
            LogRenewed(next.Role, next.Validity.NotAfter);
            return true;
        }
        catch (Exception e) when (e is JoinException or IOException)
        {
            LogFailed(agent.Identity.Current.Validity.NotAfter, e.Message);
            return false;
        }
    }

    [LoggerMessage(Level = LogLevel.Information,
        Message = "this node has a new {Role} certificate, valid until {End}")]
    private partial void LogRenewed(NodeRole role, DateTimeOffset end);

    [LoggerMessage(Level = LogLevel.Debug, Message = "this node's role change is pending; it is still a {Role}")]
    private partial void LogSameRole(NodeRole role);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "cannot renew this node's certificate (valid until {End}), retrying: {Error}")]
    private partial void LogFailed(DateTimeOffset end, string error);
}
