using System.Globalization;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;

namespace Orchestrator.Executable.Metrics;

/// <summary>
/// Sends metrics, traces and the log to a collector of OpenTelemetry, when the usual variables name one. The package
/// reads those too.
/// </summary>
internal static partial class TelemetryExport
{
    /// <summary>For what is left at the end: a collector that hangs does not hold up the daemon's.</summary>
    public static readonly TimeSpan LastWord = TimeSpan.FromSeconds(1);

    private const string Endpoint = "ENDPOINT";
    private const string Protocol = "PROTOCOL";
    private const string Interval = "OTEL_METRIC_EXPORT_INTERVAL";
    private const string All = "";
    private const string Metrics = "METRICS_";
    private const string Traces = "TRACES_";
    private const string Logs = "LOGS_";

    /// <summary>As OpenTelemetry has it.</summary>
    private static readonly TimeSpan UsualInterval = TimeSpan.FromMinutes(1);

    private static readonly ImmutableArray<string> Protocols = ["grpc", "http/protobuf"];

    /// <exception cref="OptionException">a variable makes no sense</exception>
    public static bool IsWanted(Func<string, string?> variable)
    {
        Check(Endpoint, text => Address(text) is not null, "the collector's URL, such as http://HOST:4317");
        Check(Protocol, text => Protocols.Contains(text), string.Join(" or ", Protocols));
        IntervalOf(variable);
        return Sends(Metrics, variable) || Sends(Traces, variable);

        void Check(string setting, Func<string, bool> isRight, string expected)
        {
            foreach (var signal in (string[])[All, Metrics, Traces, Logs])
                if (variable(NameOf(setting, signal)) is { Length: > 0 } text && !isRight(text))
                    throw new OptionException($"{NameOf(setting, signal)}: '{text}': expected {expected}");
        }
    }

    /// <summary>Until cancelled. The package sends traces on a thread of its own.</summary>
    public static async Task RunAsync(HostContext context, ApiContext api, CancellationToken ct)
    {
        Func<string, string?> variable = Environment.GetEnvironmentVariable;
        using var traces = !Sends(Traces, variable) ? null : Sdk.CreateTracerProviderBuilder()
            .ConfigureResource(resource => Describe(resource, context.Options))
            .AddSource(Spans.SourceName)
            .AddOtlpExporter()
            .Build();
        using var metrics = !Sends(Metrics, variable) ? null : Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(resource => Describe(resource, context.Options))
            .AddMeter(Instruments.MeterName)
            .AddOtlpExporter((_, reader) => // when it is told to, not by itself
                reader.PeriodicExportingMetricReaderOptions.ExportIntervalMilliseconds = int.MaxValue)
            .Build();
        try
        {
            if (metrics is null)
                await Task.Delay(Timeout.InfiniteTimeSpan, context.Time, ct);
            else
                await SendAsync(metrics, context, api, ct);
        }
        finally
        {
            var last = (int)LastWord.TotalMilliseconds;
            await Task.WhenAll(Task.Run(() => traces?.Shutdown(last)), Task.Run(() => metrics?.Shutdown(last)));
        }
    }

    /// <summary>Looks and sends in turns, so that nothing old is sent, and tells when the collector takes it no more.
    /// </summary>
    private static async Task SendAsync(
        MeterProvider metrics, HostContext context, ApiContext api, CancellationToken ct)
    {
        Func<string, string?> variable = Environment.GetEnvironmentVariable;
        var logger = context.Logging.For("Hosting.TelemetryExport");
        var collector = AddressFor(Metrics, variable)!.Authority;
        using var timer = new PeriodicTimer(IntervalOf(variable), context.Time);
        var took = true;
        do
        {
            await api.Metrics.LookAsync(ct);
            var takes = await Task.Run(() => metrics.ForceFlush(), ct).WaitAsync(ct);
            if (took && !takes)
                LogRefused(logger, collector);
            if (!took && takes)
                LogTaken(logger, collector);
            took = takes;
        }
        while (await timer.WaitForNextTickAsync(ct));
    }

    /// <summary>The log goes there too, from its first line on.</summary>
    public static void AddTo(ILoggingBuilder logging, DaemonOptions options)
    {
        if (!Sends(Logs, Environment.GetEnvironmentVariable))
            return;
        logging.AddOpenTelemetry(log =>
        {
            var resource = ResourceBuilder.CreateDefault();
            Describe(resource, options);
            log.SetResourceBuilder(resource);
            log.IncludeFormattedMessage = true;
            log.AddOtlpExporter();
        });
    }

    private static void Describe(ResourceBuilder resource, DaemonOptions options) => resource
        .AddService("swarmnet", serviceVersion: HostDescription.Version)
        .AddAttributes([new("host.name", options.Hostname)])
        .AddEnvironmentVariableDetector();

    private static bool Sends(string signal, Func<string, string?> variable) =>
        variable("OTEL_SDK_DISABLED") is not "true" && variable($"OTEL_{signal}EXPORTER") is not "none"
        && AddressFor(signal, variable) is not null;

    private static Uri? AddressFor(string signal, Func<string, string?> variable) =>
        Address(variable(NameOf(Endpoint, signal))) ?? Address(variable(NameOf(Endpoint, All)));

    private static string NameOf(string setting, string signal) => $"OTEL_EXPORTER_OTLP_{signal}{setting}";

    private static Uri? Address(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var address) && address.Scheme is "http" or "https" ? address : null;

    /// <summary>In milliseconds there.</summary>
    private static TimeSpan IntervalOf(Func<string, string?> variable)
    {
        if (variable(Interval) is not { Length: > 0 } text)
            return UsualInterval;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            && milliseconds > 0
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw new OptionException($"{Interval}: '{text}': expected milliseconds, such as 60000");
    }

    [LoggerMessage(LogLevel.Warning, "The collector at {Address} does not accept metrics. Check that it listens "
        + "on that address and uses the protocol set in OTEL_EXPORTER_OTLP_PROTOCOL")]
    private static partial void LogRefused(ILogger logger, string address);

    [LoggerMessage(LogLevel.Information, "The collector at {Address} accepts metrics again")]
    private static partial void LogTaken(ILogger logger, string address);
}
