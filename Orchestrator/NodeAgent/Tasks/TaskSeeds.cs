using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Applies <see cref="VolumeSeed"/> to the volumes of a container, on either runtime.</summary>
internal sealed class TaskSeeds(AgentContext agent)
{
    private readonly KeyedGate _volumes = new();

    /// <summary>After the preparation, the only step that can add a notice to the task.</summary>
    public async Task ReportAsync(Assignment task, Action<string> notify, CancellationToken ct)
    {
        if (!task.Template.HasUploads())
            return;
        var blocked = new SortedSet<string>(StringComparer.Ordinal);
        await ForEachAsync(task, "", Check, ct);
        foreach (var member in task.Template.PodContainers())
            await ForEachAsync(task.ViewOf(member), member.Name, Check, ct);
        if (blocked.Count > 0)
            notify($"{UploadNames.NotApplied} to {string.Join(", ", blocked)}, because a task has written data there");

        void Check(VolumeSeed seed, FileReference secret)
        {
            if (seed.IsBlocked())
                blocked.Add(secret.UploadTarget());
        }
    }

    /// <summary>Just before the start, when a predecessor that writes to the volume has stopped.</summary>
    /// <param name="task">the view of the container</param>
    public Task ApplyAsync(Assignment task, string member, CancellationToken ct) => ForEachAsync(
        task, member,
        (seed, secret) => seed.Apply(TaskFileStore.Number(secret.User), TaskFileStore.Number(secret.Group)), ct);

    private async Task ForEachAsync(
        Assignment task, string member, Action<VolumeSeed, FileReference> action, CancellationToken ct)
    {
        if (!task.Template.Container.HasUploads())
            return;
        var container = TaskIsolation.Apply(task, task.Template.Container);
        var uploads = agent.Files.UploadsOf(task.TaskId, container, member);
        foreach (var secret in uploads.Secrets)
        {
            if (container.VolumeFor(secret) is not { } mount)
                continue;
            using var turn = await _volumes.EnterAsync(mount.Source, ct);
            try
            {
                var seed = new VolumeSeed(await LocateAsync(mount, ct), Placed(uploads.EntriesOf(secret), mount));
                await Task.Run(() => action(seed, secret), ct);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new RuntimeException(RuntimeFailure.Rejected,
                    $"cannot put the uploaded files into volume {EngineNames.Plain(mount.Source)}: {e.Message}", e);
            }
        }
    }

    /// <summary>The preparation has verified that this is the current copy.</summary>
    private async Task<string> LocateAsync(Mount mount, CancellationToken ct)
    {
        var volume = new VolumeReference
        {
            Name = EngineNames.Plain(mount.Source), EngineName = mount.Source, Generation = long.MaxValue,
        };
        return agent.Runtime is IVolumeRuntime runtime && await runtime.LocateVolumeAsync(volume, ct) is { } directory
            ? directory
            : throw new IOException("the volume does not exist");
    }

    /// <summary>A single file is named by the mount's subpath.</summary>
    private static List<BundleEntry> Placed(List<BundleEntry> entries, Mount mount)
    {
        if (entries is not [{ Kind: BundleKind.Regular } file])
            return entries;
        var name = mount.Volume?.Subpath ?? "";
        return FileBundle.IsRelative(name)
            ? [file with { Name = name }]
            : throw new IOException("a single file needs a mount with a subpath");
    }
}
