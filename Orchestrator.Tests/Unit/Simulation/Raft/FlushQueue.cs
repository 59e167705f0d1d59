using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>A process's flush in progress. There is at most one.</summary>
internal sealed class FlushQueue(World world, MemberProcess process)
{
    private Flush? _current;
    private long _hangsUntil;

    /// <summary>When the current flush began, in the process's ticks; null if there is none.</summary>
    public long? Since { get; private set; }

    public void Begin(Flush flush)
    {
        SafetyViolation.Unless(_current is null, "one flush at a time", () => $"{process.Member.Id}: {flush} beside {_current}");
        _current = flush;
        Since = process.Ticks;
        PlanEnd();
    }

    /// <summary>For this long, flushes neither complete nor fail.</summary>
    public void Hang(long time) => _hangsUntil = world.Time.Now + time;

    /// <summary>Simulates a crash: part or all of the current flush reaches the disk, unacknowledged.</summary>
    public void Die()
    {
        if (_current is { } flush)
            process.Member.Disk.Write(flush, world.Random.Next(SimulatedDisk.MostSteps(flush) + 1));
        _current = null;
    }

    private void PlanEnd() => world.Time.After(Duration(), () =>
    {
        if (!process.IsAlive)
            return;
        if (!world.IsHealed && world.Time.Now < _hangsUntil)
            PlanEnd();
        else if (!world.IsHealed && world.Chance(world.Profile.FlushFailures))
            world.Faults.CrashFor(process.Member, world.Random.Next(1, 60));
        else
            End();
    });

    private void End()
    {
        var flush = _current!;
        process.Member.Disk.Write(flush);
        _current = null;
        Since = null;
        world.Checker.Flushed(process);
        process.Input(() =>
        {
            if (flush.Installs)
                process.Applies.Restore(process.Member.Disk.Snapshot);
            process.Core.Flushed(flush);
        });
    }

    private long Duration()
    {
        if (world.IsHealed)
            return Timeline.Tick / 10;
        return world.Chance(world.Profile.Stalls)
            ? world.Random.Next(8 * World.ElectionTicks * (int)Timeline.Tick)
            : world.Random.Next(10, world.Profile.FlushTime + 10);
    }
}
