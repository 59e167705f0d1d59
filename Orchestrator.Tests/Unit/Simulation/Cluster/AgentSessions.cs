using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Usage;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>An agent looks for the manager that leads, and tells it what it has to tell.</summary>
internal sealed class AgentSessions
{
    private static readonly TimeSpan GreetingLimit = TimeSpan.FromSeconds(10);

    private readonly SimulatedCluster _cluster;
    private readonly AgentLife _agent;
    private readonly StatusOutbox _outbox;
    private readonly ManagerRoster _roster;
    private readonly MemoryMonitor _memory = new(new FreeSpaceThreshold(Percent: 3, long.MaxValue));
    private Link? _link;
    private bool _isGreeted;
    private bool _speaksSoon;
    private int _missedPings;
    private ulong _version;

    public AgentSessions(SimulatedCluster cluster, AgentLife agent, StatusOutbox outbox)
    {
        (_cluster, _agent, _outbox) = (cluster, agent, outbox);
        _roster = new ManagerRoster([.. cluster.ManagerAddresses]);
        _roster.Learn(agent.Host.Disk.Session);
        agent.After(TimeSpan.FromMilliseconds(cluster.Random.Next(500)), Connect);
        if (cluster.Usage.IsEnabled)
            Sample();
    }

    public SessionSettings Settings => _roster.Settings;

    public bool IsConnected => _isGreeted && _link!.Carries;

    private NodeDescription Description => _agent.Host.Description.WithMemoryPressure(_memory.Pressure);

    public void Greeted(SessionSettings settings)
    {
        if (_roster.IsFormer(settings))
        {
            Lost(_link!, "");
            return;
        }
        _roster.Succeeded();
        _roster.Learn(settings);
        _agent.SaveSoon();
        (_isGreeted, _version, _missedPings) = (true, 0, 0);
        _outbox.Restart();
        Say(new AgentHello { Description = Description });
        SpeakSoon();
        Beat(_link!);
    }

    /// <param name="leader">address of who leads, as the manager says; empty when it does not know</param>
    public void Lost(Link link, string leader)
    {
        if (link != _link)
            return;
        link.CloseFromAgent();
        (_link, _isGreeted) = (null, false);
        if (leader.Length > 0)
            _roster.Deferred(leader);
        _agent.After(_roster.Failed(_cluster.Random.NextDouble()), Connect);
    }

    /// <summary>A set that does not follow the last one ends the session.</summary>
    public bool Takes(AssignmentSet set)
    {
        if (!set.Follows(_version))
        {
            Lost(_link!, "");
            return false;
        }
        _version = set.ResultsIn;
        return true;
    }

    /// <returns>false without a session</returns>
    public bool TrySay(AgentMessage message)
    {
        if (_isGreeted)
            Say(message);
        return _isGreeted;
    }

    public void SpeakSoon()
    {
        if (_speaksSoon || !_isGreeted)
            return;
        _speaksSoon = true;
        _agent.After(_outbox.DueIn() ?? TimeSpan.Zero, () =>
        {
            _speaksSoon = false;
            if (!_isGreeted)
                return;
            if (_outbox.Take() is { } report)
                Say(report);
            if (_outbox.DueIn() is not null)
                SpeakSoon();
        });
    }

    private void Connect()
    {
        var manager = _cluster.FindManager(_roster.Current!);
        if (manager is null || _cluster.IsCut(_agent.Host, manager.Id))
        {
            _agent.After(_roster.ConnectLimit, () => _agent.After(_roster.Failed(_cluster.Random.NextDouble()), Connect));
            return;
        }
        var link = _link = new Link(_cluster, _agent, manager);
        link.Call(() =>
        {
            // Who has no row yet has not joined.
            if (manager.Office is { } office && office.State.Node(link.Node) is not null)
                office.Sessions.Open(link);
            else
                link.ToAgent(agent => agent.Lost(link, manager.Leader));
        });
        _agent.After(GreetingLimit, () =>
        {
            if (!_isGreeted)
                Lost(link, "");
        });
    }

    /// <summary>A manager that is lost without a word is noticed after two pings.</summary>
    private void Beat(Link link) => _agent.After(Defaults.HeartbeatPeriod / 2, () =>
    {
        if (link != _link)
            return;
        _missedPings = link.Carries ? 0 : _missedPings + 1;
        if (_missedPings == 2)
        {
            Lost(link, "");
            return;
        }
        Say(new AgentHeartbeat());
        Beat(link);
    });

    private void Sample() => _agent.After(SimulatedUsage.Period, () =>
    {
        var (report, before) = (_cluster.Usage.ReportOf(_agent.Host), _memory.Pressure);
        var shortage = _memory.Observe(Host.Memory, Host.Memory - (long)report.Host!.Value.Memory, _agent.Host.Clock.GetElapsedTime(0));
        if (_isGreeted && _memory.Pressure != before)
            Say(new AgentDescription { Description = Description });
        if (_isGreeted)
            Say(report with { MemoryShortage = shortage });
        Sample();
    });

    private void Say(AgentMessage message) => _link!.ToManager(session => session.Hear(message));
}
