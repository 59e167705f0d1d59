using System.Buffers;
using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Plugins;

/// <summary>Supervises one plugin with one version of its settings: starts and probes its process. Restarts it with
/// backoff after a failure, and immediately after its files were replaced.</summary>
[SupportedOSPlatform("linux")]
internal sealed partial class PluginRunner : IAsyncDisposable
{
    private readonly PluginHostOptions _options;
    private readonly PluginDirectory _directory;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly PluginOutput _output;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private volatile Status _status;
    private int _failures;

    public PluginRunner(PluginRecord record, PluginHostOptions options, TimeProvider time, ILogger log, Launch launch)
    {
        (Record, _options, _time, _log) = (record, options, time, log);
        _directory = new PluginDirectory(options.PluginDirectory);
        _output = new PluginOutput(record.Name, time, log);
        _status = new Status(new PluginReport
        {
            Name = record.Name, Phase = PluginPhase.Starting, Since = time.GetUtcNow(),
            RecordVersion = record.Meta.Version,
        });
        _running = RunAsync(launch, _stop.Token);
    }

    public PluginRecord Record { get; }

    public PluginReport Report => _status switch
    {
        { Session.Error: { Length: > 0 } error } status => status.Report with { Error = error },
        var status => status.Report,
    };

    public static string CannotRestart(string reason) => $"it could not be started again: {reason}";

