using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Traffic;

/// <summary>Searches and follows this node's access log, with one batch in memory at a time.</summary>
/// <remarks>Rotation renames each file to the next generation, as logrotate does: 0 is the newest, and -1 is deleted.
/// An open file's <c>Generation</c> is looked up at each read, so it changes when the file is renamed.</remarks>
public sealed class AccessLogReader(string directory, TimeProvider time)
{
    private const int BatchSize = 32;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    public async IAsyncEnumerable<AccessLogBatch> ReadAsync(
        AccessLogStreamRequest request, [EnumeratorCancellation] CancellationToken ct)
    {
        List<AccessLogFile> files = []; // newest first
        try
        {
            for (var generation = 0; generation < AccessLogFiles.Names.Length; generation++)
                AddUnlessOpen(files, AccessLogFile.Open(directory, generation));
            foreach (var entries in ReadHistory(files, request, ct).Chunk(BatchSize))
                yield return new AccessLogBatch { Entries = [.. entries] };
            yield return new AccessLogBatch { IsCaughtUp = true };
            while (request.Follow)
            {
                CloseOlder(files);
                // The successor is opened first, so that no line is added to the current file after its last read.
                var current = files.FirstOrDefault();
                var isDeleted = current?.Generation < 0;
                if (OpenSuccessor(current) is { } successor)
                    files.Insert(0, successor);
                foreach (var entries in ReadAppended(current, ct).Where(request.Matches).Chunk(BatchSize))
                    yield return new AccessLogBatch { Entries = [.. entries] };
                if (files.FirstOrDefault() == current)
                    await Task.Delay(PollInterval, time, ct);
                else if (isDeleted)
                    yield return new AccessLogBatch { Gap = "its log was rotated faster than it was read" };
            }
        }
        finally
        {
            files.ForEach(file => file.Dispose());
        }
    }

    private static IEnumerable<AccessLogEntry> ReadAppended(AccessLogFile? file, CancellationToken ct)
    {
        if (file is not null && file.Length < file.Offset)
            file.Offset = 0; // it was truncated
        return file?.Read(file.Length, ct) ?? [];
    }

    private static void CloseOlder(List<AccessLogFile> files)
    {
        while (files.Count > 1)
        {
            files[^1].Dispose();
            files.RemoveAt(files.Count - 1);
        }
    }

    /// <summary>Skips duplicates: a rotation between two opens presents the same file under its next name.</summary>
    private static void AddUnlessOpen(List<AccessLogFile> files, AccessLogFile? file)
    {
        if (file is null || files.Exists(known => known.Generation == file.Generation))
            file?.Dispose();
        else
            files.Add(file);
    }

    /// <summary>The matching entries so far, oldest first. Leaves the newest file after its last whole line.</summary>
    private static IEnumerable<AccessLogEntry> ReadHistory(
        List<AccessLogFile> files, AccessLogStreamRequest request, CancellationToken ct)
    {
        var (parts, found) = (new Stack<(AccessLogFile File, long End)>(), 0);
        foreach (var file in files)
        {
            // File times are coarse, and may be slightly older than the last entry.
            if (parts.Count > 0 && (found >= request.Tail || file.WrittenAt.AddMinutes(1) < request.Since))
                break;
            var end = file.Length;
            parts.Push((file, end));
            if (request.Tail is null)
                continue;
            found += file.Read(end, ct).Count(request.Matches); // a first pass, to know how many entries to skip
            file.Offset = 0;
        }
        return parts.SelectMany(part => part.File.Read(part.End, ct)).Where(request.Matches)
            .Skip(found - (request.Tail ?? found));
    }

    /// <summary>Opens the next newer file, or the oldest one if the current file is null or deleted.</summary>
    /// <returns>null while the file is the newest one, or during a rotation</returns>
    private AccessLogFile? OpenSuccessor(AccessLogFile? current)
    {
        var generation = current?.Generation ?? -1;
        for (var next = (generation < 0 ? AccessLogFiles.Names.Length : generation) - 1; next >= 0; next--)
        {
            if (AccessLogFile.Open(directory, next) is not { } file)
                continue;
            var hasNotRotatedMeanwhile = (current?.Generation ?? -1) == generation && file.Generation == next;
            var isDirectSuccessor = next == generation - 1 || generation < 0;
            // A skipped generation was either removed by hand, or is being renamed by a rotation. Only a full file
            // causes a rotation, so a half-empty file rules out the second case.
            if (hasNotRotatedMeanwhile && (isDirectSuccessor || file.Length < AccessLogFiles.MaxBytes / 2))
                return file;
            file.Dispose();
            break;
        }
        return null;
    }
}
