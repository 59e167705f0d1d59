using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Raft;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Clustering;

/// <summary>Renews a manager's certificate that has expired, or is not valid yet because of a wrong clock. No node
/// would accept it, so the manager issues its own. It reads the CA key from the log before Raft starts, because a group
/// whose certificates are all invalid cannot commit.</summary>
internal static partial class ManagerCertificate
{
    /// <summary>Call before the manager starts.</summary>
    /// <returns>true when the identity was replaced, and has to be stored</returns>
    /// <exception cref="LogException">the log cannot be used</exception>
    public static bool RenewInvalid(StoredNode node, LiveIdentity identity, HostContext context)
    {
        var old = identity.Current;
        var log = context.Paths.Log;
        if (!node.Manager || old.Validity.Contains(context.Now) || !RaftStorage.HasMemberState(log))
            return false;
        var logger = context.Logging.For("NodeMembership.ManagerCertificate");
        var store = new StateStore();
        StoredState.Read(
            context.Options.RaftOf(log, old.NodeId, node.AdvertiseAddress),
            new RaftContext(store, logger, context.Time) { Ids = context.Ids, Encryption = context.Encryption });
        if (store.Current.Cluster is not { } cluster)
            return false;
        try
        {
            identity.Replace(CaRotations.SelfIssue(cluster, old.Peer, context.Now));
        }
        catch (PeerException e) when (e.Problem == PeerProblem.Clock)
        {
            return false; // the certificate may be valid once the clock is right
        }
        LogRenewed(logger, old.Validity, identity.Current.Validity.NotAfter);
        return true;
    }

    [LoggerMessage(LogLevel.Warning,
        "this manager's certificate was only valid from {Old}; the new one is valid until {End}")]
    private static partial void LogRenewed(ILogger logger, Validity old, DateTimeOffset end);
}