    /// <param name="timeout">cancelled when the call has taken too long</param>
    /// <returns>null if the runner was stopped before the call was sent</returns>
    /// <exception cref="IOException">the call failed</exception>
    /// <exception cref="PluginUnavailableException">the plugin is not running</exception>
    public async Task<PluginResponse?> CallAsync(PluginCall call, CancellationToken timeout, CancellationToken ct)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout, ct);
        while (true)
        {
            var status = _status;
            if (status.Session is { } session)
                return await session.CallAsync(call, timeout, ct);
            if (status.Report.Phase == PluginPhase.Installed)
                return null; // a runner reports Installed (usable, but not running) only after it has stopped
            if (status.Report.Phase != PluginPhase.Starting)
                throw new PluginUnavailableException(
                    Record.Name, status.Report.Error,
                    $"it is not running; an administrator can see why with \"swarmnet plugin inspect {Record.Name}\"");
            await status.Superseded.Task.WaitAsync(linked.Token);
        }
    }

    public ValueTask DisposeAsync() => _stop.CancelAndDisposeAsync(_running);

    private async Task RunAsync(Launch launch, CancellationToken ct)
    {
        Activity.Current = null;
        await launch.PreviousStopped.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (!ct.IsCancellationRequested)
        {
            var delay = _options.ProbeInterval;
            try
            {
                delay = await AttemptAsync(launch.Socket, ct);
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                break;
            }
            catch (Exception e)
            {
                LogInternalError(_log, Record.Name, e);
                Publish(PluginPhase.Failed, "internal error: see the daemon's log");
            }
            await Task.Delay(delay, _time, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        Publish(PluginPhase.Installed, "");
        LogStopped(_log, Record.Name);
    }

    /// <returns>the pause before the next attempt</returns>
    private async Task<TimeSpan> AttemptAsync(string socketName, CancellationToken ct)
    {
        var found = InspectFiles();
        var report = _status.Report with { Manifest = found.Manifest };
        if (found is not { Phase: PluginPhase.Installed, Manifest: { } manifest })
        {
            if (found.Error != report.Error)
                LogUnusable(_log, Record.Name, found.Error);
            Publish(found.Phase, found.Error, report);
            return _options.ProbeInterval;
        }
        var isRestart = report.Phase == PluginPhase.Failed;
        Publish(
            PluginPhase.Starting, isRestart ? report.Error : "",
            report with { Restarts = report.Restarts + (isRestart ? 1 : 0) });
        string? failure;
        try
        {
            using var socket = new PluginSocket(_options.SocketDirectory, socketName);
            failure = await RunProcessAsync(manifest, socket.Address, ct);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            failure = $"it cannot be started: {e.Message}";
        }
        if (failure is null)
            return TimeSpan.Zero; // the plugin's files were replaced
        var delay = _options.Restarts.Delay(++_failures, random: 0);
        Publish(PluginPhase.Failed, failure);
        LogFailed(_log, Record.Name, failure, delay.TotalSeconds);
        return delay;
    }

    private PluginReport InspectFiles()
    {
        var found = _directory.Inspect(Record.Name);
        return found.Manifest is { } manifest && PluginSettings.Conflict(manifest, Record) is { } conflict
            ? found with { Phase = PluginPhase.Invalid, Error = conflict }
            : found;
    }

    /// <returns>why the run ended; null if the plugin's files were replaced</returns>
    private async Task<string?> RunProcessAsync(PluginManifest manifest, string socket, CancellationToken ct)
    {
        var (fingerprint, redaction) = (_directory.FingerprintOf(manifest), new PluginRedaction(manifest, Record));
        using var connection = new PluginConnection(socket, redaction, _time);
        using var stopProbing = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var stopReading = new CancellationTokenSource(Timeout.InfiniteTimeSpan, _time);
        using var process = new PluginProcess(
            [_directory.ProgramOf(manifest), .. manifest.Command[1..]], _directory.FolderOf(Record.Name), socket);
        var output = _output.CopyAsync(process.Output, redaction, stopReading.Token);
        var probing = InitializeAndProbeAsync(manifest, fingerprint, connection, stopProbing.Token);
        var hasExited = await WaitForEndAsync(process, probing, stopProbing, ct);
        Publish(PluginPhase.Starting, _status.Report.Error); // new calls wait for the next process
        await process.StopAsync(_options.StopGrace, _time);
        stopReading.CancelAfter(_options.StopGrace); // a process that has left the group may keep the pipe open
        var lastLine = await output;
        ct.ThrowIfCancellationRequested();
        return hasExited
            ? $"it exited with code {process.ExitCode}"
                + (lastLine.Length > 0 ? $": {redaction.Redact(lastLine, PluginConnection.MaxErrorLength)}" : "")
            : await probing;
    }

    /// <returns>true if the process has exited by itself; false if it must be stopped</returns>
    private async Task<bool> WaitForEndAsync(
        PluginProcess process, Task<string?> probing, CancellationTokenSource stopProbing, CancellationToken ct)
    {
        await Task.WhenAny(probing, process.Exited);
        await stopProbing.CancelAndWaitAsync(probing);
        // A request fails a moment before the crash that caused it is reported.
        var hasRequestFailed = probing.IsCompletedSuccessfully && await probing is not null;
        if (hasRequestFailed)
            await process.Exited.WaitAsync(TimeSpan.FromMilliseconds(100), _time, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return process.Exited.IsCompleted;
    }

    /// <inheritdoc cref="RunProcessAsync"/>
    private async Task<string?> InitializeAndProbeAsync(
        PluginManifest manifest, string fingerprint, PluginConnection connection, CancellationToken ct)
    {
        var body = StartRequestOf(manifest);
        if (await ErrorOfAsync(token => connection.StartAsync(body, token), _options.StartTimeout, ct)
            is { } startError)
            return $"it did not start: {startError}";
        var (session, started, failedProbes) = (new PluginSession(connection), _time.GetTimestamp(), 0);
        var lastFailure = _status.Report.Error is { Length: > 0 } error ? $"restarted because {error}" : "";
        Publish(PluginPhase.Running, lastFailure, session: session);
        LogRunning(_log, Record.Name, manifest.Version);
        while (true)
        {
            await Task.Delay(_options.ProbeInterval, _time, ct);
            var problem = await ErrorOfAsync(connection.ProbeAsync, _options.ProbeTimeout, ct);
            failedProbes = problem is null ? 0 : failedProbes + 1;
            if (failedProbes == PluginSession.MaxFailures)
                return $"it failed {failedProbes} consecutive health probes: {problem}";
            if (session.IsHung)
                return $"it let {PluginSession.MaxFailures} consecutive calls time out";
            if (_time.GetElapsedTime(started) >= _options.StableAfter)
                (_failures, lastFailure) = (0, ""); // resets the backoff
            // Incomplete or removed files do not restart the running process.
            var changedFiles = _directory.FingerprintOf(manifest) == fingerprint ? null : InspectFiles();
            if (changedFiles is { Phase: PluginPhase.Installed })
            {
                Publish(PluginPhase.Starting, "");
                return null;
            }
            var warning = changedFiles is null ? lastFailure : CannotRestart(changedFiles.Error);
            if (problem is not null)
                warning = $"the last health probe failed: {problem}";
            Publish(PluginPhase.Running, warning, session: session);
        }
    }

    /// <returns>the error, or null after a successful response</returns>
    private async Task<string?> ErrorOfAsync(
        Func<CancellationToken, Task<PluginResponse>> send, TimeSpan limit, CancellationToken ct)
    {
        using var deadline = new Deadline(limit, _time, ct);
        try
        {
            return await send(deadline.Token) is { IsSuccess: false } response ? response.Error : null;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            return deadline.HasExpired ? PluginHost.NoResponse(limit) : e.Message;
        }
    }

    private ReadOnlyMemory<byte> StartRequestOf(PluginManifest manifest)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartObject();
        json.WriteNumber("protocol", PluginManifest.CurrentProtocol);
        json.WriteString("name", Record.Name);
        json.WriteString("hostname", _options.Hostname);
        json.WriteStartObject("settings");
        foreach (var (name, value) in PluginSettings.Effective(manifest, Record.Settings))
            json.WriteString(name, value);
        json.WriteEndObject();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    private void Publish(PluginPhase phase, string error, PluginReport? report = null, PluginSession? session = null)
    {
        var old = _status;
        var since = phase == old.Report.Phase ? old.Report.Since : _time.GetUtcNow();
        _status = new Status((report ?? old.Report) with { Phase = phase, Error = error, Since = since }, session);
        old.Superseded.TrySetResult();
    }

    [LoggerMessage(LogLevel.Information, "plugin {Plugin} {Version} is running")]
    private static partial void LogRunning(ILogger logger, string plugin, string version);

    [LoggerMessage(LogLevel.Debug, "plugin {Plugin} has stopped")]
    private static partial void LogStopped(ILogger logger, string plugin);

    [LoggerMessage(LogLevel.Warning, "plugin {Plugin} failed, and restarts in {Seconds} s: {Reason}")]
    private static partial void LogFailed(ILogger logger, string plugin, string reason, double seconds);

    [LoggerMessage(LogLevel.Error, "plugin {Plugin} cannot run on this node: {Reason}")]
    private static partial void LogUnusable(ILogger logger, string plugin, string reason);

    [LoggerMessage(LogLevel.Error, "the supervision of plugin {Plugin} failed")]
    private static partial void LogInternalError(ILogger logger, string plugin, Exception exception);

    /// <param name="Socket">the name of the socket's file</param>
    /// <param name="PreviousStopped">the previous runner's stop, so that a plugin's processes never overlap</param>
    internal sealed record Launch(string Socket, Task PreviousStopped);

    /// <param name="Session">null unless the plugin is running</param>
    private sealed record Status(PluginReport Report, PluginSession? Session = null)
    {
        public TaskCompletionSource Superseded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
