using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>What a group is there for: a state that its members replicate, and those who use it.</summary>
internal interface IApplication
{
    /// <summary>Nobody waits for an answer any more, and nobody will ask again.</summary>
    bool AreDone { get; }

    void Begin();

    /// <param name="saved">as <see cref="IMachine.Save"/> made it; empty for a state without any history</param>
    IMachine Restore(byte[] saved);

    /// <param name="small">limits that are reached by the commands of <see cref="Register"/></param>
    RaftOptions Limit(RaftOptions small);

    /// <summary>A member begins another life.</summary>
    void Started(MemberProcess process);

    void Applied(MemberProcess process, Outcome outcome);

    /// <summary>The member's state is new enough for the read that it was asked for.</summary>
    void MayRead(MemberProcess process, ulong ticket);

    void Refused(MemberProcess process, ulong ticket);
}

/// <summary>One copy of a replicated state.</summary>
internal interface IMachine
{
    LogPosition Applied { get; }

    /// <summary>Copies that have applied the same have the same.</summary>
    ulong Digest { get; }

    Outcome Apply(LogEntry entry);

    byte[] Save();
}
