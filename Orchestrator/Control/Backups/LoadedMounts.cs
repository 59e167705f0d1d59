using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>The other data that a task may write while it loads a dump, such as a write-ahead log or a tablespace, and
/// the part of it that a restore can copy. The names of mounts decide nothing. Pure.</summary>
/// <param name="restored">the active copy of the volume whose dump the task loads</param>
internal sealed class LoadedMounts(StateSnapshot state, Volume restored, ServiceTask task)
{
    private readonly VolumeSiblings _siblings = new(state, restored.Namespace);
    private readonly VolumeUsers _users = new(state);

    /// <summary>Volume names without a namespace prefix, and host paths.</summary>
    private IEnumerable<string> Sources => WritableMounts.Of(state.SpecOf(task).Template)
        .Select(SourceOf).Concat(KeptVolumes.Of(state, task).Select(copy => copy.DisplayName))
        .Except([restored.HostPath?.Source ?? restored.DisplayName]);

    public ImmutableArray<string> VolumesToCopy() => [.. Sources.Where(source => ReasonNotToCopy(source) is null)];

    /// <summary>The sources that a return to the earlier copies would not bring back.</summary>
    public IEnumerable<string> UncopiedBy(BackupRun run) =>
        Sources.Except(run.CopiedSiblings).Except(run.ReadOnlyPaths);

    /// <returns>null if the source is a volume that can be copied and switched with the restored one</returns>
    public string? ReasonNotToCopy(string source)
    {
        var copies = BackupCatalog.ActiveCopies(state, restored.Namespace, source);
        if (copies is not [var copy] || copy.NodeId != restored.NodeId || !DumpPlacement.CanNodeStage(state, copy))
            return "it is not a local volume without driver options";
        if (!copy.IsCreated || _users.IsMissing(copy))
            return "it is missing from its node";
        return HasOtherUsers(copy) ? "other tasks or containers use it" : null;
    }

    private string SourceOf(Mount mount) =>
        VolumeMounts.Of(state, task).FirstOrDefault(volume => volume.Mount == mount) is { } expanded
            ? EngineNames.DisplayName(expanded.Name)
            : mount.Source;

    /// <summary>A copy would interrupt those users, and an undo would discard their writes. Users of the restored
    /// volume, such as a sidecar, do not count: the restore stops them anyway.</summary>
    private bool HasOtherUsers(Volume copy) => _users.StandaloneUserOf(copy) is not null
        || ServiceIdsOf(copy).Except(ServiceIdsOf(restored)).Any() || TaskIdsOf(copy).Except(TaskIdsOf(restored)).Any();

    private IEnumerable<ServiceId> ServiceIdsOf(Volume copy) =>
        _siblings.ServicesOf(copy.DisplayName).Select(service => service.Id);

    private IEnumerable<TaskId> TaskIdsOf(Volume copy) => VolumeLocks.UsersOf(state, copy).Select(user => user.Id);
}
