using System.Text;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>A log line in the CRI format, <c>TIME stdout F TEXT</c>: F marks a full line, P a partial one.</summary>
internal static class ProcessLogLine
{
    internal static ReadOnlySpan<byte> Label(LogStream stream) => stream switch
    {
        LogStream.Stdout => " stdout "u8,
        LogStream.Stderr => " stderr "u8,
        LogStream.System => " system "u8,
    };

    /// <returns>null for a line that was not written completely</returns>
    internal static LogLine? Parse(TaskId task, ReadOnlySpan<byte> line)
    {
        var timeEnd = line.IndexOf((byte)' ');
        var (flagAt, textAt) = (timeEnd + " stdout ".Length, timeEnd + " stdout F ".Length); // streams have six letters
        if (timeEnd < 0 || line.Length < textAt)
            return null;
        if (TimeField.Read(Encoding.ASCII.GetString(line[..timeEnd])) is not { } time)
            return null;
        var isFull = line[flagAt] == (byte)'F';
        return new LogLine
        {
            TaskId = task,
            Stream = StreamOf(line[(timeEnd + 1)..]),
            Timestamp = time,
            Text = isFull ? (byte[])[.. line[textAt..], (byte)'\n'] : line[textAt..].ToArray(),
        };
    }

    private static LogStream StreamOf(ReadOnlySpan<byte> text)
    {
        if (text.StartsWith("stdout"u8))
            return LogStream.Stdout;
        return text.StartsWith("stderr"u8) ? LogStream.Stderr : LogStream.System;
    }
}
