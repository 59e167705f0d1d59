using System.Globalization;
using System.Text;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.Usage;

/// <summary>Reads files of /proc and /sys into one buffer, to allocate little. Not thread-safe.</summary>
/// <param name="root">a prefix of all paths</param>
internal sealed class KernelFiles(string root = "")
{
    /// <summary>The kernel reports CPU time in hundredths of a second on every architecture.</summary>
    public const long NanosecondsPerTick = 10_000_000;

    private const int SentColumn = 8;

    private byte[] _bytes = new byte[4096];
    private char[] _text = new char[4096];

    /// <returns>empty if the file cannot be read; valid until the next call</returns>
    public ReadOnlySpan<char> Read(string path)
    {
        var length = 0;
        // File.OpenHandle would add four system calls, and an exception for each missing file.
        using var file = LibC.open(root + path, LibC.O_RDONLY | LibC.O_CLOEXEC);
        if (file.IsInvalid)
            return [];
        while (true)
        {
            var count = (int)LibC.read(file, _bytes.AsSpan(length), _bytes.Length - length);
            if (count < 0)
                return [];
            if (count == 0)
                break;
            length += count;
            if (length == _bytes.Length)
                Array.Resize(ref _bytes, 2 * length);
        }
        if (_text.Length < length)
            _text = new char[_bytes.Length];
        return _text.AsSpan(0, Encoding.Latin1.GetChars(_bytes.AsSpan(0, length), _text));
    }

    public bool Exists(string path) => Path.Exists(root + path);

    /// <returns>null if the link cannot be read</returns>
    public string? LinkTarget(string path) => ProcFiles.LinkTarget(root + path);

    /// <returns>the names of the subdirectories; none if the directory cannot be read</returns>
    public string[] List(string path) => FileErrors.OrElse<string[]>(
        () => [.. Directory.EnumerateDirectories(root + path).Select(entry => Path.GetFileName(entry))], []);

    /// <summary>A column of the first line that starts with the prefix, counted from zero after the prefix.</summary>
    public static long? Field(ReadOnlySpan<char> text, string prefix, int column = 0)
    {
        foreach (var line in text.EnumerateLines())
            if (line.StartsWith(prefix, StringComparison.Ordinal))
                return Column(line[prefix.Length..], column);
        return null;
    }

    /// <returns>null unless the column exists and is a number without a sign</returns>
    public static long? Column(ReadOnlySpan<char> line, int column)
    {
        foreach (var range in line.SplitAny(" \t\n"))
            if (!line[range].IsEmpty && column-- == 0)
                return long.TryParse(line[range], NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                    ? number
                    : null;
        return null;
    }

    /// <param name="table">the text of <c>/proc/PID/net/dev</c></param>
    /// <param name="interfaces">null for all except the loopback</param>
    public static ByteCounts Traffic(ReadOnlySpan<char> table, string[]? interfaces = null)
    {
        var (received, sent) = (0L, 0L);
        foreach (var line in table.EnumerateLines())
        {
            var colon = line.IndexOf(':');
            if (colon <= 0 || !IsAmong(line[..colon].Trim(), interfaces))
                continue;
            received += Column(line[(colon + 1)..], 0) ?? 0;
            sent += Column(line[(colon + 1)..], SentColumn) ?? 0;
        }
        return new ByteCounts(received, sent);
    }

    private static bool IsAmong(ReadOnlySpan<char> name, string[]? interfaces)
    {
        if (interfaces is null)
            return name is not "lo";
        foreach (var other in interfaces)
            if (name.SequenceEqual(other))
                return true;
        return false;
    }
}
