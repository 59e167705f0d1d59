using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;
using Orchestrator.Tests.Support.Raft;

namespace Orchestrator.Tests.Unit.Raft.Library;

/// <summary>A whole Raft node on the system's clock, whose disk can stall, and loses unflushed writes in a crash.</summary>
internal sealed class CrashableMember(NewMember self, string root, MemoryNetwork network, LogHistory history, int seed) : IDisposable
{
    private readonly Random _random = new(seed);
    private readonly ManualResetEventSlim _diskWorks = new(initialState: true);
    private CrashDisk _disk = null!;
    private Task _loop = Task.CompletedTask;
    private volatile Life? _life;
    private int _starts;

    public MemberId Id => self.Id;

    /// <summary>Null while the member is down.</summary>
    public Life? Current => _life;

    public int InstalledSnapshots { get; private set; }

    private string Directory => Path.Combine(root, $"{Id}-{_starts}");

    public void Start()
    {
        if (_life is not null)
            return;
        var options = new RaftNodeOptions
        {
            Directory = Directory, Node = $"n{Id}", Tick = TimeSpan.FromMilliseconds(10), Heartbeat = TimeSpan.FromMilliseconds(20),
            Election = FaultSchedule.ElectionTimeout, SnapshotEntries = 40, KeptEntries = 5, StopGrace = Eventually.Patience,
        };
        _disk = new CrashDisk(Directory, new Random(_random.Next()), int.MaxValue);
        var machine = new RecordingMachine();
        var node = RaftNode.Open(options, new RaftContext(machine, NullLogger.Instance, TimeProvider.System)
        {
            Transport = network.For(Id), InitialMember = self,
            Disk = new FaultyDisk(_disk) { OnFlush = _ => _diskWorks.Wait(Eventually.Patience) },
        });
        InstalledSnapshots -= machine.Restored;
        network.Open(Id, message => node.ReceiveAsync(message, PeerCodec.SizeOf(message), default));
        _loop = node.RunAsync(default);
        _life = new Life(node, machine);
    }

    public void StallDisk() => _diskWorks.Reset();

    public void ResumeDisk() => _diskWorks.Set();

    /// <summary>Stops the loop and the library's calls, as SIGSTOP would.</summary>
    public async Task PauseAsync(TimeSpan time)
    {
        using var never = new ManualResetEventSlim();
        if (_life is { } life)
            await life.Node.CallAsync(_ => never.Wait(time), default).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>From now on, nothing reaches the member or its disk.</summary>
    public void LosePower()
    {
        network.Close(Id);
        _disk.Fail();
    }

    public async Task CrashAsync()
    {
        if (_life is not { } life)
            return;
        LosePower();
        _life = null;
        ResumeDisk();
        await life.Node.DisposeAsync();
        await _loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var failure = _loop.Exception?.InnerException;
        history.Require(failure is null || failure.Message.Contains("the disk is gone", StringComparison.Ordinal), $"member {Id} failed: {failure}");
        history.Require(life.Node.Status.LostData.Length == 0, life.Node.Status.LostData);
        history.Applied(life.Machine.ByIndex);
        InstalledSnapshots += life.Machine.Restored;
        _starts++;
        _disk.Crash(Directory);
    }

    public void Dispose() => _diskWorks.Dispose();

    internal sealed record Life(RaftNode Node, RecordingMachine Machine);
}
