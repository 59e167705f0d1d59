using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Recovery;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Raft;

namespace Orchestrator.Executable.Recovery;

/// <summary>Prepares this host to become the only manager of a cluster restored from a backup.</summary>
internal sealed class ClusterRestore(SerializedBackup serialized, StateSnapshot state, NodeIdentity identity)
{
    /// <summary>The timeout for the whole upload, which blocks other membership commands on this host.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromMinutes(10);

    /// <summary>A new node identity. Those of the lost managers are not reused.</summary>
    public NodeIdentity Identity => identity;

    public string UnlockKey => state.Cluster!.UnlockKey;

    /// <summary>Reads and validates the whole backup without writing anything.</summary>
    /// <exception cref="ApiException">the backup is unusable</exception>
    public static async Task<ClusterRestore> ReadAsync(
        RestoreCommand command, Stream backup, HostContext context, CancellationToken ct)
    {
        using var deadline = new Deadline(ReadTimeout, context.Time, ct);
        try
        {
            var content = await BackupFile.ReadAsync(
                backup, command.Passphrase, RestoreCommand.MaxBytes, deadline.Token);
            var serialized = RecordSerializer.Deserialize<SerializedBackup>(content);
            var state = serialized.Restore();
            var cluster = state.Cluster ?? throw new InvalidDataException("it contains no cluster");
            if (state.Format < Transaction.CurrentFormat)
            {
                // Migrate now: the first transaction sets the current format, so the leader would skip the migration.
                var migration = FormatMigration.To(
                    Transaction.CurrentFormat, state, new NetworkId(context.Ids.Next()), context.Now);
                state = StateStore.After(state, migration, out var rejection)
                    ?? throw new InvalidDataException($"its migration was refused: {rejection}");
                serialized = SerializedBackup.Of(state, serialized.TakenAt);
            }
            var peer = new PeerIdentity(new NodeId(context.Ids.Next()), NodeRole.Manager, cluster.Id);
            return new ClusterRestore(serialized, state, CaRotations.SelfIssue(cluster, peer, context.Now));
        }
        catch (BackupException exception)
        {
            throw ApiException.Bad(exception.Message);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw ApiException.Bad($"the backup was not received within {ReadTimeout.TotalMinutes:0} minutes");
        }
        catch (InvalidDataException exception)
        {
            throw ApiException.Bad($"the backup is intact, but cannot be used: {exception.Message}");
        }
    }

    /// <summary>Creates the log of a new single-member Raft group, starting from the restored state.</summary>
    /// <param name="advertise">the advertised address; port 0 if the port is not known yet</param>
    /// <exception cref="Raft.Log.LogException">the disk fails, or the directory is not empty</exception>
    public void CreateLog(string directory, IPEndPoint advertise, HostContext context)
    {
        var options = new RaftNodeOptions
        {
            Directory = directory,
            Node = Identity.NodeId.Value,
            Address = advertise.Port == 0 ? "" : advertise.ToString(),
        };
        var raft =
            new RaftContext(new StateStore(), NullLogger.Instance, context.Time) { Encryption = context.Encryption };
        NewGroup.FromState(options, raft, serialized.Index, RecordSerializer.Serialize(serialized.State));
    }

    /// <summary>The first log entry after the restore. It adds this manager and demotes the former ones.</summary>
    public Transaction FirstTransaction(string managerAddress, string runtime, HostContext context)
    {
        var recovery = SoleManager.Of(state, NodeSetup.FirstManager(Identity.NodeId, managerAddress, runtime, context));
        var backupChanges = BackupScheduler.AfterClusterRestore(state, context.Now, context.Ids.Next());
        return recovery with { Changes = [.. recovery.Changes, .. backupChanges] };
    }

    public RestoredCluster Outcome() => new(
        Identity.NodeId, serialized.TakenAt, state.Services.Count,
        SoleManager.FormerManagers(state, Identity.NodeId).Count())
    {
        AutoLock = UnlockKey.Length > 0,
        LastRestoredAt = state.Cluster!.Restores.LastOrDefault()?.At,
    };
}
