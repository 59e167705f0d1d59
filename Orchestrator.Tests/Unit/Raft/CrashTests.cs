using Orchestrator.Raft;
using Orchestrator.Raft.Log;
using Orchestrator.Tests.Support.Raft;

namespace Orchestrator.Tests.Unit.Raft;

/// <summary>Runs a node repeatedly. Each run ends with a kill or power loss at a random disk operation.</summary>
public sealed class CrashTests
{
    private const int Lives = 8;

    private static readonly int[] Seeds = [.. Enumerable.Range(1, TestScale.Choose(sample: 3, all: 25, longRun: 600))];

    private TemporaryDirectory _directory = null!;

    [SetUp]
    public void SetUp() => _directory = TemporaryDirectory.InMemory();

    [TearDown]
    public void TearDown() => _directory.Dispose();

    [Test]
    public Task No_acknowledged_command_is_lost_or_reordered_by_kills_and_power_cuts([ValueSource(nameof(Seeds))] int seed) =>
        CrashAsync(seed, static (_, _) => Task.CompletedTask);

    [Test]
    [Category("Slow")]
    public Task No_command_is_lost_during_key_rotation([Range(31, 36)] int seed) => CrashAsync(seed, RotateAsync);

    /// <param name="background">Runs concurrently with the proposals until the node fails.</param>
    private async Task CrashAsync(int seed, Func<NodeBench, Random, Task> background)
    {
        var history = new History();
        for (var life = 0; life < Lives; life++)
        {
            var chance = new Random((seed * 1000) + life);
            var disk = new CrashDisk(Options(life).Directory, chance, chance.Next(2, 120));
            await RunAsync(new Life(disk, life, chance, background), $"{life}", history);
            for (var kill = 0; chance.Next(2) == 0; kill++)
            {
                disk.Restart(chance.Next(2, 60));
                await RunAsync(new Life(disk, life, chance, background), $"{life}-{kill}", history);
            }
            disk.Crash(Options(life + 1).Directory);
        }
        await using var last = await NodeBench.StartAsync(Options(Lives));
        history.Check(last.Machine);
    }

    private async Task RunAsync(Life life, string name, History history)
    {
        try
        {
            await using var node = await NodeBench.StartAsync(Options(life.Number), life.Disk);
            history.Check(node.Machine);
            await Task.WhenAll(life.Proposers
                .Select((seed, i) => ProposeAsync(node, $"{name}.{i}", new Random(seed), history))
                .Append(life.Beside(node, new Random(life.Proposers[0]))).ToArray());
        }
        catch (Exception e) when (e is LogException or ProposalException
            && e.Message.Contains("the disk is gone", StringComparison.Ordinal))
        {
            // The disk failed during startup.
        }
    }

    private static async Task ProposeAsync(NodeBench node, string name, Random chance, History history)
    {
        for (var i = 0; ; i++)
        {
            var command = $"{name}.{i} {new string('x', chance.Next(8) == 0 ? chance.Next(5000) : chance.Next(100))}";
            try
            {
                history.Acknowledge((await node.ProposeAsync(command)).Index, command);
            }
            catch (ProposalException)
            {
                return;
            }
        }
    }

    /// <summary>Rotates keys until the node fails. A rotation can also hit the disk failure directly.</summary>
    private static async Task RotateAsync(NodeBench node, Random chance)
    {
        try
        {
            while (true)
            {
                for (var i = chance.Next(6); i > 0; i--)
                    await node.BarrierAsync();
                await node.Node.RotateKeyAsync(default);
            }
        }
        catch (Exception e) when (e is ProposalException or LogException or InvariantException)
        {
            // The node has crashed.
        }
    }

    private RaftNodeOptions Options(int life) => new()
    {
        Directory = _directory.Child($"life-{life}"),
        Node = "m1",
        SnapshotEntries = 7,
        SegmentBytes = 3000,
        KeptEntries = 3,
    };

    private sealed record Life(CrashDisk Disk, int Number, Random Chance, Func<NodeBench, Random, Task> Beside)
    {
        /// <summary>One seed per proposer, drawn before the disk's threads use the same generator.</summary>
        public int[] Proposers { get; } = [.. Enumerable.Range(0, Chance.Next(1, 5)).Select(_ => Chance.Next())];
    }

    /// <summary>The commands that must survive: acknowledged ones, and those recovered at any startup.</summary>
    private sealed class History
    {
        private readonly Lock _gate = new();
        private readonly SortedDictionary<ulong, string> _certain = [];

        public void Acknowledge(ulong index, string command)
        {
            lock (_gate)
                Assert.That(_certain.TryAdd(index, command), Is.True, $"index {index} was given twice");
        }

        public void Check(RecordingMachine machine)
        {
            foreach (var (index, command) in _certain)
                Assert.That(machine.ByIndex.GetValueOrDefault(index), Is.EqualTo(command), $"index {index}");
            Assert.That(machine.Commands, Is.Unique);
            foreach (var (index, command) in machine.ByIndex)
                _certain[index] = command;
        }
    }
}
