using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Writes agents' status reports. Reports that arrive during a write form the next batch.</summary>
internal sealed class Reports(Office leader)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly List<(Session Session, AgentStatusReport Report)> _waiting = [];
    private bool _isWriting;

    public void Add(Session session, AgentStatusReport report)
    {
        _waiting.Add((session, report));
        if (!_isWriting)
            WriteNext();
    }

    private void WriteNext()
    {
        _isWriting = _waiting.Count > 0;
        if (!_isWriting)
            return;
        var batch = _waiting.ToArray();
        _waiting.Clear();
        Write(batch);
    }

    private void Write((Session Session, AgentStatusReport Report)[] batch)
    {
        var statuses = batch.SelectMany(one => one.Report.Updates.Select(update => new ReportedStatus(one.Session.Node, update)));
        var changes = StatusDecision.Decide(leader.State, statuses, leader.Now);
        if (changes.IsEmpty)
        {
            foreach (var (session, report) in batch)
                session.Confirm(report.Number);
            WriteNext();
            return;
        }
        leader.Propose(new Transaction { Changes = changes }, applied =>
        {
            if (applied is null)
                leader.After(Pause, () => Write(batch));
            else
                Write(batch);
        });
    }
}
