using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft.Log;

/// <summary>A kill at each disk operation of an append, and then a power cut at each operation of the recovery.</summary>
public sealed class InterruptedRecoveryTests
{
    private static readonly int Seeds = TestScale.Choose(sample: 3, all: 10, longRun: 300);

    [Test]
    public void The_log_opens_with_every_acknowledged_entry([Values] bool beginsSegment)
    {
        for (var (killedAt, appended) = (0, false); !appended; killedAt++)
            for (var (cutAt, recovered) = (0, false); !recovered; cutAt++)
                for (var seed = 0; seed < Seeds; seed++)
                    (appended, recovered) = Run(beginsSegment, killedAt, cutAt, new Random((((seed * 100) + killedAt) * 100) + cutAt));
    }

    private static (bool Appended, bool Recovered) Run(bool beginsSegment, int killedAt, int cutAt, Random random)
    {
        using LogBench before = new() { SegmentBytes = beginsSegment ? 1 : 4096 }, after = new();
        before.Write(["first"]);
        var disk = new CrashDisk(before.Path, random, int.MaxValue);
        var home = before.Home with { Disk = disk };
        bool appended;
        using (var log = DurableLog.Open(home, default, static _ => { }))
        {
            disk.Restart(killedAt);
            appended = Completes(() => log.Append([LogBench.Entry(2, "second")]));
        }
        disk.Restart(cutAt);
        var recovered = Completes(() => DurableLog.Open(home, default, before.Replayed.Add).Dispose());
        disk.Crash(after.Path);

        after.Reopen();
        string[] both = ["first", "second"];
        var isDurable = appended || (recovered && before.Texts.Contains("second"));
        Assert.That(after.Texts, isDurable ? Is.EqualTo(both) : Is.EqualTo(both).Or.EqualTo(both[..1]));
        return (appended, recovered);
    }

    private static bool Completes(Action work)
    {
        try
        {
            work();
            return true;
        }
        catch (LogException e) when (e.Failure == LogFailure.InputOutput)
        {
            return false;
        }
    }
}
