using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// An exclusive task never runs beside its replacement: a node that loses contact with the leader fences (stops) it.
/// These files let <see cref="LockedFence"/> do that on a manager locked by autolock. They hold no secret and are never
/// encrypted. They need no flush, because no task survives the host.
/// </summary>
/// <param name="directory">the agent's data directory</param>
internal sealed partial class ExclusiveTaskFiles(string directory, ILogger log)
{
    /// <summary>A line for each exclusive task: its id, and its stop grace period in ticks.</summary>
    private readonly string _tasks = Path.Combine(directory, "exclusive");

    /// <summary>A line for each task that was stopped while the manager was locked: its id.</summary>
    private readonly string _fenced = Path.Combine(directory, "fenced");

    private string? _saved;
    private bool _isFailing;

    /// <summary>Records the exclusive tasks that have not ended. Writes only after a change.</summary>
    public void Save(IEnumerable<TaskRecord> tasks)
    {
        var text = string.Concat(tasks
            .Where(task => !task.Status.State.IsTerminal() && task.IsExclusive())
            .Select(task => FormattableString.Invariant($"{task.TaskId.Value} {task.StopGracePeriod.Ticks}\n"))
            .Order(StringComparer.Ordinal));
        if (text != _saved && ((text.Length == 0 && !File.Exists(_tasks)) || TryWrite(_tasks, text)))
            _saved = text;
    }

    /// <summary>The stop grace period of each recorded task.</summary>
    public Dictionary<TaskId, TimeSpan> Load()
    {
        var tasks = new Dictionary<TaskId, TimeSpan>();
        foreach (var line in Read(_tasks))
            if (line.Split(' ') is [var id, var grace]
                && long.TryParse(grace, CultureInfo.InvariantCulture, out var ticks))
                tasks[new TaskId(id)] = new TimeSpan(ticks);
        return tasks;
    }

    public void AddFenced(IEnumerable<TaskId> tasks) =>
        TryWrite(_fenced, string.Join('\n', Read(_fenced).Union(tasks.Select(task => task.Value))));

    /// <summary>Without the mark, a task that exited with 0 on the stop signal would count as complete.</summary>
    public ImmutableArray<TaskRecord> MarkFenced(ImmutableArray<TaskRecord> tasks)
    {
        var fenced = Read(_fenced).ToHashSet(StringComparer.Ordinal);
        return
        [
            .. tasks.Select(task => fenced.Contains(task.Assignment.TaskId.Value)
                ? task with { Fenced = "stopped by its node: the manager was locked" }
                : task),
        ];
    }

    private string[] Read(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllLines(path) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            LogFailed(path, e.Message);
            return [];
        }
    }

    private bool TryWrite(string path, string text)
    {
        _isFailing = !FileErrors.Try(() => DurableFile.ReplaceUnflushed(path, text), e =>
        {
            if (!_isFailing)
                LogFailed(path, e.Message);
        });
        return !_isFailing;
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "cannot access {Path}, which a locked manager needs for its exclusive tasks: {Error}")]
    private partial void LogFailed(string path, string error);
}
