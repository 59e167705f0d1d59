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
using Orchestrator.NodeAgent.Logs.Otlp;

namespace Orchestrator.Executable.Metrics;

/// <summary>Exports metrics, traces and logs if the <c>OTEL_*</c> variables, which the OpenTelemetry SDK reads too,
/// name a collector.</summary>
internal static partial class TelemetryExport
{
    /// <summary>Bounds the final flush, so that a hung collector does not delay shutdown.</summary>
    public static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(1);

    private const string Endpoint = "ENDPOINT";
    private const string Protocol = "PROTOCOL";
    private const string Headers = "HEADERS";
    private const string Interval = "OTEL_METRIC_EXPORT_INTERVAL";
    private const string All = "";
    private const string Metrics = "METRICS_";
    private const string Traces = "TRACES_";
    private const string Logs = "LOGS_";

    /// <summary>The OpenTelemetry default.</summary>
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromMinutes(1);

    private static readonly ImmutableArray<string> Protocols = ["grpc", "http/protobuf"];

    /// <exception cref="OptionException">a variable has an invalid value</exception>
    public static bool IsEnabled(Func<string, string?> variable)
    {
        Check(Endpoint, text => Address(text) is not null, "the collector's URL, such as http://HOST:4317");
        Check(Protocol, text => Protocols.Contains(text), string.Join(" or ", Protocols));
        IntervalOf(variable);
        return Exports(Metrics, variable) || Exports(Traces, variable);

        void Check(string setting, Func<string, bool> isValid, string expected)
        {
            foreach (var signal in (string[])[All, Metrics, Traces, Logs])
                if (variable(NameOf(setting, signal)) is { Length: > 0 } text && !isValid(text))
                    throw new OptionException($"{NameOf(setting, signal)}: '{text}': expected {expected}");
        }
    }

    /// <summary>Runs until cancelled. The SDK exports traces on its own thread.</summary>
    public static async Task RunAsync(HostContext context, ApiContext api, CancellationToken ct)
    {
        Func<string, string?> variable = Environment.GetEnvironmentVariable;
        using var traces = !Exports(Traces, variable) ? null : Sdk.CreateTracerProviderBuilder()
            .ConfigureResource(resource => Describe(resource, context.Options))
            .AddSource(Spans.SourceName)
            .AddOtlpExporter()
            .Build();
        using var metrics = !Exports(Metrics, variable) ? null : Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(resource => Describe(resource, context.Options))
            .AddMeter(Instruments.MeterName)
            .AddOtlpExporter((_, reader) => // export only on an explicit flush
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
            var timeout = (int)FlushTimeout.TotalMilliseconds;
            await Task.WhenAll(Task.Run(() => traces?.Shutdown(timeout)), Task.Run(() => metrics?.Shutdown(timeout)));
        }
    }

    /// <summary>Refreshes the metrics before each export, and logs when exports start failing or recover.</summary>
    private static async Task SendAsync(
        MeterProvider metrics, HostContext context, ApiContext api, CancellationToken ct)
    {
        Func<string, string?> variable = Environment.GetEnvironmentVariable;
        var logger = context.Logging.For("Hosting.TelemetryExport");
        var collector = AddressFor(Metrics, variable)!.Authority;
        using var timer = new PeriodicTimer(IntervalOf(variable), context.Time);
        var wasAccepted = true;
        do
        {
            await api.Metrics.SampleAsync(ct);
            var isAccepted = await Task.Run(() => metrics.ForceFlush(), ct).WaitAsync(ct);
            if (wasAccepted && !isAccepted)
                LogRefused(logger, collector);
            if (!wasAccepted && isAccepted)
                LogRecovered(logger, collector);
            wasAccepted = isAccepted;
        }
        while (await timer.WaitForNextTickAsync(ct));
    }

    /// <summary>Exports the log too, starting with its first line.</summary>
    public static void AddTo(ILoggingBuilder logging, DaemonOptions options)
    {
        if (!Exports(Logs, Environment.GetEnvironmentVariable))
            return;
        logging.AddOpenTelemetry(log =>
        {
            log.SetResourceBuilder(Describe(ResourceBuilder.CreateDefault(), options));
            log.IncludeFormattedMessage = true;
            log.AddOtlpExporter();
        });
    }

