using Orchestrator.Networking.HelperProcess;
using Orchestrator.Runtime.Processes;

namespace Orchestrator.Hosting;

/// <summary>The process of a <see cref="Helper"/>: as a task's supervisor, it has nothing of the daemon's.</summary>
internal static class NetworkHelperProgram
{
    private const int SignalTerm = 15;
    private const nint Usual = 0;

    /// <returns>the exit code</returns>
    internal static async Task<int> RunAsync(string[] arguments)
    {
        ShimProcess.Detach();

        // A supervisor ignores this one; the helper ends by it.
        _ = Native.Signal(SignalTerm, Usual);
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
    }
}
