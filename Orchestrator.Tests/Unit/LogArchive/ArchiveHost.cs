using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Security;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Tests.Unit.LogArchive;

/// <summary>One manager's archive in a temporary directory.</summary>
internal sealed class ArchiveHost : IDisposable
{
    private readonly TemporaryDirectory _directory = TemporaryDirectory.InMemory();
    private readonly TimeProvider _clock;

    public ArchiveHost(TimeProvider clock)
    {
        _clock = clock;
        Store = Open();
    }

    public ArchiveStore Store { get; private set; }

    public DiskSpace Disk { get; set; } = new(TotalBytes: 20L << 30, FreeBytes: 10L << 30, 0, 0);

    public string Folder => _directory.Path;

    public string[] Segments => [.. Directory.GetFiles(Folder, "*.segment").Order()];

    public static ArchiveSource Source(string service, string task = "", string ns = "") => new()
    {
        Id = $"node1/{ns}/{service}/{task}", NodeId = "node1", Hostname = "host1", ServiceId = $"{service}id",
        TaskId = task, Slot = 1, Container = "main", Group = new() { Namespace = ns, Name = service },
    };

    /// <summary>Lines on standard output, one tick apart.</summary>
    public static ArchiveBlock Block(ArchiveSource source, long first, DateTimeOffset time, params string[] lines)
    {
        var builder = new BlockBuilder(first);
        foreach (var (at, line) in lines.Index())
            builder.Add(new(first + at, time.AddTicks(at), RecordKind.Stdout, Encoding.UTF8.GetBytes(line + "\n")));
        return builder.Build(new()
        {
            Source = source, Begin = time, IsComplete = true,
            Stdout = new() { Time = time.AddTicks(lines.Length - 1), Number = 1 },
        });
    }

    public Task<ArchiveReceipt> AddAsync(params ArchiveBlock[] blocks) => Store.AppendAsync(blocks, false, default);

    public void Restart()
    {
        var limits = Store.Limits;
        Store.Dispose();
        Store = Open();
        Store.Limits = limits;
    }

    public Task<ArchiveView> ViewAsync(string? service = null) =>
        ArchiveView.OpenAsync(Store, group => (service ?? group.Name) == group.Name, default);

    /// <returns>each line without its end, and "gap" for each gap</returns>
    public async Task<List<string>> ReadAsync(string? service = null, Func<ArchiveQuery, ArchiveQuery>? narrow = null)
    {
        var view = await ViewAsync(service);
        var query = new ArchiveQuery(view.Groups);
        return await view.ReadAsync(narrow?.Invoke(query) ?? query, default)
            .Select(found => found.Record.Kind == RecordKind.Gap
                ? "gap"
                : Encoding.UTF8.GetString(found.Record.Content.Span).TrimEnd('\n'))
            .ToListAsync();
    }

    public async Task CopyFromAsync(ArchiveHost other)
    {
        var repair = new ArchiveRepair(
            Store, () => ["other"],
            async (_, held, ct) => ArchiveCopy.Missing(await other.Store.ReadIndexAsync(ct), other.Store.Files, held),
            _clock, NullLogger.Instance);
        for (var round = 0; await repair.RoundAsync(default); round++)
            Assert.That(round, Is.LessThan(100), "the copy ends");
    }

    public void Dispose()
    {
        Store.Dispose();
        _directory.Dispose();
    }

    private ArchiveStore Open() =>
        new(new(Folder, DiskEncryption.None), IdSource.Secure.Next(), _clock, NullLogger.Instance)
        {
            Limits = ArchiveLimits.Default, IsCopied = true, ReadDisk = () => Disk,
        };
}
