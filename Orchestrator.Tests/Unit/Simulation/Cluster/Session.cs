using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Volumes;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The leader side of a session: keeps the stored node and the agent's assignments up to date.</summary>
internal sealed class Session
{
    private readonly Office _leader;
    private readonly Link _link;
    private readonly SessionVolumes _volumes;
    private readonly StatusRequests _requests = new();
    private AssignmentView _view = AssignmentView.Empty;
    private NodeDescription? _description;

    /// <summary>The stored node as of the last time it was up to date.</summary>
    private Node? _written;

    private ulong _setNumber;
    private bool _isWriting;
    private bool _isScheduled;

    public Session(SimulatedCluster cluster, Office leader, Link link)
    {
        (_leader, _link) = (leader, link);
        _volumes = new SessionVolumes(link.Node);
        link.Session = this;
        link.ToAgent(agent => agent.Greeted(new SessionSettings
        {
            Managers = [.. cluster.ManagerAddresses], Incarnation = cluster.Incarnation, Term = leader.Term,
        }));
    }

    public NodeId Node => _link.Node;

    public void Hear(AgentMessage message)
    {
        _leader.Sessions.Touch(Node);
        if (message is AgentStatusReport report)
            _leader.Sessions.Reports.Add(this, report);
        if (message is StatusConfirmation && _requests.Close() is { } time)
        {
            _leader.Sessions.Confirmed(Node, time);
            LookSoon();
        }
        foreach (var service in (message as ActivationRequest)?.Services ?? [])
            _leader.Activate(service);
        if (message is UsageReport usage)
            _leader.AddUsage(Node, usage);
        if (((message as AgentHello)?.Description ?? (message as AgentDescription)?.Description) is not { } description)
            return;
        (_description, _written) = (description, null);
        LookSoon();
    }

    public void Confirm(ulong report) => _link.ToAgent(agent => agent.Hear(new StatusAck { Number = report }));

    public void RequestConfirmation()
    {
        _requests.Want();
        LookSoon();
    }

    public void LookSoon()
    {
        if (_isScheduled || _isWriting || _description is null)
            return;
        _isScheduled = true;
        _leader.After(TimeSpan.FromMilliseconds(1), () =>
        {
            _isScheduled = false;
            Sync();
        });
    }

    public void Close() => _leader.Sessions.Close(this);

    /// <summary>Closes the connection. The agent notices soon, unless it is partitioned.</summary>
    public void End() => _link.CloseFromManager();

    private void Sync()
    {
        if (!_link.IsOpen || _isWriting)
            return;
        if (ReferenceEquals(_written, _leader.State.Node(Node)))
        {
            SendAssignments();
            return;
        }
        _isWriting = true;
        var described = _description;
        _leader.ChangeNode(
            Node, node => NodeChanges.Connected(node, _description!, $"{Node}", _leader.Now, _leader.State), isWritten =>
            {
                _isWriting = false;
                if (isWritten)
                    SendAssignments();
                else
                    Close();
                if (ReferenceEquals(described, _description))
                    _written = _leader.State.Node(Node);
                else
                    LookSoon();
            });
    }

    private void SendAssignments()
    {
        if (_volumes.Next(_leader.State, _description!) is { } volumes)
            _link.ToAgent(agent => agent.Host.Storage?.Take(volumes));
        var delta = AssignmentDiff.Between(_view, _leader.State, Node, static _ => false);
        _view = delta.Next;
        if (delta.ToSet(_setNumber) is { } set)
        {
            _setNumber = set.Number;
            _link.ToAgent(agent => agent.Hear(set));
        }
        if (_requests.TryOpen(_leader.Now))
            _link.ToAgent(agent => agent.RequestConfirmation());
    }
}
