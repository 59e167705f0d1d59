using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Usage;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>A simulated agent's connection logic: finds the leader and sends it heartbeats and reports.</summary>
internal sealed class AgentSessions
{
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly SimulatedCluster _cluster;
    private readonly AgentProcess _agent;
    private readonly StatusOutbox _outbox;
    private readonly ManagerList _roster;
    private readonly MemoryMonitor _memory = new(new FreeSpaceThreshold(Percent: 3, long.MaxValue));
    private Link? _link;
    private bool _hasSession;
    private bool _isReportPending;
    private int _missedPings;
    private ulong _version;

    public AgentSessions(SimulatedCluster cluster, AgentProcess agent, StatusOutbox outbox)
    {
        (_cluster, _agent, _outbox) = (cluster, agent, outbox);
        _roster = new ManagerList([.. cluster.ManagerAddresses]);
        _roster.Update(agent.Host.Disk.Session);
        agent.After(TimeSpan.FromMilliseconds(cluster.Random.Next(500)), Connect);
        if (cluster.Usage.IsEnabled)
            Sample();
    }

    public SessionSettings Settings => _roster.Settings;

    public bool IsConnected => _hasSession && _link!.Carries;

    private NodeDescription Description => _agent.Host.Description.WithMemoryPressure(_memory.Pressure);

    public void Greeted(SessionSettings settings)
    {
        if (_roster.IsStale(settings))
        {
            Lost(_link!, "");
            return;
        }
        _roster.RecordSuccess();
        _roster.Update(settings);
        _agent.SaveSoon();
        (_hasSession, _version, _missedPings) = (true, 0, 0);
        _outbox.Restart();
        Send(new AgentHello { Description = Description });
        ScheduleStatusReport();
        ScheduleHeartbeat(_link!);
    }

    /// <param name="leader">The manager's leader hint; empty if it knows no leader.</param>
    public void Lost(Link link, string leader)
    {
        if (link != _link)
            return;
        link.CloseFromAgent();
        (_link, _hasSession) = (null, false);
        if (leader.Length > 0)
            _roster.RecordRedirect(leader);
        _agent.After(_roster.RecordFailure(_cluster.Random.NextDouble()), Connect);
    }

    /// <summary>Accepts an assignment set. An out-of-sequence set ends the session.</summary>
    public bool Takes(AssignmentSet set)
    {
        if (!set.Follows(_version))
        {
            Lost(_link!, "");
            return false;
        }
        _version = set.Number;
        return true;
    }

    /// <returns>false without a session</returns>
    public bool TrySay(AgentMessage message)
    {
        if (_hasSession)
            Send(message);
        return _hasSession;
    }

    public void ScheduleStatusReport()
    {
        if (_isReportPending || !_hasSession)
            return;
        _isReportPending = true;
        _agent.After(_outbox.DueIn() ?? TimeSpan.Zero, () =>
        {
            _isReportPending = false;
            if (!_hasSession)
                return;
            if (_outbox.Take() is { } report)
                Send(report);
            if (_outbox.TakeConfirmation() is { } confirmation)
                Send(confirmation);
            if (_outbox.DueIn() is not null)
                ScheduleStatusReport();
        });
    }

    private void Connect()
    {
        var manager = _cluster.FindManager(_roster.Current!);
        if (manager is null || _cluster.IsCut(_agent.Host, manager.Id))
        {
            _agent.After(_roster.ConnectTimeout, () => _agent.After(_roster.RecordFailure(_cluster.Random.NextDouble()), Connect));
            return;
        }
        var link = _link = new Link(_cluster, _agent, manager);
        link.Call(() =>
        {
            // A node that is not in the store has not joined yet.
            if (manager.Office is { } office && office.State.Node(link.Node) is not null)
                office.Sessions.Open(link);
            else
                link.ToAgent(agent => agent.Lost(link, manager.Leader));
        });
        _agent.After(HandshakeTimeout, () =>
        {
            if (!_hasSession)
                Lost(link, "");
        });
    }

    /// <summary>Sends heartbeats. Two missed pings end the connection.</summary>
    private void ScheduleHeartbeat(Link link) => _agent.After(Defaults.HeartbeatPeriod / 2, () =>
    {
        if (link != _link)
            return;
        _missedPings = link.Carries ? 0 : _missedPings + 1;
        if (_missedPings == 2)
        {
            Lost(link, "");
            return;
        }
        Send(new AgentHeartbeat());
        ScheduleHeartbeat(link);
    });

    private void Sample() => _agent.After(SimulatedUsage.Period, () =>
    {
        var (report, before) = (_cluster.Usage.ReportOf(_agent.Host), _memory.Pressure);
        var shortage = _memory.Observe(Host.Memory, Host.Memory - (long)report.Host!.Value.Memory, _agent.Host.Clock.GetElapsedTime(0));
        if (_hasSession && _memory.Pressure != before)
            Send(new AgentDescription { Description = Description });
        if (_hasSession)
            Send(report with { MemoryShortage = shortage });
        Sample();
    });

    private void Send(AgentMessage message) => _link!.ToManager(session => session.Hear(message));
}
