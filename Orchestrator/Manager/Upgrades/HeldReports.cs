namespace Orchestrator.Manager.Upgrades;

/// <summary>Keeps one session's task statuses until the <see cref="MigrationBarrier"/> opens, so that the session can
/// still renew its lease. A renewal's acknowledgement also covers these statuses, although they are not stored. If
/// the session ends first, the agent reports them again when it next receives all its assignments.</summary>
internal sealed class HeldReports
{
    private readonly Dictionary<TaskId, TaskStatusUpdate> _newest = [];
    private ulong _number;

    public void Add(AgentStatusReport report)
    {
        _number = report.Number;
        foreach (var update in report.Updates)
            _newest[update.TaskId] = update;
    }

    /// <returns>null if nothing is held</returns>
    public AgentStatusReport? Take()
    {
        if (_newest.Count == 0)
            return null;
        var report = new AgentStatusReport { Number = _number, Updates = [.. _newest.Values] };
        _newest.Clear();
        return report;
    }
}
