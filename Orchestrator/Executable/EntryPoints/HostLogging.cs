using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.Metrics;

namespace Orchestrator.Executable.EntryPoints;

/// <summary>Logs to standard error, one line per event, as text or JSON.</summary>
public static class HostLogging
{
    private const string TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";

    /// <param name="levels">may change while the log is in use</param>
    public static ILoggerFactory Create(DaemonOptions options, LogLevels levels) => LoggerFactory.Create(builder =>
    {
        builder.SetMinimumLevel(LogLevel.Trace);
        builder.AddFilter(levels.Allows);
        // This category repeats the daemon's own error messages with a stack trace.
        builder.AddFilter("Microsoft.Extensions.Hosting", LogLevel.None);
        if (options.LogFormat == LogFormat.Json)
            builder.AddJsonConsole(options =>
            {
                options.UseUtcTimestamp = true;
                options.TimestampFormat = TimestampFormat;
            });
        else
            builder.AddSimpleConsole(options =>
            {
                options.SingleLine = true;
                options.UseUtcTimestamp = true;
                options.TimestampFormat = $"{TimestampFormat} ";
                options.ColorBehavior = LoggerColorBehavior.Disabled;
            });
        builder.Services.Configure<ConsoleLoggerOptions>(
            options => options.LogToStandardErrorThreshold = LogLevel.Trace);
        TelemetryExport.AddTo(builder, options);
    });

    /// <summary>Flushes the logs: standard error first and completely, then the collector with a timeout.</summary>
    public static void Flush(ILoggerFactory logging)
    {
        var flushing = new Thread(logging.Dispose) { IsBackground = true };
        flushing.Start();
        flushing.Join(TelemetryExport.FlushTimeout);
    }
}
