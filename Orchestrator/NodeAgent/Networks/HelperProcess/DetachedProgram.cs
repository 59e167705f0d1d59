using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>
/// Starts a process of this program that outlives its parent. It closes its output when it is ready, and writes only
/// the reason for a failure.
/// </summary>
/// <param name="Settings">its environment</param>
internal sealed record DetachedProgram(
    string Binary, ImmutableArray<string> Arguments, IReadOnlyList<(string Name, string Value)> Settings)
{
    private const int MaxErrorLength = 4096;

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Completes when it is ready or has exited. It cannot be cancelled, because nobody would know of the process.
    /// </summary>
    /// <param name="space">path of its network namespace; empty for our own</param>
    /// <returns>the error is usually empty</returns>
    internal async Task<(int Pid, string Error)> StartAsync(string space, TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(StartLimit, time);
        var start = ChildProcess.Helper(Binary, Arguments, Settings, Environment.GetEnvironmentVariable("DOTNET_ROOT"));
        ChildProcess? started = null;
        NamespaceThread.Run(space, () => started = ChildProcess.Start(start));
        using var process = started!;
        process.Input.Close();
        try
        {
            var error = new char[MaxErrorLength];
            var length = await process.Errors.ReadBlockAsync(error, timeout.Token);
            await process.Output.ReadToEndAsync(timeout.Token);
            return (process.Id, new string(error, 0, length).Trim());
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            return (process.Id, $"no response within {StartLimit.TotalSeconds} seconds");
        }
    }

    internal static void Terminate(int pid) => _ = LibC.kill(pid, LibC.SIGTERM);

    internal static void Kill(int pid) => _ = LibC.kill(pid, LibC.SIGKILL);
}
