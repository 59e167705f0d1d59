using Orchestrator.Control.Secrets;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Manager.Sessions.Secrets;

/// <summary>Tracks which secrets and configs ("files") an agent has. An agent gets only the files of its node's tasks.
/// Files are immutable, so comparing IDs is enough.</summary>
/// <param name="known">the files that the agent has from an earlier session</param>
internal sealed class SessionFiles(IEnumerable<FileId> known)
{
    /// <summary>A file has up to 1 MB, and a frame must stay below 64 MB.</summary>
    private const int MaxPerFrame = 32;

    private ImmutableHashSet<FileId> _known = [.. known];

    /// <summary>The node's tasks when <see cref="Next"/> last compared them; null before the first call.</summary>
    private TaskMap? _tasks;

    /// <summary>The file changes to send before the assignments of this state.</summary>
    public ImmutableArray<SecretOrConfigSet> Next(StateSnapshot state, NodeId node)
    {
        var tasks = state.TasksOn(node);
        if (ReferenceEquals(tasks, _tasks) || (_known.IsEmpty && state.Secrets.IsEmpty && state.Configs.IsEmpty))
            return [];
        _tasks = tasks;
        var needed = tasks.Values.Where(task => task.Status.State.HoldsResources())
            .Select(state.SpecOf).Where(spec => spec.Template.UsesFiles())
            .SelectMany(spec => ServiceFiles.Of(state, spec)).DistinctBy(file => file.Id).ToList();
        var removed = _known.Except(needed.Select(file => file.Id));
        var missing = needed.Where(file => !_known.Contains(file.Id)).ToList();
        _known = [.. needed.Select(file => file.Id)];
        var frames = ImmutableArray.CreateBuilder<SecretOrConfigSet>();
        if (!removed.IsEmpty)
            frames.Add(
                new SecretOrConfigSet { Removed = [.. removed.OrderBy(id => id.Value, StringComparer.Ordinal)] });
        foreach (var chunk in missing.Chunk(MaxPerFrame))
            frames.Add(new SecretOrConfigSet { Put = [.. chunk.Select(ContentOf)] });
        return frames.ToImmutable();
    }

    public static SecretOrConfigContent ContentOf(SecretOrConfig file) =>
        new() { Id = file.Id, Data = file.Data, IsTemplate = file.IsTemplate, Driver = file.Driver?.Name ?? "" };
}
