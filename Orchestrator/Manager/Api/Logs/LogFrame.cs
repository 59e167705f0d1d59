using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Orchestrator.Manager.Api.Logs;

/// <param name="Framed">false for a TTY, whose bytes are sent raw</param>
/// <param name="Details">puts node, service and task ids before the text, for the CLI's line prefix</param>
internal readonly record struct LogFrameFormat(bool Framed, bool Timestamps, bool Details, bool NamesContainers);

/// <summary>One line as one frame: stream, three zeros, length in big endian, payload.</summary>
internal static class LogFrame
{
    private const int HeaderSize = 8;

    /// <summary>Nine fractional digits, of which .NET timestamps provide seven.</summary>
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.fffffff'00Z '";

    /// <param name="details">the attributes of the line's task</param>
    public static void Write(IBufferWriter<byte> output, LogLine line, string details, LogFrameFormat format)
    {
        var prefix = Encoding.UTF8.GetBytes(Prefix(line, details, format));
        if (format.Framed)
            Header(output, line.Stream, prefix.Length + line.Text.Length);
        output.Write(prefix);
        output.Write(line.Text.Span);
    }

    /// <summary>Writes an error frame, which makes the client exit with this message.</summary>
    public static void WriteError(IBufferWriter<byte> output, string message)
    {
        var text = Encoding.UTF8.GetBytes(message);
        Header(output, LogStream.System, text.Length);
        output.Write(text);
    }

    private static string Prefix(LogLine line, string details, LogFrameFormat format)
    {
        var time = format.Timestamps
            ? line.Timestamp.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)
            : "";
        return format.Details
            ? $"{time}{details}{(format.NamesContainers ? $",com.docker.swarm.container.name={line.Container}" : "")} "
            : time;
    }

    private static void Header(IBufferWriter<byte> output, LogStream stream, int length)
    {
        var header = output.GetSpan(HeaderSize);
        header[0] = (byte)stream;
        header[1] = header[2] = header[3] = 0;
        BinaryPrimitives.WriteInt32BigEndian(header[4..], length);
        output.Advance(HeaderSize);
    }
}
