using System.Runtime.InteropServices;

namespace Orchestrator.Plugins;

internal static partial class PluginSystemCalls
{
    public const int KillSignal = 9;
    public const int TerminateSignal = 15;

    [LibraryImport("libc", EntryPoint = "geteuid")]
    public static partial int UserId();

    [LibraryImport("libc", EntryPoint = "getpid")]
    public static partial int ProcessId();

    /// <param name="pid">negative for a process group</param>
    [LibraryImport("libc", EntryPoint = "kill")]
    public static partial int SendSignal(int pid, int signal);
}
