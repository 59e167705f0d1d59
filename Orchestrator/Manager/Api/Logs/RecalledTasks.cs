namespace Orchestrator.Manager.Api.Logs;

/// <summary>The tasks that a log has recently named to Docker's client, although they have left the history. The client
/// inspects the task of each line, and gives up if it does not exist. Thread-safe.</summary>
internal sealed class RecalledTasks
{
    /// <summary>The client inspects a task when it reads its first line, which buffers delay only briefly, unless a
    /// pager stops them.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private const int MaxTasks = 20_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Namespace, string Id), (TaskDto Task, DateTimeOffset At)> _tasks = [];

    /// <param name="source">null for a line of no task</param>
    public void Add(string ns, TaskId id, ArchiveSource? source, DateTimeOffset now)
    {
        var state = TaskState.Remove.Name();
        var task = new TaskDto
        {
            Id = id.Value, ServiceId = source?.ServiceId, NodeId = source?.NodeId, Slot = source?.Slot ?? 0,
            DesiredState = state, Status = new() { State = state, Message = "only its log remains" },
        };
        lock (_lock)
        {
            if (_tasks.Count >= MaxTasks)
                foreach (var (key, _) in _tasks.OrderBy(known => known.Value.At).Take(MaxTasks / 2).ToList())
                    _tasks.Remove(key);
            _tasks[(ns, id.Value)] = (task, now);
        }
    }

    public TaskDto? Find(string ns, string id, DateTimeOffset now)
    {
        lock (_lock)
            return _tasks.TryGetValue((ns, id), out var known) && now - known.At < Lifetime ? known.Task : null;
    }
}
