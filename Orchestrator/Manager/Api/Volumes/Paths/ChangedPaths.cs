using Orchestrator.Control.Access;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Refuses an update of a stack's service that would leave the data in a host folder behind. A folder that no
/// task has changed, such as the code of the last release, has no such data. Serves one update.</summary>
internal sealed class ChangedPaths(ManagerContext manager, Service stored, ServiceSpec next, CancellationToken ct)
{
    private readonly StateSnapshot _state = manager.State;

    /// <exception cref="ApiException">the new tasks would start on other data, or on none</exception>
    public async Task RequireNoLossAsync()
    {
        if (StackObjects.StackOf(stored) is null || !DataDefaults.ApplyTo(next)
            || (HostMount.AllOf(next).Any() && !manager.Caller.Has(new(Verb.Use, HostPermissions.Mount))))
            return;
        var pairs =
            from old in _state.DataOf(stored).DataOf(stored.Spec.Template)
            from mount in WritableMounts.Of(next.Template)
            where old.Type == MountType.Bind && MountSources.Overlap(old.Target, mount.Target)
            select (Path: MountSources.Normalize(old.Source), Old: old, New: mount);
        foreach (var (path, old, mount) in pairs)
            if ((old.Source, old.Target) == (mount.Source, mount.Target))
                await RequireMountedFolderAsync(path, old);
            else if (!HostMount.AllOf(next).Any(kept => MountSources.Overlap(kept.Source, path))
                && await LossOfAsync(path, old, mount) is { } loss)
                throw ApiException.Conflict($"service {stored.Spec.Name} writes to {path}, and {loss}");
    }

    /// <returns>null if the mount may take the place of the path</returns>
    private async Task<string?> LossOfAsync(string path, Mount old, Mount mount)
    {
        const string Keep = "To keep the deployed data, write its absolute path in the file";
        var (source, flag) = (MountSources.Normalize(mount.Source), Namespaces.Flag(stored.Namespace));
        var startEmpty = $"To start without it, first run swarmnet service scale {stored.Spec.Name}=0{flag}";
        var name = mount.Volume?.Labels.GetValueOrDefault(UploadNames.PathLabel)
            ?? PathCopies.At(_state, stored.Namespace, source).FirstOrDefault()?.HostPath!.Name;
        var isRunning = _state.ActiveTasksOf(stored.Id).Any();
        if (mount.Type != MountType.Bind)
        {
            if (!isRunning || !VolumeMounts.IsLocal(mount) || VolumeMounts.IsPerSlot(mount)
                || _state.DataOf(stored).Find(old)?.Content == MountContent.LogsOrCache
                || !VolumeWarnings.IsOnNoNode(_state, EngineNames.Of(stored.Namespace, source))
                || !await HasDataAsync(path))
                return null;
            if (name is not null)
                return await IsChangedAsync() ? $"would start without that data on {name}. {Keep}. {startEmpty}" : null;
            var quoted = ShellWords.Quote(path);
            return $"would start on the new, empty volume {source}. To take the data along, give the path a backup "
                + $"policy, stop the writes, and run swarmnet volume backup {quoted}{flag} && swarmnet volume restore "
                + $"--from {quoted} {source}{flag}. {startEmpty}";
        }
        // Docker's client sends ./data as an absolute path, of which only the end stays the same in a copied project.
        var isProjectPath = UserAgents.IsDocker(manager.UserAgent)
            ? Path.GetFileName(path) == Path.GetFileName(source)
            : name is [_, ..] && isRunning;
        if (!isProjectPath)
            return null;
        if (IsManaged(path))
            return isRunning ? $"{source} lacks that data, which has moved into a volume. {Keep}. {startEmpty}" : null;
        if (await NodeWithBothAsync(path, source) is { } node)
            return !await IsChangedAsync() ? null : $"{source} on node {node} has data too, which may be an older "
                + $"copy. {Keep}. To switch, rename {path} and deploy again. If no task writes there, add :ro";
        return name is [_, ..] && isRunning && HostOf(path) is { } host
            && await ReportAsync(source, host) is not { HasAll: true } && await HasDataAsync(path)
            && await IsChangedAsync() ? $"would start without that data on {name}. {Keep}. {startEmpty}" : null;

        async Task<bool> IsChangedAsync() => !await PathSearch.IsUnchangedAsync(manager, path, ct);
    }

    private bool IsManaged(string path) => NestedPaths.HolderOf(_state, stored.Namespace, path, node: null) is not null;

