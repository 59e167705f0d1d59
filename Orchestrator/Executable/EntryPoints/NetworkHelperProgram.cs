using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Executable.EntryPoints;

/// <summary>The entry point of the network <see cref="Helper"/>. It detaches from the daemon, like a shim.</summary>
internal static class NetworkHelperProgram
{
    internal static async Task<int> RunAsync(string[] arguments)
    {
        ShimProcess.Detach();

        // Detach ignores SIGTERM, as a task's shim must. The helper has to exit on it.
        _ = LibC.signal(LibC.SIGTERM, LibC.SIG_DFL);
        using var stop = new CancellationTokenSource();
        var trimming = IdleMemory.RunAsync(TimeProvider.System, IdleMemory.LightTraffic, stop.Token);
        try
        {
            await Helper.RunAsync(arguments, ShimProcess.CloseStandardStreams);
            return 0;
        }
        catch (Exception e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }
        finally
        {
            await stop.CancelAndWaitAsync(trimming);
        }
    }
}
