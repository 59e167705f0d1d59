using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Audit;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Plugins;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Clustering;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Discovery;
using Orchestrator.Executable.Listeners;
using Orchestrator.Executable.Metrics;
using Orchestrator.Executable.WebUi;
using Orchestrator.Manager.Api.Containers;
using Orchestrator.Manager.Api.Metrics;
using Orchestrator.Manager.Leader.Containers;
using Orchestrator.NodeAgent;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.EntryPoints;

internal sealed partial class Daemon(HostContext context)
{
    private readonly ILogger _logger = context.Logging.For("Hosting.Daemon");

    /// <summary>Serves until SIGTERM or SIGINT. Tasks keep running after the daemon exits.</summary>
    /// <returns>0 after a requested shutdown, 1 after a failure</returns>
    public async Task<int> RunAsync(CancellationToken ct)
    {
        IdleMemory.LimitMallocArenas();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var terminate = PosixSignals.Handle(PosixSignal.SIGTERM, stop.Cancel);
        using var interrupt = PosixSignals.Handle(PosixSignal.SIGINT, stop.Cancel);
        try
        {
            using var audit = new AuditLog(
                context.Paths.Audit, context.Time, context.Logging.For("Security.Audit.AuditLog"));
            await ServeAsync(context with { Audit = audit }, stop.Token);
        }
        catch (Exception exception) when (exception is OptionException or LogException or IOException
            or UnauthorizedAccessException or PeerException)
        {
            LogCannotStart(_logger, exception.Message);
            return 1;
        }
        catch (Exception exception)
        {
            LogInternalError(_logger, exception);
            return 1;
        }
        if (!context.Fatal.Task.IsCompleted)
            return 0;
        LogFatal(_logger, (await context.Fatal.Task).Message);
        return 1;
    }

    /// <summary>Starts the components in dependency order. They are disposed in reverse order.</summary>
    private async Task ServeAsync(HostContext context, CancellationToken stop)
    {
        var directory = DataPaths.Create(context.Options.DataDirectory);
        using var directoryLock = DirectoryLock.Acquire(directory);
        await using var plugins = new PluginHost(
            new(context.Options.PluginDirectory, context.Paths.PluginSockets, context.Options.Hostname),
            context.Time, context.Logging.For("Plugins.PluginHost"));
        context = context with { PluginHost = plugins };
        await using var auditing = new LoopGroup(context, _logger); // stops after the listeners
        auditing.Start("audit", context.Audit!.RunAsync);
        using var gauges = ProcessGauges.Create();
        var exportsTelemetry = TelemetryExport.IsEnabled(Environment.GetEnvironmentVariable);
        TelemetryExport.CollectorOfTaskLogs(context.Options, Environment.GetEnvironmentVariable); // validates
        using var taskListeners = context.TaskListeners;
        using var sockets = new ApiSockets();
        await sockets.OpenAsync(context);
        await using var node = new LocalNode(context);
        node.Api.Audit = context.Audit;
        node.Api.Plugins = plugins;
        await node.ResumeAsync();
        await using var server = await ApiServer.StartAsync(context, node.Api, sockets);
        await using var metrics = await MetricsServer.StartAsync(context, node.Api);
        using var certificate = LoadCertificate();
        await using var remote = await TlsApiServer.StartAsync(context, node.Api, certificate);
        await using var webUi = await WebUiServer.StartAsync(context, node.Api, certificate);
        await using var webhooks = await WebhookServer.StartAsync(context, node.Api, certificate);
        await using var discovery = NodeDiscovery.Start(node, context);
        await using var loops = new LoopGroup(context, _logger);
        StartLoops(loops, node, context, exportsTelemetry);
        if (!node.Api.HasOwnTlsListener)
            loops.Start("TLS listener", new ClusterTlsListener(context, node.Api, certificate).RunAsync);
        await RunUntilStoppedAsync(loops, node, context, stop);
    }