    private NodeId? HostOf(string path) =>
        PathCopies.At(_state, stored.Namespace, path).FirstOrDefault(copy => copy.IsCreated)?.NodeId
        ?? _state.ActiveTasksOf(stored.Id).FirstOrDefault(VolumeMounts.HasRun)?.NodeId;

    /// <summary>Also true if the node does not respond.</summary>
    private async Task<bool> HasDataAsync(string path) =>
        IsManaged(path) || (HostOf(path) is { } host && await ReportAsync(path, host) is not { HasAll: false });

    /// <returns>a project path of the service whose files a running task no longer sees, or null</returns>
    /// <exception cref="ApiException">the data that a task writes to is no longer at its path</exception>
    public static async Task<string?> FindReplacedAsync(
        ManagerContext manager, Service service, Func<string, bool> isProjectPath, CancellationToken ct)
    {
        string? replaced = null;
        foreach (var mount in service.Spec.Template.Container.Mounts.Where(mount => isProjectPath(mount.Source)))
        {
            if (MountedBy(manager.State, service, mount) is not var (mounted, node)
                || await ExamineAsync([mounted, mount.Source], node) is not { AreSame: false } both)
                continue;
            if (!both.HasMissing)
                replaced ??= mount.Source;
            else if (!mount.ReadOnly && await ExamineAsync([$"{mounted}/"], node) is { HasAll: true })
                throw ApiException.Conflict($"{mount.Source} no longer exists, so the next task of {service.Spec.Name} "
                    + "could not start. Its running task still has the folder, which was renamed or relinked: move "
                    + "that folder back to this path, or write its new absolute path in the file");
        }
        return replaced;

        async Task<PathReport?> ExamineAsync(ImmutableArray<string> paths, NodeId node) =>
            (await manager.PathSearch.ExamineAsync(manager, paths, ct, node)).Reports.GetValueOrDefault(node);
    }

    /// <summary>A running task keeps its file or folder after another one has taken the path, by a rename, through a
    /// symbolic link or in a Git checkout. Its node reaches that one through the task's process.</summary>
    /// <returns>null unless a task of the service runs with the mount</returns>
    private static (string Path, NodeId Node)? MountedBy(StateSnapshot state, Service service, Mount mount) =>
        state.ActiveTasksOf(service.Id).Where(task => task.Status is { State: TaskState.Running, Container.Pid: > 0 })
            .FirstOrDefault(task => state.SpecOf(task).Template.Container.Mounts.Contains(mount)) is { } running
            && NestedPaths.HolderOf(state, service.Namespace, MountSources.Normalize(mount.Source), running.NodeId)
                is null
            ? ($"/proc/{running.Status.Container!.Pid}/root{mount.Target}", running.NodeId!.Value)
            : null;

    private async Task RequireMountedFolderAsync(string path, Mount mount)
    {
        var isForced = next.Template.ForceUpdate > stored.Spec.Template.ForceUpdate;
        var isStop = next.Mode is { Kind: ModeKind.Replicated, Replicas: 0 };
        // The final slashes exclude files, which an editor replaces whenever it saves them.
        if (isStop || (!isForced && TemplateIdentity.AreSameVersion(stored.Spec, next))
            || MountedBy(_state, stored, mount) is not var (mounted, host)
            || await NodeWithBothAsync($"{mounted}/", $"{path}/", host) is not { } node)
            return;
        if (!isForced && !await PathSearch.IsUnchangedAsync(manager, path, ct, mounted))
            throw ApiException.Conflict($"{path} on node {node} is no longer the folder that service "
                + $"{stored.Spec.Name} writes to, and may be an older copy. To keep the deployed data, move its folder "
                + $"to that path. To switch, first run swarmnet service update --force {stored.Spec.Name}"
                + $"{Namespaces.Flag(stored.Namespace)}. If no task writes there, add :ro");
        // The files that the new folder has by now were not written by a task.
        await manager.CommitAsync(
            state => new PathChangeSet(state, manager.Time.GetUtcNow()).Renew(stored.Namespace, path), ct);
    }

    /// <summary>Release folders often have symbolic links to one data folder, which is no copy.</summary>
    private async Task<string?> NodeWithBothAsync(string path, string other, NodeId? only = null) =>
        (await manager.PathSearch.ExamineAsync(manager, [path, other], ct, only)).Reports
        .Where(pair => pair.Value is { HasAll: true, AreSame: false } && (only is null || pair.Value.OnLocalDisk))
        .Select(pair => _state.Node(pair.Key)?.Description.Hostname).Min();

    private async Task<PathReport?> ReportAsync(string path, NodeId node) =>
        (await manager.PathSearch.ExamineAsync(manager, [path], ct, node)).Reports.GetValueOrDefault(node);
}