    /// <summary>Reads the variables as the SDK does for logs. <c>OTEL_LOGS_EXPORTER</c> concerns only the daemon's own.
    /// </summary>
    /// <returns>null unless the logs of tasks are exported</returns>
    /// <exception cref="OptionException">a variable is missing or invalid</exception>
    public static OtlpCollector? CollectorOfTaskLogs(DaemonOptions options, Func<string, string?> variable)
    {
        if (options.TaskLogExport == TaskLogProtocol.None || variable("OTEL_SDK_DISABLED") is "true")
            return null;
        var address = AddressFor(Logs, variable) ?? throw new OptionException(
            $"task-log-export needs a collector: set {NameOf(Endpoint, All)} or {NameOf(Endpoint, Logs)}");
        var isGrpc = variable(NameForLogs(Protocol)) is not "http/protobuf";
        var url = new UriBuilder(address);
        if (isGrpc)
            url.Path = "/opentelemetry.proto.collector.logs.v1.LogsService/Export";
        else if (NameForLogs(Endpoint) == NameOf(Endpoint, All))
            url.Path = $"{url.Path.TrimEnd('/')}/v1/logs";
        return new OtlpCollector(url.Uri, isGrpc)
        {
            Headers = PairsOf(NameForLogs(Headers), variable),
            Attributes = StringMap.Empty.Add("host.name", options.Hostname)
                .SetItems(PairsOf("OTEL_RESOURCE_ATTRIBUTES", variable)),
        };

        string NameForLogs(string setting) =>
            NameOf(setting, variable(NameOf(setting, Logs)) is { Length: > 0 } ? Logs : All);
    }

    /// <summary>An error does not quote the value, which may hold a credential.</summary>
    private static ImmutableSortedDictionary<string, string> PairsOf(string name, Func<string, string?> variable) =>
        StringMap.Empty.SetItems((variable(name) ?? "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(pair => pair.Split('=', 2, StringSplitOptions.TrimEntries) is [{ Length: > 0 } key, var value]
                ? KeyValuePair.Create(key, Uri.UnescapeDataString(value))
                : throw new OptionException($"{name}: expected KEY=VALUE pairs, separated by commas")));

    private static ResourceBuilder Describe(ResourceBuilder resource, DaemonOptions options) => resource
        .AddService("swarmnet", serviceVersion: HostDescription.Version)
        .AddAttributes([new("host.name", options.Hostname)])
        .AddEnvironmentVariableDetector();

    private static bool Exports(string signal, Func<string, string?> variable) =>
        variable("OTEL_SDK_DISABLED") is not "true" && variable($"OTEL_{signal}EXPORTER") is not "none"
        && AddressFor(signal, variable) is not null;

    private static Uri? AddressFor(string signal, Func<string, string?> variable) =>
        Address(variable(NameOf(Endpoint, signal))) ?? Address(variable(NameOf(Endpoint, All)));

    private static string NameOf(string setting, string signal) => $"OTEL_EXPORTER_OTLP_{signal}{setting}";

    private static Uri? Address(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var address) && address.Scheme is "http" or "https" ? address : null;

    private static TimeSpan IntervalOf(Func<string, string?> variable)
    {
        if (variable(Interval) is not { Length: > 0 } text)
            return DefaultInterval;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            && milliseconds > 0
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw new OptionException($"{Interval}: '{text}': expected milliseconds, such as 60000");
    }

    [LoggerMessage(LogLevel.Warning, "The collector at {Address} does not accept metrics. Check that it listens "
        + "on that address and uses the protocol set in OTEL_EXPORTER_OTLP_PROTOCOL")]
    private static partial void LogRefused(ILogger logger, string address);

    [LoggerMessage(LogLevel.Information, "The collector at {Address} accepts metrics again")]
    private static partial void LogRecovered(ILogger logger, string address);
}
