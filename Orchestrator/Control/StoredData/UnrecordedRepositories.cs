using Orchestrator.Control.Backups;

namespace Orchestrator.Control.StoredData;

/// <summary>Derives the known repositories from the successful backups, because version 0.6 did not record them. The
/// runs do not say which version of the secret opened them. Pure.</summary>
public static class UnrecordedRepositories
{
    public static IEnumerable<KnownRepository> Of(StateSnapshot state)
    {
        var catalog = new BackupCatalog(state);
        return state.All(StoredKinds.BackupRuns).Values
            .Where(run => run is { IsRestore: false, Phase: BackupPhase.Succeeded })
            .OrderByDescending(run => run.PhaseStartedAt).Select(RecordOf).DistinctBy(known => known.Key);

        KnownRepository RecordOf(BackupRun run)
        {
            var used = run.Settings.Repository;
            var present = catalog.PolicyOf(run.Namespace, run.Volume)?.Settings.Repository;
            var passwords = RepositoryPasswords.VersionsOf(state, run.Namespace, used)
                .Where(version => version.Meta.CreatedAt <= run.PhaseStartedAt).Select(RepositorySecrets.TextOf);
            return new()
            {
                Location = used.Location, Namespace = run.Namespace, Meta = ObjectMeta.New(run.PhaseStartedAt),
                PasswordSecret = present?.Location == used.Location ? present.PasswordSecret : used.PasswordSecret,
                IsShared = !used.IsFolder || run.IsOnNetworkStorage, NodeId = run.NodeId ?? OnlyManagerOf(state),
                EarlierPasswords = [.. passwords.OfType<string>().Take(KnownRepositories.MaxEarlierPasswords)],
            };
        }
    }

    /// <summary>A backup of the cluster state does not name the leader that ran it.</summary>
    private static NodeId? OnlyManagerOf(StateSnapshot state) =>
        state.Nodes.Values.Where(node => node.Spec.Role == NodeRole.Manager).ToArray() is [var only] ? only.Id : null;
}
