using System.Text;
using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.NodeAgent.Logs.Otlp;

/// <summary>The protobuf messages of OTLP's <c>LogsService</c>, with the field numbers of opentelemetry-proto. Pure.
/// </summary>
internal static class OtlpMessages
{
    private const int WarnSeverity = 13;

    private enum WireType
    {
        Varint = 0,
        Fixed64 = 1,
        Bytes = 2,
    }

    /// <summary>An <c>ExportLogsServiceRequest</c> with one resource per container.</summary>
    /// <param name="lines">entries that have a line</param>
    /// <param name="shared">the resource attributes of all containers</param>
    public static byte[] Request(
        IEnumerable<SinkEntry> lines, ImmutableSortedDictionary<string, string> shared, DateTimeOffset now)
    {
        using var request = new MemoryStream();
        using var writer = new BinaryWriter(request);
        foreach (var container in lines.GroupBy(entry => entry.Container.Id))
            writer.Message(1, () => // resource_logs
            {
                writer.Message(1, () => // resource
                {
                    foreach (var (key, value) in ResourceOf(container.First().Container, shared))
                        writer.Attribute(1, key, value);
                });
                writer.Message(2, () => // scope_logs
                {
                    writer.Message(1, () => writer.Text(1, "swarmnet")); // scope.name
                    foreach (var entry in container)
                        writer.Message(2, () => writer.Record(entry, now)); // log_records
                });
            });
        return request.ToArray();
    }

    /// <summary>Reads <c>partial_success.rejected_log_records</c>, the first field of the response's only field.
    /// </summary>
    /// <returns>0 for any other response</returns>
    public static long RejectedIn(byte[] response)
    {
        using var reader = new BinaryReader(new MemoryStream(response));
        try
        {
            return response.Length > 0 && reader.ReadByte() == TagOf(1, WireType.Bytes)
                && reader.Read7BitEncodedInt() > 0 && reader.ReadByte() == TagOf(1, WireType.Varint)
                ? reader.Read7BitEncodedInt64()
                : 0;
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException)
        {
            return 0;
        }
    }

    private static ImmutableSortedDictionary<string, string> ResourceOf(
        SinkCursor container, ImmutableSortedDictionary<string, string> shared) => shared.SetItems(
    [
        new("service.name", container.ServiceName), new("service.namespace", container.Namespace),
        new("service.instance.id", container.TaskId), new("container.id", container.Id),
        new("container.name", container.Name), new("swarmnet.task.name", container.TaskName),
        new("swarmnet.service.id", container.ServiceId), new("swarmnet.node.id", container.NodeId),
    ]);

    private static void Record(this BinaryWriter writer, SinkEntry entry, DateTimeOffset now)
    {
        var (container, line) = (entry.Container, entry.Line!);
        var (isGap, isComplete) = (line.Stream == LogStream.System, line.Text.Span is [.., (byte)'\n']);
        var stream = line.Stream switch { LogStream.System => "gap", LogStream.Stdout => "stdout", _ => "stderr" };
        writer.Time(1, line.Timestamp);
        writer.Time(11, now); // observed_time_unix_nano
        if (isGap)
        {
            writer.Tag(2, WireType.Varint); // severity_number
            writer.Write7BitEncodedInt(WarnSeverity);
        }
        // Receivers reject a string that is not UTF-8, so decoding replaces invalid bytes.
        var text = Encoding.UTF8.GetString(line.Text.Span[..^(isComplete ? 1 : 0)]);
        writer.Message(5, () => writer.Text(1, text)); // body.string_value
        writer.Attribute(6, isGap ? "swarmnet.gap" : "log.iostream", isGap ? "true" : stream);
        writer.Attribute(6, "log.record.uid", $"{container.TaskId}/{container.Name}/{stream}/{line.Timestamp.UtcTicks}/"
            + $"{(isGap ? 0 : container.Position!.Number)}");
        if (!isComplete && !isGap)
            writer.Attribute(6, "swarmnet.partial", "true");
    }

    private static void Attribute(this BinaryWriter writer, int field, string key, string value) =>
        writer.Message(field, () =>
        {
            writer.Text(1, key);
            writer.Message(2, () => writer.Text(1, value)); // value.string_value
        });

    /// <summary>The length precedes the content, so it gets four bytes that are filled in afterwards.</summary>
    private static void Message(this BinaryWriter writer, int field, Action writeContent)
    {
        writer.Tag(field, WireType.Bytes);
        var (stream, start) = (writer.BaseStream, writer.BaseStream.Position);
        writer.Write(0);
        writeContent();
        var length = stream.Position - start - sizeof(int);
        stream.Position = start;
        for (var shift = 0; shift < 28; shift += 7)
            writer.Write((byte)(((length >> shift) & 0x7F) | (shift < 21 ? 0x80L : 0)));
        stream.Position = stream.Length;
    }

    private static void Text(this BinaryWriter writer, int field, string text)
    {
        writer.Tag(field, WireType.Bytes);
        writer.Write(text); // as in protobuf: the length as a varint, then UTF-8
    }

    private static void Time(this BinaryWriter writer, int field, DateTimeOffset time)
    {
        writer.Tag(field, WireType.Fixed64);
        writer.Write(Math.Max(0, (time - DateTimeOffset.UnixEpoch).Ticks) * TimeSpan.NanosecondsPerTick);
    }

    private static void Tag(this BinaryWriter writer, int field, WireType type) =>
        writer.Write7BitEncodedInt(TagOf(field, type));

    private static int TagOf(int field, WireType type) => (field << 3) | (int)type;
}
