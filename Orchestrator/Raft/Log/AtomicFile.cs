using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Log;

/// <summary>Replaces a whole file: after a crash there is the old one or the new one.</summary>
internal static class AtomicFile
{
    public static void Write(ILogDisk disk, string path, ReadOnlyMemory<byte> content) =>
        Write(disk, path, sink => sink(content.Span));

    public static void Write(ILogDisk disk, string path, Action<ByteSink> content)
    {
        var temporary = path + DataFiles.TemporarySuffix;
        disk.Delete(temporary);
        using (var file = disk.Create(temporary))
        {
            var offset = 0L;
            content(part =>
            {
                disk.Write(file, offset, part);
                offset += part.Length;
            });
            disk.Flush(file);
        }
        disk.Rename(temporary, path);
        disk.FlushDirectory(Path.GetDirectoryName(path)!);
    }

    /// <exception cref="LogException">the file exists and cannot be read</exception>
    public static byte[] Read(string path) => FileErrors.OrThrow(
        () => File.ReadAllBytes(path),
        e => new LogException(LogFailure.InputOutput, $"cannot read {path}: {e.Message}", e));
}
