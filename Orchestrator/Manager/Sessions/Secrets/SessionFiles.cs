using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Manager.Sessions.Secrets;

/// <summary>
/// The secrets and configs that a session's agent has: those of its node's tasks, and no others. What is in one never
/// changes, so its id says all.
/// </summary>
/// <param name="known">those that the agent has from an earlier session</param>
internal sealed class SessionFiles(IEnumerable<FileId> known)
{
    /// <summary>Of up to a megabyte each, in a frame of less than 64.</summary>
    private const int MostInFrame = 32;

    private ImmutableHashSet<FileId> _known = [.. known];

    /// <summary>As compared last; null: not yet.</summary>
    private TaskMap? _tasks;

    /// <summary>What the agent is to be sent before it is told of its tasks as they are in the state.</summary>
    /// <param name="knowsDrivers">an agent that does not would take a secret with a driver for an empty one</param>
    public ImmutableArray<TaskFileSet> Next(StateSnapshot state, NodeId node, bool knowsDrivers = false)
    {
        var tasks = state.TasksOn(node);
        if (ReferenceEquals(tasks, _tasks) || (_known.IsEmpty && state.Secrets.IsEmpty && state.Configs.IsEmpty))
            return [];
        _tasks = tasks;
        var needed = tasks.Values.Where(MayRead).Select(state.SpecOf).Where(spec => spec.Template.NamesFiles())
            .SelectMany(spec => ServiceFiles.Of(state, spec))
            .Where(file => knowsDrivers || file.Driver is null).DistinctBy(file => file.Id).ToList();
        var removed = _known.Except(needed.Select(file => file.Id));
        var missing = needed.Where(file => !_known.Contains(file.Id)).ToList();
        _known = [.. needed.Select(file => file.Id)];
        return
        [
            .. removed.IsEmpty
                ? Array.Empty<TaskFileSet>()
                : [new() { Removed = [.. removed.OrderBy(id => id.Value, StringComparer.Ordinal)] }],
            .. missing.Chunk(MostInFrame).Select(some => new TaskFileSet { Put = [.. some.Select(ContentOf)] }),
        ];
    }

    private static bool MayRead(ServiceTask task) =>
        AssignmentDiff.IsAssigned(task) && !task.Status.State.IsTerminal();

    private static TaskFileContent ContentOf(TaskFile file) =>
        new() { Id = file.Id, Data = file.Data, IsTemplate = file.IsTemplate, Driver = file.Driver?.Name ?? "" };
}
