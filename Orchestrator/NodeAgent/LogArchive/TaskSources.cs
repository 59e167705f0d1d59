using System.Collections.Concurrent;
using System.Threading.Channels;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>Runs a <see cref="SinkReader"/> for each container whose output is archived. Unlike a plugin's sink, it
/// runs on every node, so it scans only after a change, and the removal of a container can wait for it.</summary>
/// <param name="newSource">gives a source its ID and this node's names</param>
internal sealed class TaskSources(
    IContainerRuntime runtime, Func<IEnumerable<TaskRecord>> tasks, ChannelWriter<SinkEntry> queue,
    Func<ArchiveSource, ArchiveSource> newSource, TimeProvider clock)
{
    /// <summary>A node with many tasks must not flood its runtime with requests.</summary>
    private const int MaxStartsPerScan = 25;

    private static readonly TimeSpan MinScanInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>For a container that has outlived its task.</summary>
    private static readonly TimeSpan RemovalCheckInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Run> _runs = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<TaskCompletionSource<bool>, TaskId> _waiting = new();
    private readonly Signal _changed = new(clock);

    /// <summary>Call it after a task has changed.</summary>
    public void Wake() => _changed.Set();

    /// <summary>Completes when all lines of a stopped task are in the queue.</summary>
    /// <returns>false if the task has no archived log</returns>
    public async Task<bool> WaitUntilQueuedAsync(TaskId task, CancellationToken ct)
    {
        var queued = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting[queued] = task;
        try
        {
            Wake();
            return await queued.Task.WaitAsync(ct);
        }
        finally
        {
            _waiting.TryRemove(queued, out _);
        }
    }

    public async Task RunAsync(IEnumerable<SinkCursor> saved, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        foreach (var cursor in saved)
            Add(cursor);
        try
        {
            while (true)
            {
                var hasLeftovers = await ScanAsync(stop.Token);
                await Task.Delay(MinScanInterval, clock, ct);
                await (hasLeftovers ? _changed.WaitAsync(RemovalCheckInterval, ct) : _changed.WaitAsync(ct));
            }
        }
        finally
        {
            await stop.CancelAndWaitAsync(_runs.Values.Select(run => run.Work));
        }
    }

    /// <returns>whether some container's task is gone</returns>
    private async Task<bool> ScanAsync(CancellationToken ct)
    {
        var waiting = _waiting.ToArray(); // first, so that the phases are at least as new as these requests
        var phases = FindContainers();
        var starts = 0;
        foreach (var (id, run) in _runs.ToArray())
        {
            var phase = phases.GetValueOrDefault(id);
            if (!run.Work.IsCompleted)
            {
                if (phase != run.Phase || waiting.Any(request => request.Value.Value == run.Reader.Cursor.TaskId))
                    run.Changed.Set();
                continue;
            }
            await run.Work;
            if (phase is null && run.Reader.IsRemoved)
            {
                // Through the queue, so that it follows the container's last lines.
                if (queue.TryWrite(new SinkEntry(run.Reader.Cursor, null) { IsContainerRemoved = true }))
                    _runs.Remove(id);
            }
            else if ((phase is null || phase != run.Phase) && starts++ < MaxStartsPerScan)
                (run.Phase, run.Work) = (phase, ReadAsync(run.Reader, wakes: phase is not null, ct));
        }
        if (starts > MaxStartsPerScan)
            Wake();
        var byTask = waiting.Length == 0 ? null : _runs.ToLookup(run => run.Value.Reader.Cursor.TaskId);
        foreach (var (queued, task) in waiting)
            if (byTask![task.Value].All(
                run => run.Value.Work.IsCompleted && run.Value.Phase == phases.GetValueOrDefault(run.Key)))
                queued.TrySetResult(byTask.Contains(task.Value));
        return _runs.Keys.Any(id => !phases.ContainsKey(id));
    }

    /// <returns>by container ID: see <see cref="SinkCursor.Of(TaskRecord)"/></returns>
    private Dictionary<string, string> FindContainers()
    {
        var phases = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var task in tasks())
        {
            if (!ArchivedOutput.IsKept(task.Assignment.ServiceLabels, task.Assignment.Template))
                continue;
            foreach (var (cursor, phase) in SinkCursor.Of(task))
            {
                phases[cursor.Id] = phase;
                if (!_runs.ContainsKey(cursor.Id))
                    Add(cursor with { Archived = newSource(SourceOf(task, cursor)) });
            }
        }
        return phases;
    }

    private static ArchiveSource SourceOf(TaskRecord task, SinkCursor cursor) => new()
    {
        Group = ArchivedOutput.GroupOf(task.Assignment.Namespace, cursor.ServiceName, task.Assignment.ServiceLabels),
        ServiceId = cursor.ServiceId, TaskId = cursor.TaskId, Slot = task.Assignment.Slot, Container = cursor.Name,
        IsSidecar = cursor.Id != task.ContainerId,
        IsCommand = task.Assignment.ServiceLabels.ContainsKey(OneOffLabels.Detached),
    };

    private void Add(SinkCursor cursor)
    {
        var changed = new Signal(clock);
        _runs[cursor.Id] = new(new(cursor, runtime, checkpoints: null, queue, clock) { Changed = changed }, changed);
    }

    private Task ReadAsync(SinkReader reader, bool wakes, CancellationToken ct)
    {
        var work = reader.RunAsync(ct);
        if (wakes)
            work.GetAwaiter().OnCompleted(Wake);
        return work;
    }

    private sealed class Run(SinkReader reader, Signal changed)
    {
        public SinkReader Reader => reader;

        public Signal Changed => changed;

        /// <summary>The container's phase when the reader last started; null if it is unknown.</summary>
        public string? Phase { get; set; }

        public Task Work { get; set; } = Task.CompletedTask;
    }
}
