using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Checks all safety invariants after every event, with access to all disks and the whole history.</summary>
internal sealed class Checker
{
    private readonly LeaderChecker _leaders;
    private readonly LogChecker _logs;
    private readonly DurabilityChecker _durability = new();
    private readonly QueueChecker _queues;

    public Checker(World world, Membership first)
    {
        _queues = new QueueChecker(world.Profile.MaxInFlightEntries);
        History = new LinearizabilityChecker();
        Ledger = new Ledger(History, world.Users.Restore([]));
        var terms = new Terms();
        Memberships = new MembershipChecker(first, terms);
        MembershipLog = new MembershipLog(first);
        _leaders = new LeaderChecker(Ledger, MembershipLog, terms);
        _logs = new LogChecker(world, Ledger, Memberships, MembershipLog, terms);
    }

    public LinearizabilityChecker History { get; }

    public Ledger Ledger { get; }

    public MembershipChecker Memberships { get; }

    public MembershipLog MembershipLog { get; }

    /// <summary>How many terms had a leader.</summary>
    public int Leaderships => _leaders.Count;

    /// <summary>Called after each input to the process's Raft core.</summary>
    public void Observe(MemberProcess process) => _leaders.Observe(process);

    /// <summary>Called before the process handles this output of its Raft core.</summary>
    public void Took(MemberProcess process, Ready ready)
    {
        if (ready.Flush is { } flush)
        {
            DurabilityChecker.Flushing(process, flush);
            _logs.Flushing(process, flush);
        }
        foreach (var message in ready.Messages)
        {
            _durability.Sending(process, message);
            if (message is Message.Append append)
                _logs.Sending(process, append);
        }
        _queues.Took(process, ready);
        foreach (var entry in ready.Committed)
            _logs.Committed(process, entry);
    }

    /// <summary>Called after the process's disk content changes.</summary>
    public void Flushed(MemberProcess process) => _durability.Flushed(process.Member);

    /// <summary>Called after the process's state machine changes.</summary>
    public void Applied(MemberProcess process) => Ledger.RequireSame(process);
}
