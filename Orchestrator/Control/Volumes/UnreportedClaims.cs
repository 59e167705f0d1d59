namespace Orchestrator.Control.Volumes;

/// <summary>Any image may turn out to be a database when its task is prepared (<see cref="ReportedClaims"/>). The
/// permission to start cannot be revoked, so a task that has a possible rival gets it only afterwards. Pure.</summary>
/// <param name="tasks">all tasks of one service</param>
internal sealed class UnreportedClaims(StateSnapshot state, ImmutableArray<ServiceTask> tasks)
{
    private readonly Dictionary<ulong, bool> _isSharedWithOtherService = []; // by revision

    private ILookup<NodeId?, ServiceTask> Unfinished => field ??=
        tasks.Where(task => !task.Status.State.IsTerminal()).ToLookup(task => task.PinnedNode);

    public bool Delay(ServiceTask task)
    {
        if (!MayFollow(state, task))
            return false;
        var spec = state.SpecOf(task);
        var isPerSlot = WritableMounts.Of(spec.Template.Container).All(VolumeMounts.IsPerSlot);
        if (Unfinished[task.PinnedNode].Any(other => other.Id != task.Id && (!isPerSlot || other.Slot == task.Slot)))
            return true;
        // Services are compared instead of their tasks, which a concurrent decision may create.
        if (!_isSharedWithOtherService.TryGetValue(task.Revision, out var isShared))
            _isSharedWithOtherService[task.Revision] = isShared = SourcesOf(state, task)
                .SelectMany(ServicesBySource.Writers(state).Around)
                .Any(other => other.Id != task.ServiceId
                    && SourcesOf(other.Spec, state.DataOf(other)).Any(used => Uses(state, task, used)));
        return isShared;
    }

    /// <summary>Whether the task may yet report a claim.</summary>
    public static bool MayFollow(StateSnapshot state, ServiceTask task) =>
        task.Status.State < TaskState.Ready && state.SpecOf(task) is var spec && SourcesOf(state, task).Any()
        && !ServiceOptions.SingleWriter.IsSet(spec) && !spec.Labels.ContainsKey(OneOffLabels.Source);

    /// <param name="source">a host path, or a volume's name with its namespace prefix</param>
    public static bool Uses(StateSnapshot state, ServiceTask task, string source) =>
        SourcesOf(state, task).Any(own => MountSources.Overlap(own, source));

    private static IEnumerable<string> SourcesOf(StateSnapshot state, ServiceTask task) =>
        state.SpecOf(task) is var spec && spec.Template.HasMounts() ? SourcesOf(spec, state.DataOf(task)) : [];

    private static IEnumerable<string> SourcesOf(ServiceSpec spec, DataValues data) =>
        data.DataOf(spec.Template).Select(mount => WriterGate.SourceOf(spec.Namespace, mount));
}
