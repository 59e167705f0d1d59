using System.Text;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>One line of a log file, in the CRI format that <see cref="TaskLogWriter"/> writes.</summary>
internal static class ProcessLogLine
{
    internal static ReadOnlySpan<byte> Label(LogStream stream) => stream switch
    {
        LogStream.Stdout => " stdout "u8,
        LogStream.Stderr => " stderr "u8,
        LogStream.System => " system "u8,
    };

    /// <returns>null for a torn line</returns>
    internal static LogLine? Parse(TaskId task, ReadOnlySpan<byte> line)
    {
        var end = line.IndexOf((byte)' ');
        if (end < 0 || line.Length < end + 10)
            return null;
        if (TimeField.Read(Encoding.ASCII.GetString(line[..end])) is not { } time)
            return null;
        var isFull = line[end + 8] == (byte)'F';
        return new LogLine
        {
            TaskId = task,
            Stream = StreamOf(line[(end + 1)..]),
            Timestamp = time,
            Text = isFull ? (byte[])[.. line[(end + 10)..], (byte)'\n'] : line[(end + 10)..].ToArray(),
        };
    }

    private static LogStream StreamOf(ReadOnlySpan<byte> text) =>
        text.StartsWith("stdout"u8) ? LogStream.Stdout
        : text.StartsWith("stderr"u8) ? LogStream.Stderr
        : LogStream.System;
}
