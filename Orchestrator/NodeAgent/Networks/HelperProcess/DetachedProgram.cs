using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>Runs this program detached. The process closes its output when ready, and writes only errors.</summary>
/// <param name="Settings">its environment variables</param>
internal sealed record DetachedProgram(
    string Binary, ImmutableArray<string> Arguments, IReadOnlyList<(string Name, string Value)> Settings)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Completes when the process is ready or has exited. Cancelling would leave it untracked.</summary>
    /// <param name="netns">the path of its network namespace; empty for the current one</param>
    /// <returns>the process id, and its error output, which is usually empty</returns>
    internal async Task<(int Pid, string Error)> StartAsync(string netns, TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(StartTimeout, time);
        var start = ChildProcess.Helper(Binary, Arguments, Settings, Environment.GetEnvironmentVariable("DOTNET_ROOT"));
        using var process = NamespaceThread.Call(netns, () => ChildProcess.Start(start));
        process.Input.Close();
        try
        {
            var error = await process.ReadErrorsAsync(timeout.Token);
            await process.Output.ReadToEndAsync(timeout.Token);
            return (process.Id, error);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            return (process.Id, $"no response within {StartTimeout.TotalSeconds} seconds");
        }
    }

    internal static void Terminate(int pid) => _ = LibC.kill(pid, LibC.SIGTERM);

    internal static void Kill(int pid) => _ = LibC.kill(pid, LibC.SIGKILL);
}
