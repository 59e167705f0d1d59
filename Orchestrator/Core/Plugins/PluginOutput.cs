using System.Text;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Plugins;

/// <summary>Copies a plugin's output into the daemon's log, with limits on the length and rate of lines.</summary>
internal sealed partial class PluginOutput(string plugin, TimeProvider time, ILogger log)
{
    public const int MaxLineLength = 2000;
    public const int BurstLines = 200;

    private const int LinesPerSecond = 20;
    private const int BufferLength = 8192;

    /// <summary>Limits the CPU that a flood of output costs the daemon.</summary>
    private static readonly TimeSpan FloodPause = TimeSpan.FromMilliseconds(5);

    /// <summary>Shared by all runs, so that a crash loop gets no new burst each time.</summary>
    private readonly TokenBucket _lines = new(BurstLines, LinesPerSecond, time);

    /// <returns>the last line, which usually explains a crash</returns>
    public async Task<string> CopyAsync(TextReader output, PluginRedaction redaction, CancellationToken ct)
    {
        var (buffer, line) = (new char[BufferLength], new StringBuilder());
        var (last, dropped) = ("", 0L);
        try
        {
            int count;
            while ((count = await output.ReadAsync(buffer, ct)) > 0)
            {
                foreach (var c in new ArraySegment<char>(buffer, 0, count))
                    if (c == '\n')
                        EndLine();
                    else if (line.Length < BufferLength)
                        line.Append(c);
                if (dropped > 0 || line.Length == BufferLength)
                    await Task.Delay(FloodPause, time, ct);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // A process that has left the plugin's group may keep the pipe open.
        }
        EndLine();
        ReportDropped();
        return Clean(last);

        string Clean(string text) => redaction.Redact(text, MaxLineLength, isTruncated: text.Length == BufferLength);

        void EndLine()
        {
            if (line.Length == 0)
                return;
            last = line.ToString();
            line.Clear();
            if (!_lines.TryTake())
            {
                dropped++;
                return;
            }
            ReportDropped();
            var text = Clean(last);
            LogLine(log, plugin, text);
        }

        void ReportDropped()
        {
            if (dropped > 0)
                LogDropped(log, plugin, dropped);
            dropped = 0;
        }
    }

    [LoggerMessage(LogLevel.Information, "plugin {Plugin}: {Line}")]
    private static partial void LogLine(ILogger logger, string plugin, string line);

    [LoggerMessage(LogLevel.Warning, "plugin {Plugin} writes too much output: dropped {Count} lines")]
    private static partial void LogDropped(ILogger logger, string plugin, long count);
}
