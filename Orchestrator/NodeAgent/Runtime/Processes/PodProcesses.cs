using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Runs each container of a pod as a process task with an id of its own. As in Kubernetes, a pause process owns the
/// pod's network. Nothing else has to be joined, because all process tasks have the host's IPC and PID namespaces.
/// </summary>
internal sealed class PodProcesses(ProcessInspector inspector)
{
    private const int HashBytes = 8;

    /// <summary>Names the directory and the cgroup. The main container keeps the task's id.</summary>
    internal static string IdOf(RuntimeTask task) => task.Pod is not { NameInPod.Length: > 0 } role
        ? task.TaskId.Value
        : $"{task.TaskId}M"
            + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(role.NameInPod)), 0, HashBytes);

    /// <summary>The container as a task on its own. Its scratch volumes (emptyDir) become bind mounts.</summary>
    internal static RuntimeTask AsTask(RuntimeTask task)
    {
        if (!task.Scratch.IsEmpty)
            task = task with
            {
                Container = task.Container with { Mounts = [.. task.Container.Mounts, .. task.Scratch.Select(Bind)] },
            };
        if (task.Pod is not { } role)
            return task;
        task = task with { TaskId = new TaskId(IdOf(task)) };
        if (role.IsPause)
            return task with { Container = task.Container with { Image = "sleep", Args = [$"{int.MaxValue}"] } };
        var isolated = PodRole.WithoutNetwork(task);
        var pause = new SharedSource(new TaskId(role.PauseId), new Dependency("its pause process") { Network = true });
        return isolated with { Shared = isolated.Shared.Add(pause) };
    }

    /// <param name="task">the original task, not the result of <see cref="AsTask"/></param>
    internal static ProcessPlan WithPodIdentity(ProcessPlan plan, RuntimeTask task) =>
        task.Pod is { NameInPod.Length: > 0 } role
            ? plan with { Pod = task.TaskId.Value, NameInPod = role.NameInPod } : plan;

    /// <returns>the host ports of the pause process, which the others listen on; null for any other task</returns>
    internal ImmutableArray<PortConfig>? PortsOf(RuntimeTask task) =>
        task.Pod is { IsPause: false } role ? inspector.FindPlan(role.PauseId)?.Ports : null;

    /// <summary>Makes a process that has ended startable again. Its log continues.</summary>
    internal void Reset(string containerId)
    {
        var directory = inspector.DirectoryOf(containerId);
        try
        {
            // In this order, so that an interrupted reset does not look like a lost exit code.
            File.Delete(directory.RunFile);
            File.Delete(directory.ExitFile);
        }
        catch (IOException e)
        {
            throw RuntimeException.Unavailable($"cannot restart {containerId}: {e.Message}", e);
        }
    }

    private static Mount Bind(ScratchMount mount) => new()
    {
        Type = MountType.Bind, Source = mount.Directory, Target = mount.Target, ReadOnly = mount.ReadOnly,
        Volume = new VolumeOptions { Subpath = mount.Subpath },
    };
}
