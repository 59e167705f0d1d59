using Orchestrator.Control.Jobs;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Volumes;

/// <summary>The claims of all unfinished tasks, as one service's reconciliation sees them. A task holds its claims once
/// it may start. Rivals are tasks of different replicas whose claims conflict if they run on one node. Pure.</summary>
/// <param name="tasks">all tasks of the service, including those that are not stored yet</param>
internal sealed class ClaimTable(StateSnapshot state, ImmutableArray<ServiceTask> tasks)
{
    private readonly HashSet<TaskId> _granted = [];

    private ILookup<string, Entry> ByVolume => field ??= TasksOfOtherServices().Concat(tasks)
        .Where(task => !task.Status.State.IsTerminal())
        .SelectMany(FilesOf, (task, files) => new Entry(task, files))
        .ToLookup(entry => entry.Files.Volume, StringComparer.Ordinal);

    /// <summary>Whether the task's node must be known before it may start. A rival of a declared claim may appear at
    /// any time, whereas admission keeps most rivals of default claims out.</summary>
    public bool MayBeContested(ServiceTask task) =>
        RequestOf(task).Any(files => files.Claim.IsDeclared || RivalsOf(task, files).Any())
        || UnpreparedWritersAgainst(task).Any();

    public IEnumerable<ServiceTask> HoldersAgainst(ServiceTask task) =>
        LocalRivalsOf(task).Where(rival => WriterGate.MayRun(rival) || _granted.Contains(rival.Id))
            .Concat(UnpreparedWritersAgainst(task));

    /// <summary>Records that the task may start.</summary>
    /// <returns>the other services' tasks to which a concurrent decision could grant the same files</returns>
    public IEnumerable<ServiceTask> Grant(ServiceTask task)
    {
        _granted.Add(task.Id);
        return LocalRivalsOf(task).Where(rival => rival.ServiceId != task.ServiceId && !rival.MayStart);
    }

    /// <summary>A task that was allowed to start before its service had a rival may turn out to be a server. One that
    /// is stuck does not count, because it may wait for this task.</summary>
    private IEnumerable<ServiceTask> UnpreparedWritersAgainst(ServiceTask task) =>
        from files in RequestOf(task)
        where files.Claim.Scope == ClaimScope.All
        from other in TasksOfOtherServices()
        where other is { MayStart: true, Status.Error: "" } && UnreportedClaims.MayFollow(state, other)
            && UnreportedClaims.Uses(state, other, files.Source)
            && (files.SpansNodes || MayRunOn(other, state.Node(task.NodeId)))
        select other;

    private IEnumerable<ServiceTask> LocalRivalsOf(ServiceTask task) =>
        from files in RequestOf(task)
        from rival in RivalsOf(task, files)
        where files.SpansNodes || rival.Files.SpansNodes || MayRunOn(rival.Task, state.Node(task.NodeId))
        select rival.Task;

    private IEnumerable<Entry> RivalsOf(ServiceTask task, ClaimedFiles files) =>
        from entry in ByVolume[files.Volume]
        let isSameService = entry.Task.ServiceId == task.ServiceId
        where !(isSameService && entry.Task.SlotKey == task.SlotKey) && files.ConflictsWith(entry.Files, isSameService)
        select entry;

    private bool MayRunOn(ServiceTask task, Node? node)
    {
        if (node is null)
            return false;
        return (task.NodeId ?? task.PinnedNode) is { } own
            ? own == node.Id
            : NodeEligibility.Allows(node, state.SpecOf(task));
    }

    /// <summary>A task of <c>exec --new</c> is idle when it starts. Its manager checks for other writers before it runs
    /// the command, so that the user does not wait here. A detached command begins with its task.</summary>
    private IEnumerable<ClaimedFiles> RequestOf(ServiceTask task) =>
        state.SpecOf(task) is var spec && spec.Labels.ContainsKey(OneOffLabels.Source) && !DetachedJobs.IsDetached(spec)
            ? []
            : FilesOf(task);

    private IEnumerable<ClaimedFiles> FilesOf(ServiceTask task) =>
        ClaimedFiles.Of(state.SpecOf(task), WriterClaims.Of(state, task))
            .Select(files => files with { Location = WriterGate.Expand(state, files.Location, task) });

    private IEnumerable<ServiceTask> TasksOfOtherServices()
    {
        var all = state.AllNamespaces; // all namespaces share the hosts' paths
        return all.ServicesWithHistory.Select(id => new ServiceId(id))
            .Where(id => id != tasks[0].ServiceId && all.RevisionsOf(id).Any(item => item.Spec.Template.HasMounts()))
            .SelectMany(id => all.TasksOf(id).Values);
    }

    private sealed record Entry(ServiceTask Task, ClaimedFiles Files);
}
