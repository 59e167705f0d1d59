using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Logs.Otlp;

/// <summary>Runs the <see cref="LogSink"/> that sends this node's task logs over OTLP, if a collector is set.</summary>
internal sealed partial class TaskLogExport(AgentContext agent, Func<ImmutableArray<TaskRecord>> tasks)
{
    private const int MaxResponseBytes = 8 * 1024 * 1024;

    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    /// <summary>A new connection resolves the collector's name again.</summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    /// <summary>Runs until cancelled.</summary>
    public Task RunAsync(CancellationToken ct) => agent.LogCollector is { } collector
        ? ExportAsync(collector, ct)
        : Task.Delay(Timeout.InfiniteTimeSpan, agent.Clock, ct);

    private async Task ExportAsync(OtlpCollector collector, CancellationToken ct)
    {
        var log = agent.Loggers.For("Agents.Sinks.TaskLogExport");
        // A redirect would turn the request into a GET, whose success would lose the lines.
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false, PooledConnectionLifetime = ConnectionLifetime, ActivityHeadersPropagator = null,
        };
        using var http = new HttpClient(handler) { MaxResponseContentBufferSize = MaxResponseBytes };
        var sender = new OtlpSender(collector, http, agent.Clock, log);
        var positions = Path.Combine(agent.Options.DataDirectory, "otlp.positions");
        while (true)
        {
            try
            {
                await new LogSink(
                    sender.TrySendAsync, new SinkProgress(positions, log), agent.Runtime, tasks, agent.Clock)
                    .RunAsync(ct);
            }
            catch (Exception e) when (!ct.IsCancellationRequested) // an export must never stop the daemon
            {
                LogFailed(log, e);
            }
            await Task.Delay(RestartDelay, agent.Clock, ct);
        }
    }

    [LoggerMessage(LogLevel.Error, "An internal error in swarmnet interrupted the export of task logs, resuming")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}
