using Orchestrator.Control.Jobs;
using Orchestrator.Control.Secrets;

namespace Orchestrator.Control.Backups;

/// <summary>A repository of a policy that is not known to accept the current value of its password secret.</summary>
public sealed record PendingPassword(KnownRepository Repository, BackupPolicy Policy);

/// <summary>Decides which passwords may open a repository, and which repositories still lack a rotated one. Pure.
/// </summary>
public static class RepositoryPasswords
{
    /// <returns>null if the secret is missing or invalid</returns>
    public static string? Current(StateSnapshot state, string ns, BackupRepository repository) =>
        state.In(ns).SecretNamed(repository.PasswordSecret) is { } secret ? RepositorySecrets.TextOf(secret) : null;

    /// <summary>The passwords to try in order: the current one, those that have opened the repository, and the secret's
    /// earlier versions. Empty if the secret is missing.</summary>
    public static string[] Candidates(StateSnapshot state, string ns, BackupRepository repository)
    {
        var versions = VersionsOf(state, ns, repository).Select(RepositorySecrets.TextOf).ToArray();
        if (versions.Length == 0)
            return [];
        var known = KnownRepositories.Of(state, ns, repository).ToArray();
        string?[] all =
        [
            versions[0], .. known.Select(one => one.Password), .. known.SelectMany(one => one.EarlierPasswords),
            .. versions,
        ];
        return [.. all.OfType<string>().Except([""])];
    }

    /// <summary>Whether the current password has opened the repository that the node sees.</summary>
    public static bool IsConfirmed(StateSnapshot state, string ns, BackupRepository repository, NodeId node)
    {
        var known = KnownRepositories.Of(state, ns, repository).Where(one => one.IsVisibleFrom(node)).ToArray();
        var current = Current(state, ns, repository);
        return known.Length > 0 && Array.TrueForAll(known, one => one.Password == current);
    }

    /// <summary>A password secret keeps all its versions until the current one has opened the repository. Any of them
    /// may be the only one that works, as before a policy's first backup to an existing repository.</summary>
    public static IEnumerable<FileId> RetainedVersions(StateSnapshot state) =>
        from policy in new BackupCatalog(state).Policies.DistinctBy(one => (one.Namespace, one.Settings.Repository))
        let repository = policy.Settings.Repository
        let current = Current(state, policy.Namespace, repository)
        where !KnownRepositories.Of(state, policy.Namespace, repository).Any(known => known.Password == current)
        from version in VersionsOf(state, policy.Namespace, repository)
        select version.Id;

    /// <summary>Omits the folders of removed nodes, and those of the cluster state on demoted managers.</summary>
    public static IEnumerable<PendingPassword> Pending(StateSnapshot state) =>
        from known in state.All(StoredKinds.Repositories).Values
        let policy = new BackupCatalog(state).Policies.OrderBy(one => one.IsCluster)
            .FirstOrDefault(one => known.IsOf(one.Namespace, one.Settings.Repository))
        where policy is not null && known.Password != Current(state, policy.Namespace, policy.Settings.Repository)
        where known.IsShared || known.NodeId is null || MayReceiveSecrets(state.Node(known.NodeId), policy)
        select new PendingPassword(known, policy);

    /// <summary>A restored cluster may be a rehearsal, whose password the original has revoked since.</summary>
    public static bool MayAddKeys(StateSnapshot state) => !ScheduleHold.IsActive(state);

    /// <returns>the node that can add the password now; null if there is none, or a run uses the repository</returns>
    public static NodeId? NodeFor(StateSnapshot state, PendingPassword pending, NodeId leader)
    {
        var known = pending.Repository;
        if (!MayAddKeys(state))
            return null;
        if (state.All(StoredKinds.BackupRuns).Values.Any(run => run.Settings.Repository.Location == known.Location
            && !run.IsFinished && run.Phase != BackupPhase.Queued))
            return null;
        if (state.Node(known.NodeId) is { IsReady: true, IsOutdated: false } node
            && MayReceiveSecrets(node, pending.Policy))
            return node.Id;
        return known.IsShared || known.NodeId is null ? leader : null;
    }

    /// <returns>newest first</returns>
    internal static IEnumerable<SecretOrConfig> VersionsOf(
        StateSnapshot state, string ns, BackupRepository repository) =>
        state.In(ns).SecretNamed(repository.PasswordSecret) is { } secret ? FileVersions.Of(state.In(ns), secret) : [];

    private static bool MayReceiveSecrets(Node? node, BackupPolicy policy) =>
        node is not null && (!policy.IsCluster || node.Spec.Role == NodeRole.Manager);
}
