using Orchestrator.Control.Backups;

namespace Orchestrator.Manager.Problems;

/// <summary>Finds the backup repositories that a rotated password has not reached. Pure.</summary>
internal static class PasswordProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state) =>
        RepositoryPasswords.Pending(state).Where(pending => IsReported(state, pending.Repository))
            .Select(pending => ProblemOf(state, pending));

    /// <summary>A user may delete the folder on a volume's former node.</summary>
    private static bool IsReported(StateSnapshot state, KnownRepository known)
    {
        if (known.IsShared || !known.IsMissing)
            return known.Password.Length > 0 || known.Error.Length > 0;
        return RepositoryChecks.All(state).SelectMany(used => used.Backups)
            .Any(run => run.Settings.Repository.Location == known.Location && known.IsVisibleFrom(run.NodeId));
    }

    private static Problem ProblemOf(StateSnapshot state, PendingPassword pending)
    {
        var (known, policy) = pending;
        var node = known.IsShared ? null : state.Node(known.NodeId);
        var finding = new Finding(Severity.Warn, BackupProblems.Check,
            $"the password in secret {known.PasswordSecret} has not opened the backup repository {known.Location}"
            + (node is null ? "" : $" on node {node.Description.Hostname}") + " yet"
            + (known.Error.Length > 0 ? $": {known.Error}" : ""),
            "without this cluster, its backups may need the earlier password",
            "keep the earlier password until swarmnet has added the new one, "
            + (RepositoryPasswords.MayAddKeys(state)
                ? "which it retries every few minutes"
                : "which it does once the schedules are resumed"));
        return new Problem(ProblemKind.Backup, $"password/{StableHash.Of(known.Key):x16}", finding)
        {
            Namespace = policy.IsCluster ? null : policy.Namespace,
        };
    }
}
