using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Problems;

/// <summary>Lists all problems, for events, <c>doctor</c>, <c>explain</c>, the web UI and metrics. Pure.</summary>
internal static class ClusterProblems
{
    /// <returns>critical ones first</returns>
    public static ImmutableArray<Problem> Of(StateSnapshot state, GroupStatus group, DateTimeOffset now)
    {
        state = state.AllNamespaces;
        // Other problems would describe the state before the upgrade, and their fixes would be refused.
        if (UpgradeProblems.OfMigration(state, group) is { } migration)
            return [migration];
        IEnumerable<Problem>[] parts =
        [
            NodeProblems.Of(state, group), new ServiceProblems(state, now).All(), RolloutProblems.Of(state, now),
            RouteProblems.Of(state, now), ImageProblems.Of(state), CredentialProblems.Of(state, now),
            CredentialProblems.OfCa(state, now), BackupProblems.Of(state, now), TrafficProblems.Of(state),
            BypassProblems.Of(state), LabelProblems.Of(state),
            KillProblems.Of(state, now), PlacementProblems.Of(state, now), WebhookProblems.Of(state, now),
            UpgradeProblems.OfNodes(state), VolumeProblems.Of(state), EncryptionProblems.Of(state),
            IsolationProblems.Of(state), MigrationProblems.Of(state),
            FirewallAdvice.Problems(state), ScheduleProblems.Of(state), ErrorRateProblems.Of(state, now),
        ];
        var problems = InOrder(parts.SelectMany(part => part)).DistinctBy(problem => problem.Id).ToList();
        return [.. InOrder(ProblemCauses.Link(state, problems))];
    }

    private static IEnumerable<Problem> InOrder(IEnumerable<Problem> problems) => problems
        .OrderByDescending(problem => problem.IsCritical).ThenBy(problem => problem.Kind)
        .ThenBy(problem => problem.Subject, StringComparer.Ordinal);
}
