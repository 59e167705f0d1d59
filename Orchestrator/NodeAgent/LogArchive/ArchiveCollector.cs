using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>A node's part of the log archive. It starts a <see cref="CollectorRun"/> once the managers have an archive,
/// and another one after a failure or a change of the mode.</summary>
internal sealed partial class ArchiveCollector(
    AgentContext agent, Func<ImmutableArray<TaskRecord>> tasks, Func<ManagerList> managers)
{
    /// <summary>How long the archive may delay the removal of a stopped container, or leaving the cluster.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    private readonly ILogger _log = agent.Loggers.For("Agents.ArchiveCollector");
    private readonly Signal _settingsChanged = new(agent.Clock);
    private volatile CollectorRun? _run;
    private long _lastSource;

    private SessionSettings Settings => managers().Settings;

    public void OnTaskChanged() => _run?.Containers.Wake();

    public void OnSettingsChanged()
    {
        _settingsChanged.Set();
        _run?.Shipper.Wake();
    }

    /// <summary>Call it before removing a task's containers, whose logs go with them.</summary>
    public Task SaveOutputAsync(TaskId task, CancellationToken ct) => WaitBrieflyAsync(async (run, limit) =>
    {
        if (run.ReadsTasks && await run.Containers.WaitUntilQueuedAsync(task, limit))
            await run.SaveAsync(limit);
    }, ct);

    /// <summary>Call it before the node leaves, which deletes its spool.</summary>
    public Task SendAllAsync(CancellationToken ct) => WaitBrieflyAsync(async (run, limit) =>
    {
        await run.SaveAsync(limit);
        await run.Shipper.WaitUntilSentAsync(limit);
    }, ct);

    public async Task RunAsync(CancellationToken ct)
    {
        while (Settings.Archive == ArchiveMode.Off)
            await _settingsChanged.WaitAsync(ct);
        await Task.Yield();
        using var client = new ArchiveClient(ClusterConnector.ForNode(agent.Identity, agent.Clock), agent.Clock);
        while (true)
        {
            try
            {
                await RunInModeAsync(NewRun(client), ct);
            }
            catch (Exception e) // the archive must never stop the daemon
            {
                if (!ct.IsCancellationRequested)
                    LogFailed(_log, e);
                await Task.Delay(RestartDelay, agent.Clock, ct);
            }
        }
    }

    /// <summary>Returns when the archiving of tasks is turned on or off.</summary>
    private async Task RunInModeAsync(CollectorRun run, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        _run = run;
        Task[] work = [run.RunAsync(stop.Token), WaitForChangeAsync()];
        try
        {
            await await Task.WhenAny(work);
        }
        finally
        {
            _run = null;
            await stop.CancelAndWaitAsync(work);
        }

        async Task WaitForChangeAsync()
        {
            while (run.ReadsTasks == (Settings.Archive == ArchiveMode.All))
                await _settingsChanged.WaitAsync(stop.Token);
        }
    }

    private CollectorRun NewRun(ArchiveClient client)
    {
        var spool = new ArchiveSpool(
            Path.Combine(agent.Options.DataDirectory, AgentOptions.SpoolFolder), agent.Options.Encryption);
        var queue = Channel.CreateBounded<SinkEntry>(CollectorRun.MaxQueuedLines);
        return new(spool, queue, () => Settings, agent.Clock, _log)
        {
            Containers = new(agent.Runtime, () => tasks(), queue.Writer, NewSource, agent.Clock),
            FilesOf = (saved, batch) => new(agent.AccessLog, agent.Audit, saved, batch, NewSource),
            Shipper = new(
                spool, () => Settings.Managers, (manager, batch, ct) => client.SendAsync(AddressOf(manager), batch, ct),
                agent.Clock, _log),
        };
    }

    /// <summary>An advertised address may be unreachable from the manager's own host, or from behind a NAT.</summary>
    private string AddressOf(string manager) => agent.LocalAddressOf(manager)
        ?? (Settings.Managers.Length == 1 && managers() is { HasSession: true, Known: [var connected, ..] }
            ? connected
            : manager);

    /// <summary>The ID is new even for a log that is read again, whose numbers could differ.</summary>
    private ArchiveSource NewSource(ArchiveSource source)
    {
        var node = agent.Identity.Current.NodeId.Value;
        return source with
        {
            Id = $"{node}/{agent.Now.UtcTicks:x}n{Interlocked.Increment(ref _lastSource):x}", NodeId = node,
            Hostname = agent.Options.Hostname,
        };
    }

    private async Task WaitBrieflyAsync(Func<CollectorRun, CancellationToken, Task> wait, CancellationToken ct)
    {
        if (_run is not { } run)
            return;
        using var limit = new Deadline(MaxDelay, agent.Clock, ct);
        try
        {
            await wait(run, limit.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The archive reports the lines that it misses as a gap.
        }
    }

    [LoggerMessage(LogLevel.Error, "an error interrupted the archiving of logs, resuming")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}
