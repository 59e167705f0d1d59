using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

internal static class Nsenter
{
    /// <summary>Part of util-linux.</summary>
    internal const string Program = "nsenter";

    /// <param name="mounts">from <see cref="TaskNamespaces.OpenTrustedMounts"/>; must stay open for the command</param>
    /// <returns>a prefix that runs a command in the directory and the process's network and mount namespaces</returns>
    internal static ImmutableArray<string> Prefix(int pid, SafeFileHandle? mounts, string directory) =>
    [
        ProgramPath.Find(Program) ?? Program,
        $"--net=/proc/{pid}/ns/net",
        .. mounts is null ? [] : (string[])[$"--mount=/proc/{Environment.ProcessId}/fd/{mounts.DangerousGetHandle()}"],
        "--", "/bin/sh", "-c", "cd \"$0\" && exec \"$@\"", directory,
    ];
}
