using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>A log line that is queued for a log sink, a plugin that receives the logs of containers.</summary>
/// <param name="Container">the read position to record once the sink has accepted this entry</param>
/// <param name="Line">null to record only the position; a line on the <c>System</c> stream reports lost lines</param>
internal sealed record SinkEntry(SinkCursor Container, LogLine? Line)
{
    public bool IsContainerRemoved { get; init; }

    /// <summary>Only for the log archive: a marker, which is completed once all earlier entries are saved.</summary>
    public TaskCompletionSource? Saved { get; init; }
}

/// <summary>The lines of one request to a log sink.</summary>
internal sealed class SinkBatch
{
    public const int MaxEntries = 1000;

    /// <summary>The line that reaches this size ends the batch. A line has at most 64 KiB.</summary>
    public const int MaxTextBytes = 1024 * 1024;

    private readonly List<SinkEntry> _entries = [];
    private int _bytes;

    public IReadOnlyList<SinkEntry> Entries => _entries;

    public bool IsFull => _entries.Count >= MaxEntries || _bytes >= MaxTextBytes;

    public bool HasLines => _entries.Exists(entry => entry.Line is not null);

    public void Add(SinkEntry entry)
    {
        _entries.Add(entry);
        _bytes += entry.Line?.Text.Length ?? 0;
    }

    public ReadOnlyMemory<byte> ToJson(string hostname)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            json.WriteStartObject();
            json.WriteStartArray("lines");
            foreach (var (container, line) in _entries)
                if (line is not null)
                    Write(json, container, line, hostname);
            json.WriteEndArray();
            json.WriteEndObject();
        }
        return body.WrittenMemory;
    }

    private static void Write(Utf8JsonWriter json, SinkCursor container, LogLine line, string hostname)
    {
        var isGap = line.Stream == LogStream.System;
        var stream = line.Stream switch { LogStream.System => "gap", LogStream.Stdout => "stdout", _ => "stderr" };
        var text = line.Text.Span;
        var isComplete = text is [.., (byte)'\n'];
        json.WriteStartObject();
        json.WriteString("id", $"{container.TaskId}/{container.Name}/{stream}/{line.Timestamp.UtcTicks}/"
            + $"{(isGap ? 0 : container.Position!.Number)}");
        json.WriteString("time", line.Timestamp.UtcDateTime);
        json.WriteString("stream", stream);
        json.WriteString("text", Encoding.UTF8.GetString(isComplete ? text[..^1] : text));
        json.WriteBoolean("partial", !isComplete && !isGap);
        json.WriteString("namespace", container.Namespace);
        json.WriteString("service", container.ServiceName);
        json.WriteString("serviceId", container.ServiceId);
        json.WriteString("task", container.TaskName);
        json.WriteString("taskId", container.TaskId);
        json.WriteString("container", container.Name);
        json.WriteString("node", hostname);
        json.WriteString("nodeId", container.NodeId);
        json.WriteEndObject();
    }
}
