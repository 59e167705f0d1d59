using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Volumes;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The leader's end of a session: keeps the node's row and the agent's assignments up to date.</summary>
internal sealed class Session
{
    private readonly Office _office;
    private readonly Link _link;
    private readonly SessionVolumes _volumes;
    private AssignmentView _view = AssignmentView.Nothing;
    private NodeDescription? _description;

    /// <summary>The node's row when it was last as it is to be.</summary>
    private Node? _written;

    private ulong _setNumber;
    private bool _isWriting;
    private bool _looksSoon;

    public Session(SimulatedCluster cluster, Office office, Link link)
    {
        (_office, _link) = (office, link);
        _volumes = new SessionVolumes(link.Node);
        link.Session = this;
        link.ToAgent(agent => agent.Greeted(new SessionSettings
        {
            Managers = [.. cluster.ManagerAddresses], Incarnation = cluster.Incarnation, Term = office.Term,
        }));
    }

    public NodeId Node => _link.Node;

    public void Hear(AgentMessage message)
    {
        _office.Sessions.Touch(Node);
        if (message is AgentStatusReport report)
            _office.Sessions.Reports.Add(this, report);
        foreach (var service in (message as ActivationRequest)?.Services ?? [])
            _office.Activate(service);
        if (message is UsageReport usage)
            _office.AddUsage(Node, usage);
        if (((message as AgentHello)?.Description ?? (message as AgentDescription)?.Description) is not { } description)
            return;
        (_description, _written) = (description, null);
        LookSoon();
    }

    public void Confirm(ulong report) => _link.ToAgent(agent => agent.Hear(new StatusReceipt { Number = report }));

    public void LookSoon()
    {
        if (_looksSoon || _isWriting || _description is null)
            return;
        _looksSoon = true;
        _office.After(TimeSpan.FromMilliseconds(1), () =>
        {
            _looksSoon = false;
            Look();
        });
    }

    public void Close() => _office.Sessions.Close(this);

    /// <summary>The agent is told soon, unless nothing gets through.</summary>
    public void End() => _link.CloseFromManager();

    private void Look()
    {
        if (!_link.IsOpen || _isWriting)
            return;
        if (ReferenceEquals(_written, _office.State.Node(Node)))
        {
            SendAssignments();
            return;
        }
        _isWriting = true;
        var described = _description;
        _office.ChangeNode(
            Node, node => NodeChanges.Connected(node, _description!, $"{Node}", _office.Now, _office.State), isWritten =>
            {
                _isWriting = false;
                if (isWritten)
                    SendAssignments();
                else
                    Close();
                if (ReferenceEquals(described, _description))
                    _written = _office.State.Node(Node);
                else
                    LookSoon();
            });
    }

    private void SendAssignments()
    {
        var delta = AssignmentDiff.Between(_view, _office.State, Node, static _ => false);
        _view = delta.Next;
        if (delta.ToSet(_setNumber) is { } set)
        {
            _setNumber = set.ResultsIn;
            _link.ToAgent(agent => agent.Hear(set));
        }
        if (_volumes.Next(_office.State, _description!) is { } volumes)
            _link.ToAgent(agent => agent.Host.Storage!.Take(volumes));
    }
}
