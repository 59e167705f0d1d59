using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>How a program of the daemon's gets to where a task is.</summary>
internal static class SpaceEntry
{
    /// <summary>Of util-linux.</summary>
    internal const string Program = "nsenter";

    /// <param name="mounts">from <see cref="TaskSpace.OpenTrustedMounts"/>; must stay open for the command</param>
    /// <returns>what to put before a command that is to run in this directory, with the process's network and files
    /// </returns>
    internal static ImmutableArray<string> Into(int pid, SafeFileHandle? mounts, string directory) =>
    [
        ProgramPath.Find(Program, ProgramPath.Default, "/") ?? Program,
        $"--net=/proc/{pid}/ns/net",
        .. mounts is null ? [] : (string[])[$"--mount=/proc/{Environment.ProcessId}/fd/{mounts.DangerousGetHandle()}"],
        "--", "/bin/sh", "-c", "cd \"$0\" && exec \"$@\"", directory,
    ];
}