    private static void StartLoops(LoopGroup loops, LocalNode node, HostContext context, bool exportsTelemetry)
    {
        loops.Start("removal", node.LeaveWhenRemovedAsync);
        loops.Start("role", node.ReconcileRoleAsync);
        if (node.Status.IsLocked)
            loops.StartOnce("fence", node.FenceWhileLockedAsync);
        loops.Start("standalone containers",
            token => StandaloneSync.RunAsync(() => StandaloneListing.SyncOfLeader(node.Api), context.Time, token));
        if (node is { Status.NodeId: not null, EngineSocket: not null })
            loops.StartOnce("socket mounts", token => RuntimeFactory.RenewSocketMountsAsync(context, token));
        loops.Start("idle memory", token => IdleMemory.RunAsync(context.Time, IdleMemory.LightDaemonLoad, token));
        var metricSink = new MetricSink(node.Api, context.Plugins, context.Options.Hostname);
        loops.Start("metric sinks", metricSink.Loops(context.Logging).RunAsync);
        if (exportsTelemetry)
            loops.Start("telemetry", token => TelemetryExport.RunAsync(context, node.Api, token));
    }

    private async Task RunUntilStoppedAsync(
        LoopGroup loops, LocalNode node, HostContext context, CancellationToken stop)
    {
        var systemd = SystemdNotifier.FromEnvironment(context.Time, _logger);
        using var watchdog = new CancellationTokenSource();
        var heartbeats = systemd.RunWatchdogAsync(() => !context.Fatal.Task.IsCompleted, watchdog.Token);
        systemd.Ready($"serving {context.Options.SocketPath}");
        if (systemd.IsSupervised)
            loops.StartOnce("shutdown unit", token => ShutdownUnit.StartAsync(context, _logger, token));
        LogReady(_logger, HostDescription.Version, context.Options.SocketPath);
        await WaitAsync(stop);
        if (systemd.IsSupervised && !context.Fatal.Task.IsCompleted && node.Current is { } member)
            await PrepareForExitAsync(member.Agent);
        systemd.Stopping();
        node.Api.EndStreams();
        await watchdog.CancelAndWaitAsync(heartbeats);
    }

    private async Task PrepareForExitAsync(Agent agent)
    {
        using var limit = new CancellationTokenSource(ShutdownUnit.Limit, context.Time);
        try
        {
            await agent.PrepareForExitAsync(limit.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            LogTasksLeft(_logger, e.Message);
        }
    }

    private WebCertificate LoadCertificate()
    {
        var options = context.Options;
        if (options is not { TlsCertificate: { } path, TlsKey: { } key })
            return WebCertificate.SelfSigned(
                context.Paths.WebCertificate, options.Hostname, context.Time, _logger, context.Encryption);
        try
        {
            return WebCertificate.FromFiles(path, key, context.Time, _logger);
        }
        catch (InvalidDataException exception)
        {
            throw new OptionException($"--tls-cert, --tls-key: {exception.Message}");
        }
    }

    private async Task WaitAsync(CancellationToken stop)
    {
        try
        {
            await context.Fatal.Task.WaitAsync(stop);
        }
        catch (OperationCanceledException)
        {
            LogStopping(_logger);
        }
    }

    [LoggerMessage(LogLevel.Information, "swarmnet {Version} is listening on {Socket}")]
    private static partial void LogReady(ILogger logger, string version, string socket);

    [LoggerMessage(LogLevel.Information, "stopping; tasks keep running")]
    private static partial void LogStopping(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "not all tasks were stopped before the host's shutdown: {Reason}")]
    private static partial void LogTasksLeft(ILogger logger, string reason);

    [LoggerMessage(LogLevel.Critical, "cannot start: {Reason}")]
    private static partial void LogCannotStart(ILogger logger, string reason);

    [LoggerMessage(LogLevel.Critical, "exiting because of a bug in swarmnet")]
    private static partial void LogInternalError(ILogger logger, Exception exception);

    [LoggerMessage(LogLevel.Critical, "exiting because of an error: {Reason}")]
    private static partial void LogFatal(ILogger logger, string reason);
}
