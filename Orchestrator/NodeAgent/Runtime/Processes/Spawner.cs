using System.ComponentModel;
using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Starts a program as leader of a new session and process group, with default signals and only descriptors 0 to 2.
/// Uses <c>posix_spawn</c>: <see cref="System.Diagnostics.Process"/> cannot reset signals or assign a controlling
/// terminal, and <c>fork</c> is unsafe in a managed process. The program inherits the working directory, because
/// setting another needs a newer C library than some supported hosts have.
/// </summary>
internal static class Spawner
{
    private const short SetSignalDefaults = 0x04;
    private const short SetSignalMask = 0x08;
    private const short SetSession = 0x80;

    /// <summary>Larger than each opaque structure of the C libraries in use (the largest is 336 bytes).</summary>
    private const int OpaqueBytes = 1024;

    /// <returns>the process id, which is its group's and session's id too</returns>
    /// <exception cref="Win32Exception">it could not be started; carries errno</exception>
    internal static int Start(ProcessPlan plan, int stdout, int stderr) => Start(plan, actions =>
    {
        Check(LibC.posix_spawn_file_actions_addopen(actions, 0, "/dev/null", 0, 0));
        Check(LibC.posix_spawn_file_actions_adddup2(actions, stdout, 1));
        Check(LibC.posix_spawn_file_actions_adddup2(actions, stderr, 2));
    });

    /// <param name="standard">the descriptors of its input, output and error</param>
    internal static int Start(ProcessPlan plan, int[] standard) => Start(plan, actions =>
    {
        for (var fd = 0; fd < standard.Length; fd++)
            Check(LibC.posix_spawn_file_actions_adddup2(actions, standard[fd], fd));
    });

    /// <summary>The first terminal that a new session opens becomes its controlling terminal.</summary>
    internal static int StartOnTerminal(ProcessPlan plan, string terminal) => Start(plan, actions =>
    {
        Check(LibC.posix_spawn_file_actions_addopen(actions, 0, terminal, LibC.O_RDWR, 0));
        Check(LibC.posix_spawn_file_actions_adddup2(actions, 0, 1));
        Check(LibC.posix_spawn_file_actions_adddup2(actions, 0, 2));
    });

    private static int Start(ProcessPlan plan, Action<nint> addStreams)
    {
        var actions = Marshal.AllocHGlobal(OpaqueBytes);
        var attributes = Marshal.AllocHGlobal(OpaqueBytes);
        var signals = Marshal.AllocHGlobal(OpaqueBytes);
        try
        {
            Check(LibC.posix_spawn_file_actions_init(actions));
            addStreams(actions);
            SetAttributes(attributes, signals);
            Check(LibC.posix_spawn(
                out var pid, plan.Argv[0], actions, attributes, [.. plan.Argv, null], [.. plan.Env, null]));
            return pid;
        }
        finally
        {
            Marshal.FreeHGlobal(actions);
            Marshal.FreeHGlobal(attributes);
            Marshal.FreeHGlobal(signals);
        }
    }

    private static void SetAttributes(nint attributes, nint signals)
    {
        Check(LibC.posix_spawnattr_init(attributes));
        Check(LibC.sigfillset(signals));
        Check(LibC.posix_spawnattr_setsigdefault(attributes, signals));
        Check(LibC.sigemptyset(signals));
        Check(LibC.posix_spawnattr_setsigmask(attributes, signals));
        Check(LibC.posix_spawnattr_setflags(attributes, SetSignalDefaults | SetSignalMask | SetSession));
    }

    private static void Check(int error)
    {
        if (error != 0)
            throw new Win32Exception(error);
    }
}
