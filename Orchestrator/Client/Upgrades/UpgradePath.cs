using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Client.Upgrades;

/// <summary>Keeps <c>machine upgrade</c> from skipping a release, which would put managers side by side that cannot
/// work together.</summary>
/// <param name="format">the cluster's log format; 0 if the manager does not report it</param>
internal sealed class UpgradePath(IReadOnlyList<NodeDto> nodes, int format)
{
    private const string Previous = UpgradeGate.PreviousRelease;

    private IEnumerable<NodeDto> Managers =>
        nodes.Where(node => node.ManagerStatus is not null || node.Spec.Role == "manager");

    public static async Task<UpgradePath> ReadAsync(
        ApiClient cluster, IReadOnlyList<NodeDto> nodes, CancellationToken ct)
    {
        var features = await OptionalCall.TryAsync(
            () => cluster.GetFeaturesAsync(ct),
            e => e.Code == ErrorCodes.UpgradeRequired || DockerMessages.IsUnknownRoute(e));
        return new(nodes, features?.ClusterFormat ?? 0);
    }

    /// <summary>Explains why a host's running daemon cannot be queried, if its age is the cause.</summary>
    /// <param name="version">of the host's binary; empty if unknown</param>
    public static void RequireQueryable(string version)
    {
        if (UpgradeGate.IsOutdated(version))
            throw UpgradeErrors.Refusal(
                $"the host runs swarmnet {version}, which this command cannot query", null,
                "If all managers already run this version, install it on the host by hand, in the same way as the old "
                + $"one.\nOtherwise the whole cluster needs an upgrade. {UpgradeErrors.WaysForward}");
    }

    /// <param name="target">the version to install; null if it is not known yet</param>
    /// <exception cref="CliException">the upgrade would skip a release</exception>
    public void RequireNoSkip(string? target)
    {
        if (target is not null && UpgradeGate.IsOlder(target))
            return; // the step that comes before this release
        var isFormatLow = format < UpgradeGate.OldestWritableFormat;
        // Once the managers are upgraded, only an upgrade lets an outdated worker get tasks again.
        if (!isFormatLow && Managers.All(node => UpgradeGate.IsCurrent(VersionOf(node))))
            return;
        var blockers = nodes.Where(node => UpgradeGate.IsOutdated(VersionOf(node)))
            .Union(Managers.Where(node => isFormatLow && (IsUnreachable(node) || VersionOf(node).Length == 0)))
            .OrderBy(NameSearch.NameOf, NaturalOrder.Instance).ToList();
        if (blockers.Count == 0 && !isFormatLow)
            return;
        var details = blockers.Select(Describe).DefaultIfEmpty(
            $"The managers have not converted the cluster state to {Previous} yet. If one has just been upgraded, "
            + "try again shortly.");
        throw UpgradeErrors.Refusal(
            $"this upgrade would skip release {Previous}, so no host was upgraded", string.Join('\n', details),
            UpgradeErrors.WaysForward + (blockers.Exists(IsUnreachable)
                ? "\nBring unreachable nodes back, or remove them: swarmnet node demote NODE; swarmnet node rm NODE"
                : ""));
    }

    private string Describe(NodeDto node)
    {
        var subject = $"{(Managers.Contains(node) ? "manager" : "node")} {NameSearch.NameOf(node)}";
        return (VersionOf(node), IsUnreachable(node)) switch
        {
            ("", false) => $"{subject} has not reported its version",
            ("", true) => $"{subject} is unreachable",
            (var version, false) => $"{subject} runs {version}",
            (var version, true) => $"{subject} is unreachable, and last ran {version}",
        };
    }

    private static bool IsUnreachable(NodeDto node) =>
        node.Status.State == "down" || node.ManagerStatus?.Reachability == "unreachable";

    /// <returns>empty until the node has connected</returns>
    private static string VersionOf(NodeDto node) => MachineCommands.Label(node, LabelNames.Version) ?? "";
}
