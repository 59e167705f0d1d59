using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>A Raft member across restarts: its disk and its current process.</summary>
internal sealed class SimulatedMember
{
    private readonly World _world;
    private readonly double _pace;

    /// <param name="first">The initial membership: the founding members, or empty for a joiner.</param>
    public SimulatedMember(World world, MemberId id, Membership first)
    {
        _world = world;
        Id = id;
        Disk = new SimulatedDisk(first);
        _pace = 1 + ((world.Random.NextDouble() * 2 - 1) * world.Profile.ClockSkew);
    }

    public MemberId Id { get; }

    public SimulatedDisk Disk { get; }

    /// <summary>Null while the member is down.</summary>
    public MemberProcess? Process { get; private set; }

    /// <summary>How often the member has started.</summary>
    public int Starts { get; private set; }

    /// <summary>The member never starts again: it is retired, or its disk is damaged.</summary>
    public bool IsGone { get; private set; }

    public void Start()
    {
        if (IsGone || Process is not null)
            return;
        if (Disk.IsDamaged)
        {
            _world.Trace?.Add($"{Id} does not start: its disk is damaged");
            IsGone = true;
            return;
        }
        _world.Trace?.Add($"{Id} starts");
        Starts++;
        Process = new MemberProcess(_world, this);
        KeepTicking(Process);
    }

    /// <summary>Kills the process. A flush in progress may be written partly.</summary>
    public void Crash()
    {
        if (Process is not { } process)
            return;
        _world.Trace?.Add($"{Id} crashes");
        process.Die();
        Process = null;
    }

    /// <summary>Stops the member permanently.</summary>
    public void Retire()
    {
        Crash();
        IsGone = true;
    }

    public void Receive(Message message) => Process?.Receive(message);

    private void KeepTicking(MemberProcess process) => _world.Time.After((long)(Timeline.Tick * _pace), () =>
    {
        if (!process.IsAlive)
            return;
        process.Tick();
        KeepTicking(process);
    });
}
