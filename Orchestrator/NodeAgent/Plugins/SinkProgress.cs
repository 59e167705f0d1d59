using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Serialization;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>The log positions that one sink has accepted, and their file. Losing the file causes duplicates.</summary>
internal sealed partial class SinkProgress(string path, ILogger log)
{
    private readonly ConcurrentDictionary<string, SinkCursor> _containers = new(StringComparer.Ordinal);
    private bool _hasChanged;
    private bool _isFailing;

    public ImmutableArray<SinkCursor> Load()
    {
        try
        {
            if (File.Exists(path))
                foreach (var row
                    in RecordSerializer.Deserialize<SinkCheckpointFile>(File.ReadAllBytes(path)).Containers)
                    _containers[row.Id] = row;
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            LogUnreadable(path, e.Message);
        }
        return [.. _containers.Values];
    }

    public void Put(SinkCursor container)
    {
        _containers[container.Id] = container;
        Volatile.Write(ref _hasChanged, true);
    }

    public void Remove(SinkCursor container)
    {
        _containers.TryRemove(container.Id, out _);
        Volatile.Write(ref _hasChanged, true);
    }

    /// <summary>Must not be called concurrently.</summary>
    public void Save()
    {
        if (!Interlocked.Exchange(ref _hasChanged, false))
            return;
        try
        {
            var content = new SinkCheckpointFile { Containers = [.. _containers.Values] };
            DurableFile.Replace(path, RecordSerializer.Serialize(content));
            _isFailing = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_isFailing)
                LogNotSaved(path, e.Message);
            _isFailing = true;
            Volatile.Write(ref _hasChanged, true);
        }
    }

    [LoggerMessage(LogLevel.Warning, "cannot read {Path}, so all retained logs are sent again: {Error}")]
    private partial void LogUnreadable(string path, string error);

    [LoggerMessage(LogLevel.Warning, "cannot write {Path}, retrying: {Error}")]
    private partial void LogNotSaved(string path, string error);
}
