using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Executable.EntryPoints;

/// <summary>The process of a <see cref="Helper"/>: as a task's supervisor, it has nothing of the daemon's.</summary>
internal static class NetworkHelperProgram
{
    /// <returns>the exit code</returns>
    internal static async Task<int> RunAsync(string[] arguments)
    {
        ShimProcess.Detach();

        // A supervisor ignores this one; the helper ends by it.
        _ = LibC.signal(LibC.SIGTERM, LibC.SIG_DFL);
        using var end = new CancellationTokenSource();
        var trimming = IdleMemory.RunAsync(TimeProvider.System, IdleMemory.LightTraffic, end.Token);
        try
        {
            await Helper.RunAsync(arguments, ShimProcess.Silence);
            return 0;
        }
        catch (Exception e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }
        finally
        {
            await end.CancelAsync();
            await trimming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
