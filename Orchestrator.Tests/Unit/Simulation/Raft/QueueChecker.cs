using System.Runtime.CompilerServices;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Memory invariants: the queued and in-flight messages for each member are bounded.</summary>
/// <param name="maxInFlight">the entries to a member after which no further append may follow without a reply</param>
internal sealed class QueueChecker(int maxInFlight)
{
    /// <summary>Messages to one member that a core may hold back while its disk hangs.</summary>
    private const int MaxHeld = 1024;

    /// <summary>Messages to one member that one input may cause.</summary>
    private const int MaxPerInput = 8;

    private readonly ConditionalWeakTable<MemberProcess, Dictionary<MemberId, Window>> _windows = [];

    public void Took(MemberProcess process, Ready ready)
    {
        foreach (var receiver in ready.Messages.GroupBy(message => message.To))
        {
            SafetyViolation.Unless(receiver.Count() <= MaxHeld + (MaxPerInput * process.InputsSinceWork), "queues are bounded",
                () => $"{process.Member.Id} has {receiver.Count()} messages for {receiver.Key}");
            foreach (var append in receiver.OfType<Message.Append>())
                RequireWithinWindow(process, append);
        }
    }

    /// <summary>Once its pipeline is full, a member gets further entries only after it has replied.</summary>
    private void RequireWithinWindow(MemberProcess process, Message.Append append)
    {
        if (append.Entries.IsEmpty)
            return;
        var windows = _windows.GetOrCreateValue(process);
        var heard = process.HeardCount(append.To);
        var window = windows.GetValueOrDefault(append.To);
        var unanswered = window.Term == append.Term && window.Heard == heard ? window.Unanswered : 0;
        SafetyViolation.Unless(unanswered < maxInFlight, "the window to a silent member closes",
            () => $"{process.Member.Id} in term {append.Term} sent more than {unanswered} entries to {append.To}, which says nothing");
        windows[append.To] = new Window(append.Term, heard, unanswered + append.Entries.Length);
    }

    /// <param name="Heard">Messages and connection failures seen from the member at the time of counting.</param>
    private readonly record struct Window(ulong Term, long Heard, int Unanswered);
}
