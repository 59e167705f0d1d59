using Orchestrator.Core.LogArchive;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Finds the archived sources that have the output of <c>exec --new</c>.</summary>
/// <remarks>Among unmarked sources, a detached command is stored under its job, and an attached one under the copied
/// service, with the job's task and without a slot. A source that remains in doubt counts as a command.</remarks>
internal static class ArchivedCommands
{
    public static async Task<List<ArchiveSource>> FindAsync(
        ManagerContext manager, IEnumerable<ArchiveSource> sources, CancellationToken ct)
    {
        var state = manager.State;
        var judged = sources.ToLookup(source => source.IsCommand ?? IsCommand(state, source));
        var services = await ServicesOfAsync(manager, [.. judged[null].Select(source => source.TaskId)], ct);
        return
        [
            .. judged[true],
            .. judged[null].Where(source => services.GetValueOrDefault(source.TaskId) != source.Group.Name),
        ];
    }

    /// <returns>null if the source is either an attached command or a removed task of a global service</returns>
    private static bool? IsCommand(StateSnapshot state, ArchiveSource source)
    {
        if (state.Task(new TaskId(source.TaskId)) is { } task)
            return task.ServiceId.Value != source.ServiceId || CommandOutput.IsOutputOf(state.SpecOf(task));
        var isJob = state.Service(new ServiceId(source.ServiceId)) is { } service
            ? CommandOutput.IsOutputOf(service.Spec)
            : source.Group.Stack.Length == 0 && OneOffNames.IsJob(source.Group.Name);
        return isJob || source.Slot > 0 || source.IsSidecar ? isJob : null;
    }

    /// <returns>by task ID, the name of the service that the task's events state</returns>
    private static async Task<Dictionary<string, string>> ServicesOfAsync(
        ManagerContext manager, HashSet<string> tasks, CancellationToken ct)
    {
        var services = new Dictionary<string, string>(StringComparer.Ordinal);
        if (tasks.Count == 0)
            return services;
        var view = await ArchiveView.OpenAsync(manager.Archive, group => group.Kind == ArchiveKind.Events, ct);
        var archived = view.ReadAsync(new(view.Groups) { IsNewestFirst = true }, ct)
            .Where(found => found.Record.Kind == RecordKind.Entry)
            .Select(found => ArchiveCodec.TryRead<ClusterEvent>(found.Record));
        var recent = manager.Store.Current.Events.After(EventCursor.Start).ToAsyncEnumerable<ClusterEvent?>();
        await foreach (var evt in recent.Concat(archived).WithCancellation(ct))
            if (evt is not null && tasks.Contains(evt.Subject) && evt.Attributes.TryGetValue("service", out var name)
                && services.TryAdd(evt.Subject, name) && services.Count == tasks.Count)
                break;
        return services;
    }
}
