using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>One run of a simulated manager process: its proposals and, while it leads, its leader loops.</summary>
internal sealed class Manager
{
    private static readonly RaftNodeOptions Options = new()
    {
        Directory = "-",
        Node = "-",
        Tick = TimeSpan.FromSeconds((double)Timeline.Tick / HostClock.Second),
        Heartbeat = TimeSpan.FromSeconds((double)World.HeartbeatTicks * Timeline.Tick / HostClock.Second),
        Election = TimeSpan.FromSeconds((double)World.ElectionTicks * Timeline.Tick / HostClock.Second),
    };

    private readonly SimulatedCluster _cluster;
    private readonly MemberProcess _process;
    private readonly LeadershipTracker _leadership = new();
    private readonly OutstandingProposals _proposals;
    private readonly List<(Proposal Proposal, Action<Applied?> Answer)> _waiting = [];
    private (MemberId Leader, ulong Term) _leader;

    public Manager(SimulatedCluster cluster, MemberProcess process)
    {
        (_cluster, _process) = (cluster, process);
        Clock = cluster.ClockOf(process.Member.Id);
        _proposals = new OutstandingProposals(Options, cluster.Ids.NextNumber(), process.Member.Disk.Snapshot.Position.Index);
        KeepTicking();
    }

    public MemberId Id => _process.Member.Id;

    public string Address => AddressOf(Id);

    public bool IsAlive => _process.IsAlive;

    public StateSnapshot State => Store.Current;

    public StateStore Store => ((ReplicatedStore)_process.Applies.Machine).Store;

    public HostClock Clock { get; }

    /// <summary>Null unless this manager believes it is the leader.</summary>
    public Office? Office { get; private set; }

    /// <summary>The address of the known leader; empty if none is known or this manager leads.</summary>
    public string Leader => _process.Core.Leader is { IsNone: false } leader && leader != Id ? AddressOf(leader) : "";

    public static string AddressOf(MemberId id) => $"manager-{id}";

    /// <param name="fence">The only term in which the proposal may apply; 0: any term.</param>
    /// <param name="answer">Receives the result; null: the outcome is unknown.</param>
    public void Propose(Transaction transaction, ulong fence, Action<Applied?> answer)
    {
        foreach (var observer in _cluster.ProposalObservers)
            observer(State, transaction);
        var command = RecordSerializer.Serialize(transaction);
        var proposal = new Proposal(command, fence, CancellationToken.None);
        _waiting.Add((proposal, answer));
        _cluster.Time.After(0, () => _process.Input(() => _proposals.Add(proposal, _process.Core, _process.Ticks)));
    }

    /// <summary>Called after a log entry is applied.</summary>
    public void Applied(LogEntry entry)
    {
        CheckLeadership();
        _leadership.Begin(entry, _process.Core);
        if (_leadership.Current is { } held && Office is null)
            Office = new Office(_cluster, this, held.Term);
        if (((ReplicatedStore)_process.Applies.Machine).Answer is { } answer)
            _proposals.Complete(answer);
        ScheduleCallbacks();
        Office?.Look();
    }

    public void Refused(ulong ticket)
    {
        _proposals.Reject(ticket, ProposeResult.NoLeader);
        ScheduleCallbacks();
    }

    /// <summary>Runs the action now, or when the paused process resumes.</summary>
    public void Do(Action action) => _process.Input(() =>
    {
        CheckLeadership();
        action();
    });

    private void CheckLeadership()
    {
        _leadership.EndIfSteppedDown(_process.Core);
        if (Office is { } office && _leadership.Current is null)
        {
            Office = null;
            office.End();
        }
    }

    private void KeepTicking() => _cluster.Time.After(Timeline.Tick, () =>
    {
        if (!IsAlive)
        {
            Office?.End();
            return;
        }
        if (!_proposals.IsEmpty && !_process.IsPaused)
            Do(Tick);
        KeepTicking();
    });

    private void Tick()
    {
        var core = _process.Core;
        if (_leader != (core.Leader, core.Term))
            _proposals.RequeueAll();
        _leader = (core.Leader, core.Term);
        _proposals.Tick(_process.Ticks, core.Role == RaftRole.Leader);
        _proposals.SendRequeued(core, _process.Ticks);
        ScheduleCallbacks();
    }

    private void ScheduleCallbacks()
    {
        if (_waiting.Exists(one => one.Proposal.Outcome.IsCompleted))
            _cluster.Time.After(1, () => Do(Answer));
    }

    private void Answer()
    {
        var done = _waiting.FindAll(one => one.Proposal.Outcome.IsCompleted);
        _waiting.RemoveAll(one => one.Proposal.Outcome.IsCompleted);
        foreach (var (proposal, answer) in done)
            answer(proposal.Outcome.IsCompletedSuccessfully ? proposal.Outcome.Result : null);
    }
}
