namespace Orchestrator.NodeAgent.Networks;

/// <summary>Decides which periodic checks must repair the host's network configuration. A repair starts about twenty
/// programs, so it is skipped while the kernel reports no change. A count of null means that notifications were
/// lost.</summary>
/// <remarks>A repair causes kernel notifications itself, which could mask a concurrent change by another program. On an
/// unchanged host, every repair causes the same number, so repairs continue until two consecutive counts are
/// equal.</remarks>
internal sealed class RepairSchedule
{
    /// <summary>Skips are limited because some changes, such as to WireGuard peers, cause no notification.</summary>
    internal const int MaxSkipped = 9;

    private int? _lastRepairCount;
    private int _skipsLeft;

    /// <param name="notifications">the count since the last check or repair</param>
    public bool IsDue(int? notifications)
    {
        if (notifications != 0)
            (_lastRepairCount, _skipsLeft) = (null, 0);
        if (_skipsLeft == 0)
            return true;
        _skipsLeft--;
        return false;
    }

    /// <param name="notifications">the count during the repair, which succeeded</param>
    public void Complete(int? notifications)
    {
        _skipsLeft = notifications is not null && notifications == _lastRepairCount ? MaxSkipped : 0;
        _lastRepairCount = notifications;
    }
}
