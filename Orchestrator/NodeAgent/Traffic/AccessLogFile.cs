using System.Text.Json;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Traffic;

/// <summary>An open file of the access log. It stays readable when it is renamed or deleted.</summary>
internal sealed class AccessLogFile(SafeFileHandle handle) : IDisposable
{
    /// <summary>Longer fields are truncated, which bounds the size of an entry sent to another node.</summary>
    public const int MaxFieldLength = 2048;

    /// <summary>Longer lines are skipped.</summary>
    private const int MaxLineBytes = 256 * 1024;

    /// <summary>The offset of the first unread line.</summary>
    public long Offset { get; set; }

    public long Length => RandomAccess.GetLength(handle);

    public DateTimeOffset WrittenAt => File.GetLastWriteTimeUtc(handle);

    /// <summary>The file's current rotation index in <see cref="AccessLogFiles.Names"/>; -1 once deleted.</summary>
    public int Generation => AccessLogFiles.Names.IndexOf(
        Path.GetFileName(new FileInfo($"/proc/self/fd/{handle.DangerousGetHandle()}").LinkTarget ?? ""));

    /// <returns>null if the file is missing or empty</returns>
    public static AccessLogFile? Open(string directory, int generation)
    {
        // The unprivileged proxy owns the directory and could plant a FIFO, which would block open. Its length is 0.
        var file = new FileInfo(Path.Combine(directory, AccessLogFiles.Names[generation]));
        try
        {
            return file is { Exists: true, LinkTarget: null, Length: > 0 }
                ? new(File.OpenHandle(file.FullName, share: FileShare.ReadWrite | FileShare.Delete))
                : null;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Reads the complete lines from <see cref="Offset"/> to the end. Skips malformed ones.</summary>
    public IEnumerable<AccessLogEntry> Read(long end, CancellationToken ct)
    {
        var buffer = new byte[Math.Clamp(end - Offset, 0, MaxLineBytes)];
        while (Offset < end)
        {
            ct.ThrowIfCancellationRequested();
            var count = RandomAccess.Read(handle, buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - Offset)), Offset);
            var start = 0;
            for (int next; (next = Array.IndexOf(buffer, (byte)'\n', start, count - start)) >= 0; start = next + 1)
                if (Parse(buffer.AsMemory(start..next)) is { } entry)
                    yield return entry;
            if (start == 0 && count < MaxLineBytes)
                yield break; // the last line is still being written
            Offset += start == 0 ? count : start;
        }
    }

    /// <returns>null if the line is malformed, as after a crash or on a full disk</returns>
    public static AccessLogEntry? Parse(ReadOnlyMemory<byte> line)
    {
        try
        {
            using var document = JsonDocument.Parse(line);
            var root = document.RootElement;
            return new AccessLogEntry
            {
                Time = root.GetProperty("Time").GetDateTimeOffset().ToUniversalTime(),
                ServiceId = Text("ServiceId"), Service = Text("Service"), Namespace = Text("Namespace"),
                Caller = Text("Caller"), Client = Text("Client"), Method = Text("Method"), Scheme = Text("Scheme"),
                Host = Text("Host"), Path = Text("Path"), Protocol = Text("Protocol"), Task = Text("Task"),
                Error = Text("Error"),
                Status = root.GetProperty("Status").GetInt32(),
                DurationMs = (double)root.GetProperty("DurationMs").GetDecimal(),
                Attempts = root.TryGetProperty("Attempts", out var attempts) ? attempts.GetInt32() : 0,
            };

            string Text(string name) => Truncate(root.TryGetProperty(name, out var text) ? text.GetString() ?? "" : "");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException
            or KeyNotFoundException)
        {
            return null;
        }
    }

    public void Dispose() => handle.Dispose();

    private static string Truncate(string text) => text.Length <= MaxFieldLength
        ? text
        : text[..(char.IsLowSurrogate(text[MaxFieldLength]) ? MaxFieldLength - 1 : MaxFieldLength)] + "…";
}
