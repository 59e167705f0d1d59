using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Mounts a task's secrets and configs. Docker's <c>Binds</c> (<c>-v</c>) is preferred to <c>Mounts</c>
/// (<c>--mount</c>), because only <c>Binds</c> can relabel a file for SELinux. Pure.</summary>
internal static class TaskFileMounts
{
    public static IEnumerable<string> Binds(TaskFolder? folder) =>
        from file in folder?.Files ?? []
        where !NeedsMount(folder!, file)
        select $"{file.Path}:{file.Target}:ro,z";

    public static IEnumerable<Engine.Mount> Mounts(TaskFolder? folder) =>
        from file in folder?.Files ?? []
        where NeedsMount(folder!, file)
        select new Engine.Mount
        {
            Type = "bind", Source = file.Path, Target = file.Target, ReadOnly = true,
            BindOptions = new Engine.BindOptions { ReadOnlyNonRecursive = true },
        };

    /// <summary>A path in <c>Binds</c> cannot contain a colon. Since Engine 25, <c>Binds</c> also inherits the
    /// source's <c>noexec</c> flag. Only a non-recursive read-only mount clears it, by remounting.</summary>
    private static bool NeedsMount(TaskFolder folder, MountedFile file) =>
        file.Target.Contains(':') || (folder.IsNoExec && file.IsExecutable);
}
