using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>The application on top of a Raft group: its state machine and its clients.</summary>
internal interface IApplication
{
    /// <summary>No request is pending, and no more will be sent.</summary>
    bool AreDone { get; }

    void Begin();

    /// <param name="saved">The output of <see cref="IMachine.Save"/>; empty for the initial state.</param>
    IMachine Restore(byte[] saved);

    /// <param name="small">Limits low enough for the commands of <see cref="Register"/> to reach them.</param>
    RaftOptions Limit(RaftOptions small);

    /// <summary>Called when a member's process starts or restarts.</summary>
    void Started(MemberProcess process);

    void Applied(MemberProcess process, Outcome outcome);

    /// <summary>Called when the member's state is recent enough to serve the read.</summary>
    void MayRead(MemberProcess process, ulong ticket);

    void Refused(MemberProcess process, ulong ticket);
}

/// <summary>One replica of a state machine.</summary>
internal interface IMachine
{
    LogPosition Applied { get; }

    /// <summary>Equal on replicas that have applied the same entries.</summary>
    ulong Digest { get; }

    Outcome Apply(LogEntry entry);

    byte[] Save();
}
