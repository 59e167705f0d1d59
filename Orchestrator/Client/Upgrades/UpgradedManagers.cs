using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Client.Upgrades;

internal static class UpgradedManagers
{
    /// <summary>For a request with a field that a manager of the previous release would silently ignore.</summary>
    /// <param name="missingRule">see <see cref="UpgradeErrors.PreviousCluster"/></param>
    /// <exception cref="CliException">the cluster still has the log format of that release</exception>
    public static async Task RequireAsync(ApiClient api, string missingRule, CancellationToken ct)
    {
        if ((await api.GetFeaturesAsync(ct)).ClusterFormat is > 0 and <= UpgradeGate.OldestWritableFormat)
            throw UpgradeErrors.PreviousCluster(missingRule);
    }
}
