using System.Threading.Channels;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Names;
using Orchestrator.Core.Plugins;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Sends the logs of this node's tasks to one plugin: a reader per container, one bounded queue, and one
/// request at a time. A checkpoint file stores how far the plugin has accepted each log. The sink only reads the
/// agent's records, so the agent never waits for it.</summary>
/// <param name="send">returns false to get the same batch again after a delay</param>
internal sealed class LogSink(
    Func<SinkBatch, CancellationToken, Task<bool>> send, SinkProgress checkpoints, IContainerRuntime runtime,
    Func<ImmutableArray<TaskRecord>> tasks, TimeProvider clock)
{
    public const string Route = "/v1/sink/logs";

    public static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(500);

    private const int MaxQueuedLines = 256; // each of up to 64 KiB

    /// <summary>A node with many tasks must not flood its runtime with requests.</summary>
    private const int MaxStartsPerScan = 25;

    private const int ScansPerSave = 4;

    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(200);
    private static readonly Backoff Retries = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(10));

    private readonly Channel<SinkEntry> _queue = Channel.CreateBounded<SinkEntry>(MaxQueuedLines);
    private readonly Dictionary<string, ReaderRun> _runs = new(StringComparer.Ordinal);

    public static SinkLoops Loops(AgentContext agent, Func<ImmutableArray<TaskRecord>> tasks)
    {
        var log = agent.Loggers.For("Agents.Sinks.LogSink");
        return new SinkLoops(agent.Plugins, ExtensionPoints.Logs, RunAsync, agent.Clock, log);

        Task RunAsync(PluginRecord plugin, CancellationToken ct) => new LogSink(
            AsJsonTo(new SinkCaller(agent.Plugins, plugin, Route, log), agent.Options.Hostname),
            new SinkProgress(Path.Combine(agent.Options.DataDirectory, $"sink-{plugin.Name}.positions"), log),
            agent.Runtime, tasks, agent.Clock).RunAsync(ct);
    }

    public static Func<SinkBatch, CancellationToken, Task<bool>> AsJsonTo(SinkCaller plugin, string hostname) =>
        (batch, ct) => plugin.TrySendAsync(batch.ToJson(hostname), ct);

    /// <summary>Runs until cancelled. Call it only once.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var withheld = tasks().Where(IsWithheld).Select(task => task.Assignment.TaskId.Value).ToHashSet();
        foreach (var saved in checkpoints.Load())
            if (withheld.Contains(saved.TaskId))
                checkpoints.Remove(saved);
            else
                AddReader(saved);
        var sending = SendAsync(stop.Token);
        try
        {
            for (var scan = 1; !sending.IsCompleted; scan = (scan + 1) % ScansPerSave)
            {
                await ScanAsync(stop.Token);
                if (scan == 0)
                    checkpoints.Save();
                await Task.Delay(ScanInterval, clock, ct);
            }
            await sending;
        }
        finally
        {
            await stop.CancelAndWaitAsync(_runs.Values.Select(run => run.Work).Prepend(sending));
            checkpoints.Save();
        }
    }

    /// <summary>The output of <c>exec --new</c> needs a permission, which a sink's readers may lack.</summary>
    private static bool IsWithheld(TaskRecord task) => task.Assignment.ServiceLabels.ContainsKey(OneOffLabels.Detached);

    private async Task ScanAsync(CancellationToken ct)
    {
        var states = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (cursor, state) in tasks().Where(task => !IsWithheld(task)).SelectMany(SinkCursor.Of))
        {
            states[cursor.Id] = state;
            if (_runs.ContainsKey(cursor.Id))
                continue;
            AddReader(cursor);
            checkpoints.Put(cursor);
        }
        var starts = 0;
        foreach (var (id, run) in _runs.Where(pair => pair.Value.Work.IsCompleted).ToArray())
        {
            await run.Work;
            // A finished reader restarts when its container's state changes. Once its task is gone, it restarts on
            // every scan, because only the reader can detect the container's removal and report unread lines.
            var isTaskGone = !states.TryGetValue(id, out var state);
            if (run.Reader.IsRemoved && isTaskGone)
            {
                // Through the queue, so that it follows the container's last lines.
                if (_queue.Writer.TryWrite(new SinkEntry(run.Reader.Cursor, null) { IsContainerRemoved = true }))
                    _runs.Remove(id);
            }
            else if ((isTaskGone || state != run.StateAtStart) && starts < MaxStartsPerScan)
            {
                starts++;
                _runs[id] = run with { StateAtStart = state, Work = run.Reader.RunAsync(ct) };
            }
        }
    }

    /// <summary>A new reader counts as finished and has no state, so a scan starts it.</summary>
    private void AddReader(SinkCursor cursor) => _runs[cursor.Id] =
        new ReaderRun(new SinkReader(cursor, runtime, checkpoints, _queue.Writer, clock), null, Task.CompletedTask);

    private async Task SendAsync(CancellationToken ct)
    {
        while (await _queue.Reader.WaitToReadAsync(ct))
        {
            var batch = await GatherAsync(ct);
            for (var failures = 1; batch.HasLines && !await send(batch, ct); failures++)
                await Task.Delay(Retries.Delay(failures, random: 0), clock, ct);
            foreach (var entry in batch.Entries)
                if (entry.IsContainerRemoved)
                    checkpoints.Remove(entry.Container);
                else
                    checkpoints.Put(entry.Container); // the container's log cursor after this entry
        }
    }

    private async Task<SinkBatch> GatherAsync(CancellationToken ct)
    {
        var batch = new SinkBatch();
        using var deadline = new Deadline(Linger, clock, ct);
        try
        {
            while (!batch.IsFull)
                batch.Add(_queue.Reader.TryRead(out var entry) ? entry : await _queue.Reader.ReadAsync(deadline.Token));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The linger time is over: send the partial batch.
        }
        return batch;
    }

    /// <param name="StateAtStart">the container's state when the reader last started; null if unknown</param>
    private sealed record ReaderRun(SinkReader Reader, string? StateAtStart, Task Work);
}
