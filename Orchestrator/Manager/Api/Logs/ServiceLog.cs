using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Reads the logs of services. When following, later tasks are read from their first line.</summary>
/// <remarks>Following ends once the services are removed and their tasks' logs are complete.</remarks>
internal sealed class ServiceLog(ManagerContext manager, ImmutableArray<ServiceId> services, LogReading reading)
{
    private const int BufferedLines = 256;

    private readonly Channel<LogLine> _lines = Channel.CreateBounded<LogLine>(
        new BoundedChannelOptions(BufferedLines) { SingleReader = true });

    private readonly HashSet<string> _known = new(StringComparer.Ordinal);

    public TaskFilter Filter { get; init; } = new("");

    /// <summary>False if <see cref="Filter"/> matches no task, which may be a typo.</summary>
    public bool HasTasks => Filter.Text.Length == 0 || TasksIn(manager.State).Any(IsSelected);

    private LogOptions Options => reading.Options;

    public async IAsyncEnumerable<LogLine> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        if (!Options.Follow)
        {
            await foreach (var line in reading.ReadAsync(TakeAll(manager.State), ct))
                yield return line;
            yield break;
        }
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var readers = FollowAsync(stop);
        try
        {
            await foreach (var line in _lines.Reader.ReadAllAsync(ct))
                yield return line;
            await readers;
            ct.ThrowIfCancellationRequested(); // the readers may see the cancellation first and end normally
        }
        finally
        {
            await stop.CancelAndWaitAsync(readers);
        }
    }

    private IReadOnlyList<ServiceTask> TakeAll(StateSnapshot state) => TakeNew(state, TasksIn(state));

    private IEnumerable<ServiceTask> TasksIn(StateSnapshot state) =>
        services.SelectMany(service => state.TasksOf(service).Values);

    /// <summary>Owns all readers; completes the channel when the last of them has ended.</summary>
    private async Task FollowAsync(CancellationTokenSource stop)
    {
        var readers = new List<Task>();
        try
        {
            await StartReadersAsync(readers, stop);
        }
        catch (OperationCanceledException)
        {
            // The client disconnected, or a reader failed. A reader's exception is rethrown below.
        }
        finally
        {
            await Task.WhenAll(readers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _lines.Writer.Complete();
        }
        await Task.WhenAll(readers);
    }

    private async Task StartReadersAsync(List<Task> readers, CancellationTokenSource stop)
    {
        var first = manager.State;
        readers.Add(PumpAsync(reading.ReadAsync(TakeAll(first), stop.Token), stop));
        if (services.IsEmpty)
            return;
        var fromStart = Options with { Tail = -1, Since = null };
        await foreach (var change in manager.Store.WatchAsync(first.Index, stop.Token))
        {
            if (TakeNew(change.Snapshot, Changed(change)) is { Count: > 0 } tasks)
                readers.Add(PumpAsync(manager.Logs.ReadAsync(tasks, fromStart, stop.Token), stop));
            readers.RemoveAll(reader => reader.IsCompletedSuccessfully);
            if (services.All(service => change.Snapshot.Service(service) is null))
                return;
        }
    }

    /// <summary>A failed reader cancels all the others, so that the log has no unreported gap.</summary>
    private async Task PumpAsync(IAsyncEnumerable<LogLine> lines, CancellationTokenSource stop)
    {
        try
        {
            await foreach (var line in lines)
                await _lines.Writer.WriteAsync(line, stop.Token);
        }
        catch
        {
            await stop.CancelAsync();
            throw;
        }
    }

    private IEnumerable<ServiceTask> Changed(StateChange change) => change.Keys is { } keys
        ? keys.Where(key => key.Table == Table.Tasks)
            .Select(key => change.Snapshot.Task(TaskId.From(key.Key)))
            .OfType<ServiceTask>()
            .Where(task => services.Contains(task.ServiceId))
        : TasksIn(change.Snapshot);

    /// <summary>The selected tasks that have a log and no reader yet. Marks them as known.</summary>
    private IReadOnlyList<ServiceTask> TakeNew(StateSnapshot state, IEnumerable<ServiceTask> tasks) =>
    [
        .. tasks.Where(task => HasLog(task) && IsSelected(task) && ContainerChoice.Has(state, task, Options.Container)
            && _known.Add(task.Key)),
    ];

    /// <summary>Only the archive knows the host name of a node that was removed.</summary>
    private bool IsSelected(ServiceTask task) =>
        Filter.Selects(manager.State, task) || reading.Archived.Find(task.Id) is not null;

    /// <summary>An init container has a log even if the main container never starts.</summary>
    private bool HasLog(ServiceTask task) => task.NodeId is not null
        && (task.Status.State is >= TaskState.Starting and not TaskState.Rejected || HasSelectedContainer(task));

    private bool HasSelectedContainer(ServiceTask task) => task.Status.Containers.Any(container =>
        container.ContainerId.Length > 0 && (Options.AllContainers || container.Name == Options.Container));
}
