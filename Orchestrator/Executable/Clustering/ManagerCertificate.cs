using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Raft;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Clustering;

/// <summary>
/// Renews the certificate of a manager that was off for so long that it has expired: no node would talk to it, and
/// nobody else could renew it. The manager has the key of the CA itself, in its log: it is read before that is opened,
/// since a group whose certificates have all expired agrees on nothing, and so confirms no entry of it.
/// </summary>
internal static partial class ManagerCertificate
{
    /// <summary>Before the manager starts.</summary>
    /// <returns>true when the identity was replaced, and has to be stored</returns>
    /// <exception cref="LogException">the log cannot be used</exception>
    public static bool RenewExpired(StoredNode node, LiveIdentity identity, HostContext context)
    {
        var old = identity.Current;
        var log = new DataPaths(context.Options.DataDirectory).Log;
        if (!node.Manager || old.Validity.NotAfter > context.Now || !RaftStorage.HoldsMember(log))
            return false;
        var logger = context.Logging.For("NodeMembership.ManagerCertificate");
        var store = new StateStore();
        StoredState.Read(
            context.Options.RaftOf(log, old.NodeId, node.AdvertiseAddress),
            new RaftContext(store, logger, context.Time) { Ids = context.Ids, Seal = context.Seal });
        if (store.Current.Cluster is not { } cluster)
            return false;
        identity.Replace(CaRotations.SelfIssue(cluster, old.Peer, context.Now));
        LogRenewed(logger, old.Validity.NotAfter, identity.Current.Validity.NotAfter);
        return true;
    }

    [LoggerMessage(LogLevel.Warning,
        "this manager's certificate expired at {Expired} while it was offline; the new one is valid until {End}")]
    private static partial void LogRenewed(ILogger logger, DateTimeOffset expired, DateTimeOffset end);
}
