using Orchestrator.Core.Images;

namespace Orchestrator.Control.Images;

/// <summary>Remembers the nodes that have run a service, so that other nodes can copy its images from them. Normally
/// the service's tasks show these nodes, but scaling to zero deletes the tasks. Pure.</summary>
internal static class FormerNodes
{
    private const int MaxNodes = 3;

    public static bool HasHadImage(ServiceTask task) => task.RunningSince is not null
        || task.Status.State == TaskState.Running || task.Status.Container?.ContainerId.Length > 0;

    /// <summary>Once no task of the service should run, stores the nodes of the tasks that are deleted.</summary>
    /// <param name="changes">the changes to the service's tasks in the same transaction</param>
    public static IEnumerable<Change> Record(StateSnapshot state, Service service, ImmutableArray<Change> changes)
    {
        if (state.ActiveTasksOf(service.Id).Any()
            || !service.Spec.Template.AllImages().Any(PeerImage.CanBeCopied)
            || state.Revision(service.Id, service.TemplateRevision) is not { } revision)
            return [];
        var deletedTasks = changes.Where(change => change is { Kind: ChangeKind.Delete, Table: Table.Tasks })
            .Select(change => state.Task(new TaskId(change.Key))!);
        var added = deletedTasks.Where(HasHadImage).Select(task => task.NodeId).OfType<NodeId>()
            .Except(revision.FormerNodes).ToArray();
        return added.Length == 0
            ? []
            : [Change.Update(revision with { FormerNodes = [.. added.Concat(revision.FormerNodes).Take(MaxNodes)] })];
    }
}
