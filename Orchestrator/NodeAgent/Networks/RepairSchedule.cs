namespace Orchestrator.NodeAgent.Networks;

/// <summary>
/// Decides which periodic checks must repair the host's network configuration. A repair starts about twenty programs,
/// so it is skipped while the kernel reports no change. A count of null means that notifications were lost.
/// </summary>
/// <remarks>
/// A repair causes notifications itself, which could hide another program's change at that moment. On an unchanged
/// host their number is constant, so repairs continue until two in a row have caused the same number.
/// </remarks>
internal sealed class RepairSchedule
{
    /// <summary>Some changes cause no notification, such as one to WireGuard's peers.</summary>
    internal const int MaxSkipped = 9;

    private int? _caused;
    private int _skipsLeft;

    /// <param name="notifications">the count since the last check or repair</param>
    public bool IsDue(int? notifications)
    {
        if (notifications != 0)
            (_caused, _skipsLeft) = (null, 0);
        if (_skipsLeft == 0)
            return true;
        _skipsLeft--;
        return false;
    }

    /// <param name="notifications">the count during the repair, which succeeded</param>
    public void Complete(int? notifications)
    {
        _skipsLeft = notifications is not null && notifications == _caused ? MaxSkipped : 0;
        _caused = notifications;
    }
}
