using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.NodeAgent;
using Orchestrator.Raft;

namespace Orchestrator.Executable.Recovery;

/// <summary>Rewrites a stopped manager's Raft log so that the manager is the only member.</summary>
internal static partial class ForcedCluster
{
    /// <summary>Atomic with respect to crashes.</summary>
    /// <exception cref="Raft.Log.LogException">the log cannot be used or written</exception>
    /// <exception cref="ApiException">the log holds no cluster state; nothing was changed</exception>
    public static void Create(StoredNode state, HostContext context)
    {
        var logger = context.Logging.For("Recovery.ForcedCluster");
        var store = new StateStore();
        var options = new RaftNodeOptions
        {
            Directory = context.Paths.Log,
            Node = state.NodeId,
            Address = state.AdvertiseAddress,
        };
        NewGroup.FromMember(options, new RaftContext(store, logger, context.Time) { Encryption = context.Encryption },
            () => Recover(store.Current, state, new NetworkId(context.Ids.Next()), context.Now).ToCommand());
        // The agent must connect to the local manager, not to former ones that may have removed this node.
        DurableFile.Remove(Path.Combine(context.Paths.Agent, AgentStateFile.Name));
        LogCreated(logger, state.ClusterId, state.NodeId, store.Current.Index);
    }

    /// <summary>Includes the migration of older state: the recovery raises the format, so no leader would migrate.
    /// </summary>
    internal static Transaction Recover(
        StateSnapshot stored, StoredNode self, NetworkId newIngressId, DateTimeOffset now)
    {
        _ = ManagerIn(stored, self); // a log without the cluster's state cannot be migrated either
        var migration = FormatMigration.To(Transaction.CurrentFormat, stored, newIngressId, now);
        var migrated = StateStore.After(stored, migration, out var rejection)
            ?? throw new InvariantException($"the migration was refused: {rejection}");
        return Transaction.Join([migration, SoleManager.Of(migrated, ManagerIn(migrated, self))], stored.Index);
    }

    private static Node ManagerIn(StateSnapshot snapshot, StoredNode state)
    {
        if (snapshot.Cluster is null || snapshot.Node(new NodeId(state.NodeId)) is not { } row)
            throw ApiException.Unavailable("this manager's Raft log does not contain the cluster state, only earlier "
                + "entries: nothing was changed. Use --force-new-cluster on another manager, or restore a backup");
        return row with
        {
            Spec = row.Spec with { Role = NodeRole.Manager },
            ManagerAddress = state.AdvertiseAddress,
        };
    }

    [LoggerMessage(LogLevel.Warning, "forced recovery: cluster {Cluster} continues with node {Node} as its only "
        + "manager, from index {Index}; the previous managers are now refused")]
    private static partial void LogCreated(ILogger logger, string cluster, string node, ulong index);
}
