using Orchestrator.Api.Contracts;
using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Store;

namespace Orchestrator.Api.Autoscaling;

/// <summary>Refuses a minimum of 0 while some proxy cannot hold requests.</summary>
internal static class ActivationSupport
{
    /// <param name="stored">if it has that minimum already, an older node that joined later blocks no update</param>
    public static void Require(StateSnapshot state, ServiceSpec spec, ServiceSpec? stored)
    {
        if (ActivationOptions.ScalesToZero(spec) && (stored is null || !ActivationOptions.ScalesToZero(stored))
            && state.Nodes.Values.FirstOrDefault(ActivationOptions.CannotHold) is { } older)
            throw ApiException.Unavailable(
                $"autoscaling with min=0 is not available yet: node {older.Description.Hostname} runs an older version "
                + "of swarmnet; upgrade it, or set min=1", ErrorCodes.UpgradeRequired);
    }
}
