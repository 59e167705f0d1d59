using System.Globalization;
using System.Text;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent.LogArchive;
using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.Tests.Unit.LogArchive;

/// <summary>A task prints numbered lines. The real spool, deliveries, stores and repair run in a random order, between
/// crashes, power cuts, partitions, full disks, rotations and replaced managers.</summary>
public sealed class ArchiveFaultTests
{
    [Test]
    public async Task Each_line_is_found_once_and_in_order_or_lies_in_a_reported_gap([Range(1, 12)] int seed)
    {
        using var world = new World(seed);
        for (var step = 0; step < 400; step++)
            await world.StepAsync();
        await world.HealAsync();
        foreach (var manager in world.Managers)
            Assert.That(await manager.Host.ReadAsync(), Is.EqualTo(world.Expected));
        Assert.That(world.SpooledFiles, Is.EqualTo(1), "the node keeps only its positions");
    }

    private sealed class SimulatedManager(TimeProvider clock)
    {
        public ArchiveHost Host { get; } = new(clock);

        public bool IsCutOff { get; set; }

        /// <summary>The files at the last flush.</summary>
        public Dictionary<string, byte[]> OnDisk { get; set; } = [];
    }

    private sealed class World : IDisposable
    {
        private readonly TemporaryDirectory _directory = TemporaryDirectory.InMemory();
        private readonly FakeTimeProvider _clock = new();
        private readonly Random _random;

        /// <summary>The container's log file.</summary>
        private readonly List<LogLine> _log = [];

        private ArchiveSpool _spool = null!;
        private BatchBuilder _batch = null!;
        private SinkCursor _cursor = null!;
        private SpoolDelivery[] _deliveries = [];
        private List<string> _unsaved = [];
        private int _printed;

        public World(int seed)
        {
            _random = new(seed);
            Managers = [new(_clock), new(_clock), new(_clock)];
            RestartNode();
        }

        public SimulatedManager[] Managers { get; }

        /// <summary>The lines and gaps that the node has saved.</summary>
        public List<string> Expected { get; } = [];

        public int SpooledFiles => Directory.GetFiles(_directory.Path, "*.batch").Length;

        public async Task StepAsync()
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            var at = _random.Next(Managers.Length);
            var manager = Managers[at];
            switch (_random.Next(100))
            {
                case < 20:
                    Print();
                    break;
                case < 35:
                    Read();
                    break;
                case < 50:
                    Save();
                    break;
                case < 75:
                    await DeliverAsync(at);
                    break;
                case < 85:
                    await FlushAsync(manager);
                    break;
                case < 88:
                    RestartNode();
                    break;
                case < 91:
                    await CutPowerAsync(manager);
                    break;
                case < 94:
                    manager.IsCutOff = !manager.IsCutOff;
                    break;
                case < 96:
                    manager.Host.Disk = manager.Host.Disk with { FreeBytes = _random.Next(2) * (10L << 30) };
                    break;
                case < 98:
                    var newest = _log.LastOrDefault()?.Timestamp;
                    _log.RemoveAll(line => line.Timestamp < newest); // a rotation
                    break;
                default:
                    await ReplaceAsync(at);
                    break;
            }
        }

        public async Task HealAsync()
        {
            Read();
            Save();
            foreach (var (at, manager) in Managers.Index())
            {
                (manager.IsCutOff, manager.Host.Disk) = (false, manager.Host.Disk with { FreeBytes = 10L << 30 });
                for (var round = 0; round < 4; round++)
                {
                    await DeliverAsync(at);
                    await FlushAsync(manager);
                }
            }
            foreach (var manager in Managers)
                await CopyToAsync(manager);
            // Every line that is not in the archive must be next to a gap.
            var next = 0;
            foreach (var (at, line) in Expected.Index().Where(line => line.Item != "gap"))
            {
                var number = int.Parse(line, CultureInfo.InvariantCulture);
                Assert.That(number, at > 0 && Expected[at - 1] == "gap" ? Is.AtLeast(next) : Is.EqualTo(next));
                next = number + 1;
            }
            Assert.That(next, Is.EqualTo(_printed));
        }

        public void Dispose()
        {
            _directory.Dispose();
            foreach (var manager in Managers)
                manager.Host.Dispose();
        }

        private void Print()
        {
            for (var count = _random.Next(1, 6); count > 0; count--) // all at the same time
                _log.Add(new()
                {
                    TaskId = new("t1"), Stream = LogStream.Stdout, Timestamp = _clock.GetUtcNow(),
                    Text = Encoding.UTF8.GetBytes($"{_printed++}\n"),
                });
            if (_cursor.Position is not null)
                return;
            Read(); // a reader opens a new container's log at once
            Save();
        }

        private void Read()
        {
            var resumption = new LogResumption(_cursor.Position);
            foreach (var line in _log.Where(line => !(line.Timestamp < resumption.Since)))
            {
                if (resumption.PositionIfNew(line, out var followsGap) is not { } position)
                    continue;
                if (followsGap)
                    Add(line with { Stream = LogStream.System }, "gap");
                _cursor = _cursor with { Position = position };
                Add(line, Encoding.UTF8.GetString(line.Text.Span).TrimEnd());
            }

            void Add(LogLine line, string text)
            {
                _batch.Add(new SinkEntry(_cursor, line));
                _unsaved.Add(text);
            }
        }

        private void Save()
        {
            if (!_batch.HasChanged)
                return;
            var (blocks, sources) = _batch.Take();
            _spool.Add(blocks, new() { Sources = sources });
            Expected.AddRange(_unsaved);
            _unsaved = [];
        }

        private void RestartNode()
        {
            _spool = new(_directory.Path, DiskEncryption.None) { MaxBytes = 64 << 10 };
            var saved = _spool.Load().Sources;
            (_batch, _unsaved) = (new(saved), []);
            _cursor = saved is [var only] ? only.Cursor : new() { Id = "c1", TaskId = "t1", Archived = ArchiveHost.Source("web") };
            _deliveries = [.. Managers.Select(NewDelivery)];
        }

        private SpoolDelivery NewDelivery(SimulatedManager manager) => new(_spool, async (batch, ct) =>
        {
            if (manager.IsCutOff && _random.Next(2) == 0)
                throw new IOException("the request was lost");
            var receipt = await manager.Host.Store.AppendAsync(batch.Blocks, false, ct);
            return manager.IsCutOff ? throw new IOException("the response was lost") : receipt;
        });

        private async Task DeliverAsync(int at)
        {
            await _deliveries[at].StepAsync(default).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _spool.Release(_deliveries.Select(delivery => delivery.Durable));
        }

        private static async Task FlushAsync(SimulatedManager manager)
        {
            await manager.Host.Store.FlushAsync(default);
            manager.OnDisk = manager.Host.Segments.ToDictionary(path => path, File.ReadAllBytes);
        }

        private static async Task CutPowerAsync(SimulatedManager manager)
        {
            foreach (var path in manager.Host.Segments)
                await File.WriteAllBytesAsync(path, manager.OnDisk.GetValueOrDefault(path, []));
            manager.Host.Restart();
        }

        /// <summary>The new manager has completed its copy before the next one is lost.</summary>
        private async Task ReplaceAsync(int at)
        {
            Managers[at].Host.Dispose();
            Managers[at] = new(_clock);
            _deliveries[at] = NewDelivery(Managers[at]);
            await CopyToAsync(Managers[at]);
            await FlushAsync(Managers[at]);
        }

        private async Task CopyToAsync(SimulatedManager manager)
        {
            foreach (var other in Managers.Where(other => other != manager))
                await manager.Host.CopyFromAsync(other.Host);
        }
    }
}
