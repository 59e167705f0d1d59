using System.Runtime.InteropServices;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Keeps an <c>exec --new</c> task idle with a pause program, as its image may lack <c>sleep</c>.</summary>
internal static class IdleProgram
{
    private const string ProgramPath = "/.swarmnet-idle";

    /// <summary>Makes the container run the pause program, which is added to the files mounted into it.</summary>
    /// <param name="mounted">the client's uploaded files that the container mounts read-only; null if none</param>
    public static (ContainerSpec Container, TaskFolder? Mounted) Install(
        TaskId task, ContainerSpec container, TaskFolder? mounted, NodeDescription node, TaskFileStore files)
    {
        if (!node.RunsContainers)
            return (container with { Command = ["/bin/sleep"], Args = ["infinity"] }, mounted);
        var program = PauseProgram.For(RuntimeInformation.OSArchitecture)
            ?? throw RuntimeException.Rejected($"{OneOffLabels.Feature} needs x86-64 or arm64");
        var programFolder = files.PrepareProgram(task, ProgramPath, program);
        // The container has one TaskFolder for both the client's uploads and the program. The program is added as
        // another upload, because only uploads may have a path outside of their folder.
        var folder = mounted ?? new TaskFolder(programFolder.Path, Secrets: [], Configs: []);
        folder = folder with { Uploads = [.. folder.Uploads, .. programFolder.Files] };
        return (container with { Command = [ProgramPath], Args = [] }, folder.DetectNoExec()); // detects a noexec mount
    }
}
