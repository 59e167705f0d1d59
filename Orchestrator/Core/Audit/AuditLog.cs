using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Audit;

/// <summary>This node's audit log. Requests never wait for its disk.</summary>
public sealed partial class AuditLog(string directory, TimeProvider time, ILogger logger) : IDisposable
{
    private const int MaxQueued = 50_000;

    /// <summary>Entries that arrive within this time share one write. A crash loses at most these.</summary>
    private static readonly TimeSpan Batching = TimeSpan.FromMilliseconds(20);

    private readonly Channel<AuditEntry> _queue = Channel.CreateBounded<AuditEntry>(MaxQueued);
    private readonly SemaphoreSlim _writing = new(1);

    /// <summary>A search holds a whole file in memory and occupies a core.</summary>
    private readonly SemaphoreSlim _searching = new(1);

    private long _dropped;
    private bool _isFailing;

    internal long FileBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>Separate from <see cref="Failures"/>, so that failed requests cannot rotate the changes away.</summary>
    private AuditFiles Changes => field ??= new(directory, "changes", maxFiles: 24, FileBytes);

    private AuditFiles Failures => field ??= new(directory, "failures", maxFiles: 8, FileBytes);

    /// <inheritdoc cref="AuditFiles.Parse(ReadOnlySpan{byte})"/>
    public static AuditEntry? Parse(ReadOnlySpan<byte> line) => AuditFiles.Parse(line);

    /// <summary>The files of the changes or of the failed requests, newest first.</summary>
    public string[] PathsOf(bool failures) => (failures ? Failures : Changes).NewestFirst();

    public void Append(AuditEntry entry)
    {
        if (!_queue.Writer.TryWrite(entry))
            CountDropped();
    }

    /// <summary>The number is recorded with the next entry.</summary>
    public void CountDropped() => Interlocked.Increment(ref _dropped);

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            while (await _queue.Reader.WaitToReadAsync(ct))
            {
                await FlushAsync(ct);
                await Task.Delay(Batching, time, ct);
            }
        }
        finally
        {
            await FlushAsync(CancellationToken.None);
        }
    }

    /// <returns>the newest matches, oldest first, including all that were appended before this call</returns>
    public async Task<IReadOnlyList<AuditEntry>> SearchAsync(AuditStreamRequest query, CancellationToken ct)
    {
        await FlushAsync(ct);
        using var permit = await _searching.AcquireAsync(ct);
        List<AuditEntry> found = [.. await Changes.SearchAsync(query, ct), .. await Failures.SearchAsync(query, ct)];
        return [.. found.OrderBy(entry => entry.Time).TakeLast(query.Limit)];
    }

    public void Dispose()
    {
        _writing.Dispose();
        _searching.Dispose();
    }

    private async Task FlushAsync(CancellationToken ct)
    {
        using var permit = await _writing.AcquireAsync(ct);
        List<AuditEntry> batch = [];
        while (batch.Count < MaxQueued && _queue.Reader.TryRead(out var entry))
            batch.Add(entry);
        Write(Changes, [.. batch.Where(entry => !IsFailure(entry))], dropped: 0);
        Write(Failures, [.. batch.Where(IsFailure)], Interlocked.Exchange(ref _dropped, 0));
    }

    private static bool IsFailure(AuditEntry entry) => entry.Result is AuditEntry.Denied or AuditEntry.Failed;

    private void Write(AuditFiles files, AuditEntry[] entries, long dropped)
    {
        if (entries.Length == 0 && dropped == 0)
            return;
        using var lines = new MemoryStream();
        if (dropped > 0)
            AuditFiles.Serialize(
                new() { Time = time.GetUtcNow(), Result = AuditEntry.Dropped, Target = $"{dropped} entries" }, lines);
        foreach (var entry in entries)
            AuditFiles.Serialize(entry, lines);
        try
        {
            files.Append(lines.GetBuffer().AsSpan(0, (int)lines.Length));
            _isFailing = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Interlocked.Add(ref _dropped, dropped + entries.Length);
            if (!_isFailing)
                LogCannotWrite(logger, e.Message);
            _isFailing = true;
        }
    }

    [LoggerMessage(LogLevel.Error, "cannot write the audit log, so entries are being dropped: {Reason}")]
    private static partial void LogCannotWrite(ILogger logger, string reason);
}
