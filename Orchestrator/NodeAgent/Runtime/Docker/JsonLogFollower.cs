using System.Globalization;
using System.Runtime.CompilerServices;
using Docker.DotNet.Models;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The files of a container's log.</summary>
/// <param name="Path">of the newest file; rotation appends <c>.1</c>, <c>.2</c> and so on</param>
/// <param name="Count">the most files that the engine keeps</param>
public sealed record JsonLogFiles(string Path, int Count)
{
    internal bool IsReadable => LibC.access(Path, LibC.R_OK) == 0;

    /// <returns>null if only the engine can follow the log: it has another driver, or a rotation compresses or
    /// truncates the file</returns>
    internal static JsonLogFiles? Of(ContainerInspectResponse details)
    {
        if (details is not { LogPath.Length: > 0, HostConfig.LogConfig: { Type: "json-file" } log })
            return null;
        var options = log.Config ?? StringMap.Empty;
        if (!options.ContainsKey("max-size"))
            return new(details.LogPath, 1);
        return !(options.TryGetValue("compress", out var compresses) && compresses != "false")
            && options.TryGetValue("max-file", out var text)
            && int.TryParse(text, CultureInfo.InvariantCulture, out var count) && count > 1
            ? new(details.LogPath, count)
            : null;
    }
}

/// <summary>Follows a container's log in its files. Through its API, the engine would decode and send each line, and
/// keep a connection for each container, which costs several times the CPU and the memory.</summary>
/// <param name="isRunning">inspects the container</param>
internal sealed class JsonLogFollower(
    JsonLogFiles log, FileChanges changes, Func<CancellationToken, Task<bool>> isRunning, TimeProvider time)
{
    /// <summary>A busy log is read in batches.</summary>
    private static readonly TimeSpan BatchInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Without a watch.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private static readonly byte[] Rotated = [.. "lines may be missing: the log was rotated before it was read\n"u8];

    /// <summary>Newest first. The last one is being read.</summary>
    private readonly List<JsonLogFile> _open = [];

    /// <summary>A gap precedes the oldest of this many newest files; 0 if there is none.</summary>
    private int _filesAfterGap;

    /// <summary>Ends when the container has stopped and all its lines are read. Call it only once.</summary>
    /// <param name="stopped">must be set when the container may have stopped</param>
    /// <exception cref="IOException">a file cannot be read</exception>
    public async IAsyncEnumerable<List<EngineLogEntry>> ReadAsync(
        ContainerObservation container, DateTimeOffset? since, Signal stopped,
        [EnumeratorCancellation] CancellationToken ct)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var (signaled, hasEnded) = (stopped.WaitAsync(end.Token), container.State != ContainerState.Running);
        try
        {
            OpenBackTo(file => since is { } start && file.SeekBefore(start), isResumed: false);
            if (_open.Count == 0)
                throw new IOException($"cannot open {log.Path}");
            if (since is not null)
                _filesAfterGap = 0; // a reader that resumes detects its own gap
            while (true)
            {
                // Before the read, so that no write goes unnoticed.
                var written = hasEnded ? null : changes.Next(_open[0].Handle);
                while (ReadNext() is { Count: > 0 } messages)
                {
                    if (since is not null)
                        messages.RemoveAll(message => message.Timestamp < since);
                    yield return messages;
                }
                var isNewest = JsonLogFile.InodeOf(log.Path) == _open[0].Inode;
                if (!isNewest && OpenSuccessors())
                    continue;
                if (hasEnded)
                    yield break;
                var pause = written is null ? PollInterval : BatchInterval;
                await Task.WhenAny(signaled, Task.Delay(pause, time, end.Token));
                if (written is not null && isNewest)
                    await Task.WhenAny(signaled, written);
                if (!signaled.IsCompleted)
                    continue;
                await signaled;
                signaled = stopped.WaitAsync(end.Token);
                hasEnded = !await isRunning(ct);
            }
        }
        finally
        {
            _open.ForEach(file => file.Dispose());
            await end.CancelAndWaitAsync(signaled);
        }
    }

    private List<EngineLogEntry> ReadNext()
    {
        var messages = _open[^1].Read();
        for (; messages.Count == 0 && _open.Count > 1; messages = _open[^1].Read())
        {
            _open[^1].Dispose();
            _open.RemoveAt(_open.Count - 1);
        }
        if (_open.Count <= _filesAfterGap && messages.Count > 0)
        {
            messages.Insert(0, new(LogStream.System, messages[0].Timestamp, Rotated));
            _filesAfterGap = 0;
        }
        return messages;
    }

    /// <summary>The current file stays open, because the engine may have written to it since the last read.</summary>
    private bool OpenSuccessors()
    {
        var current = _open[0];
        _open.Clear();
        try
        {
            OpenBackTo(file => file.Inode == current.Inode, isResumed: true);
            if (_open is [.., var last] && last.Inode == current.Inode)
            {
                last.Dispose();
                _open.Remove(last);
            }
            return _open.Count > 0;
        }
        finally
        {
            _open.Add(current);
        }
    }

    /// <summary>A rotation moves each file to a higher number, so this order cannot miss one, but may see it twice.
    /// </summary>
    private void OpenBackTo(Func<JsonLogFile, bool> isLast, bool isResumed)
    {
        for (var (number, missing) = (0, 0); number < log.Count && missing < 2; number++)
        {
            var file = JsonLogFile.Open(number == 0 ? log.Path : $"{log.Path}.{number}");
            missing = file is null ? missing + 1 : 0; // during a rotation, one name is free
            if (file is null || _open.Exists(known => known.Inode == file.Inode))
            {
                file?.Dispose();
                continue;
            }
            _open.Add(file);
            if (isLast(file))
                return;
        }
        // Files may have been deleted unread: before the first read if all exist, and later if the current one is gone.
        if (isResumed || (log.Count > 1 && _open.Count == log.Count))
            _filesAfterGap = _open.Count;
    }
}
