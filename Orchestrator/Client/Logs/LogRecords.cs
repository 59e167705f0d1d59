using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Logs;

/// <summary>Prints log lines for <c>--format</c>: as JSON objects, or through a template. Both streams of a task go to
/// standard output, and only warnings to standard error.</summary>
internal sealed class LogRecords
{
    private readonly Func<JsonNode?, string> _render;

    /// <exception cref="CliException">the template is invalid</exception>
    public LogRecords(string format)
    {
        var sample = ToJson(ReceivedStream.Out, new("", "", "", ""), new("", null, "", ""));
        _render = format == "json"
            ? JsonText.Compact
            : FormatOption.Parse(format, TemplateSchema.Of([.. sample.Select(field => field.Key)]));
    }

    public async Task PrintAsync(
        Invocation cli, IAsyncEnumerable<ReceivedLogLine> frames, LogSources sources, CancellationToken ct)
    {
        var flush = cli.IsOn("--follow") || cli.Context.OutIsTerminal;
        var output = EscapingWriter.Bypass(cli.Out);
        await foreach (var frame in frames.WithCancellation(ct))
        {
            if (frame.Stream == ReceivedStream.Gap)
            {
                await cli.Out.FlushAsync(ct);
                cli.Error.WriteLine($"Warning: {Encoding.UTF8.GetString(frame.Text.Span)}");
                continue;
            }
            var line = LogLineParser.Parse(frame.Text, withTime: true);
            output.WriteLine(_render(ToJson(frame.Stream, line, await sources.GetAsync(line, ct))));
            if (flush)
                await cli.Out.FlushAsync(ct);
        }
    }

    private static JsonObject ToJson(ReceivedStream stream, ParsedLine line, LogSource source) => new()
    {
        ["Time"] = line.Time,
        ["Stream"] = stream == ReceivedStream.Out ? "stdout" : "stderr",
        ["Service"] = source.Service,
        ["ServiceID"] = line.ServiceId,
        ["Task"] = $"{source.Service}.{source.Slot ?? source.TaskId}",
        ["TaskID"] = line.TaskId,
        ["Container"] = line.Container,
        ["Node"] = source.Node,
        ["NodeID"] = line.NodeId,
        ["Message"] = Encoding.UTF8.GetString(line.Message.Span.TrimEnd("\r\n"u8)),
    };
}
