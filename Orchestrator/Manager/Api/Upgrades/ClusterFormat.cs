using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Api.Upgrades;

/// <summary>Rejects changes that need a later log format than the enabled <see cref="StateSnapshot.Format"/>.</summary>
internal static class ClusterFormat
{
    /// <exception cref="ApiException">the format is not enabled yet; names the managers that hold it back</exception>
    public static void Require(ManagerContext manager, int format)
    {
        var state = manager.Store.Current;
        if (state.Format >= format)
            return;
        var reason = FormatWait.Describe(manager.Group.Status, state, format)
            ?? "the leader is migrating the state: try again in a moment";
        throw ApiException.Unavailable($"nothing was changed: {reason}", ErrorCodes.UpgradeRequired);
    }
}
