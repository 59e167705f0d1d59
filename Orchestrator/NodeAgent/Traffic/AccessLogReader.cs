using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Traffic;

/// <summary>Searches and follows this node's access log, with one batch in memory at a time.</summary>
public sealed class AccessLogReader(string directory, TimeProvider time)
{
    /// <summary>Newest first.</summary>
    public IEnumerable<string> Paths => AccessLogFiles.Names.Select(name => Path.Combine(directory, name));

    public async IAsyncEnumerable<AccessLogBatch> ReadAsync(
        AccessLogStreamRequest request, [EnumeratorCancellation] CancellationToken ct)
    {
        using var files = new OpenAccessLogs(directory);
        files.OpenAll();
        foreach (var batch in Batches(ReadHistory(files.NewestFirst, request, ct)))
            yield return batch;
        yield return new AccessLogBatch { IsCaughtUp = true };
        while (request.Follow)
        {
            files.CloseAllButNewest();
            var current = files.NewestFirst.FirstOrDefault();
            var wasDeleted = current is { Generation: < 0 };
            // The successor is opened first, so that no line is added to the current file after its last read.
            var hasSuccessor = files.TryOpenSuccessor();
            foreach (var batch in Batches(ReadAppended(current, ct).Where(request.Matches)))
                yield return batch;
            if (!hasSuccessor)
                await Task.Delay(TimeSpan.FromMilliseconds(250), time, ct);
            else if (wasDeleted)
                yield return new AccessLogBatch { Gap = "its log was rotated faster than it was read" };
        }
    }

    private static IEnumerable<AccessLogBatch> Batches(IEnumerable<AccessLogEntry> entries) =>
        entries.Chunk(32).Select(chunk => new AccessLogBatch { Entries = [.. chunk] });

    private static IEnumerable<AccessLogEntry> ReadAppended(AccessLogFile? file, CancellationToken ct)
    {
        if (file is not null && file.Length < file.Offset)
            file.Offset = 0; // it was truncated
        return file?.Read(file.Length, ct) ?? [];
    }

    /// <summary>The matching entries so far, oldest first. Leaves the newest file after its last whole line.</summary>
    private static IEnumerable<AccessLogEntry> ReadHistory(
        List<AccessLogFile> newestFirst, AccessLogStreamRequest request, CancellationToken ct)
    {
        var oldestFirst = new Stack<(AccessLogFile File, long End)>();
        var matches = 0;
        foreach (var file in newestFirst)
        {
            if (file != newestFirst[0] && IsTooOld(file, request))
                break;
            var end = file.Length;
            oldestFirst.Push((file, end));
            if (request.Tail is not { } tail)
                continue;
            matches += file.Read(end, ct).Count(request.Matches); // a first pass, to know how many entries to skip
            file.Offset = 0;
            if (matches >= tail)
                break;
        }
        var beforeTail = request.Tail is null ? 0 : matches - request.Tail.Value;
        return oldestFirst.SelectMany(part => part.File.Read(part.End, ct)).Where(request.Matches).Skip(beforeTail);
    }

    /// <summary>Allows a minute, because file times are coarse and may be slightly older than the last entry.</summary>
    private static bool IsTooOld(AccessLogFile file, AccessLogStreamRequest request) =>
        request.Since is { } since && file.WrittenAt.AddMinutes(1) < since;
}
