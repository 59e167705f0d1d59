using System.Runtime.CompilerServices;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Manager.Streams;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Reads the lines of one request: those of the archive, merged with the later ones that only the nodes have.
/// A node also supplies the whole log of a task that is not archived. The search comes before the tail.</summary>
internal sealed class LogReading(ManagerContext manager, LogOptions options, LogSearch? search, ArchivedLog archived)
{
    private readonly LogMarks _marks = new();

    public LogOptions Options => options;

    public LogSearch? Search => search;

    public ArchivedLog Archived => archived;

    public async IAsyncEnumerable<LogLine> ReadAsync(
        IReadOnlyList<ServiceTask> tasks, [EnumeratorCancellation] CancellationToken ct)
    {
        var now = manager.Time.GetUtcNow();
        foreach (var notice in archived.Notices(now))
            yield return notice;
        var needsOnlyNodes = archived.IsEmpty && (search is null || options.Tail < 0);
        var lines = needsOnlyNodes && tasks.Count > 0
            ? manager.Logs.ReadAsync(tasks, options, ct)
            : ReadPastAsync(tasks, now, ct);
        // Without the archive, the oldest line is unknown, unless all tasks are younger than the start.
        var checksStart = manager.Archive is not null && options.Since < now
            && (!archived.IsEmpty || tasks.All(task => task.Meta.CreatedAt > options.Since));
        if (checksStart && archived.Oldest is { } oldest)
        {
            checksStart = false;
            if (StartNotice(oldest, now) is { } notice)
                yield return notice;
        }
        await foreach (var line in lines)
        {
            if (checksStart && options.Tail < 0 && line.Stream != LogStream.System)
            {
                checksStart = false;
                if (StartNotice(line.Timestamp, now) is { } notice)
                    yield return notice;
            }
            yield return line;
        }
        if (checksStart && options.Tail < 0)
            yield return ArchivedLog.Warning(ArchivedLog.NoTask, "the log has no lines since the requested start", now);
        if (needsOnlyNodes || !options.Follow)
            yield break;
        var current = tasks.Where(task => !archived.HasAllOf(task, now)).ToList();
        await foreach (var line in ContinueAsync(current, options with { Tail = -1 }, ct))
            yield return line;
    }

    private LogLine? StartNotice(DateTimeOffset oldest, DateTimeOffset now) => oldest <= options.Since
        ? null
        : ArchivedLog.Warning(
            ArchivedLog.NoTask, $"the oldest line is from {ArchiveView.Text(oldest)}, after the requested start", now);

    private IAsyncEnumerable<LogLine> ReadPastAsync(
        IReadOnlyList<ServiceTask> tasks, DateTimeOffset now, CancellationToken ct)
    {
        archived.AdvanceMarks(_marks);
        // Even an empty tail needs one line, after which following continues.
        var tail = search is null && options.Tail >= 0 ? Math.Max(options.Tail, 1) : -1;
        var recent = ContinueAsync(
            [.. tasks.Where(task => !archived.HasAllOf(task, now))], options with { Follow = false, Tail = tail }, ct);
        if (options.Follow) // following reports the same failures again
            recent = recent.Where(line => line.Stream != LogStream.System || line.IsWarning);
        var lines = OrderedMerge.ReadAsync(archived.ReadAsync(ct), recent, line => line.Timestamp, ct);
        return options.Tail < 0
            ? lines
            : LogTail.TakeAsync(
                LongLines.JoinAsync(lines, ct).Where(line => search?.Matches(line) != false), options.Tail, ct);
    }

    private async IAsyncEnumerable<LogLine> ContinueAsync(
        List<ServiceTask> tasks, LogOptions pass, [EnumeratorCancellation] CancellationToken ct)
    {
        if (tasks.Count == 0)
            yield break;
        await foreach (var line in manager.Logs.ReadAsync(tasks, _marks.BeginPass(pass), ct))
        {
            var isNew = _marks.IsNew(line, out var followsGap);
            if (followsGap)
                yield return LogMarks.GapBefore(line);
            if (isNew)
                yield return line;
        }
    }
}
