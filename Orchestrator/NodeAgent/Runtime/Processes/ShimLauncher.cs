using System.Diagnostics;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Starts a task's shim, which messages call its supervisor. For a task on overlay networks, the shim prints
/// the ID of a thread in the task's new network namespace. The daemon attaches that namespace to the networks, and
/// confirms with one byte. For other tasks the shim prints nothing.</summary>
internal sealed class ShimLauncher(ProcessRuntimeOptions options, TimeProvider time)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);
    private static readonly byte[] Confirmation = [(byte)'g'];

    /// <summary>
    /// A small heap, and no diagnostics server, tiered compilation or profiling: about 5 MB of private memory per task.
    /// The other 25 MB of a shim's resident set are the binary's pages, which all shims share.
    /// </summary>
    private static readonly (string Name, string Value)[] Settings =
    [
        ("DOTNET_gcServer", "0"), ("DOTNET_gcConcurrent", "0"), ("DOTNET_GCHeapHardLimit", "2000000"),
        ("DOTNET_GCgen0size", "80000"), ("DOTNET_TieredCompilation", "0"), ("DOTNET_TieredPGO", "0"),
        ("DOTNET_EnableDiagnostics", "0"), ("DOTNET_DbgEnableMiniDump", "0"),
    ];

    /// <summary>Completes when the shim has started the task or failed to. Its files record the outcome.</summary>
    /// <returns>the shim's error output; normally empty</returns>
    /// <exception cref="RuntimeException">the task cannot join its networks; it was not started</exception>
    internal async Task<string> LaunchAsync(TaskDirectory directory, ProcessPlan plan, CancellationToken ct)
    {
        using var deadline = new Deadline(StartTimeout, time, ct);
        using var process = ChildProcess.Start(StartInfo(options.SelfPath, "task-shim", directory));
        try
        {
            // The shim closes stdout and stderr once the task runs. It writes nothing more unless it crashes.
            var errorText = process.ReadErrorsAsync(deadline.Token);
            if (await process.Output.ReadLineAsync(deadline.Token) is { } threadId)
            {
                deadline.Suspend();
                await options.JoinNetworks(plan.Owner, int.Parse(threadId), plan.Sandbox.Attachments, ct);
                deadline.Restart(StartTimeout);
                // The shim waits for this byte, and exits if its input is closed without it.
                await process.Input.WriteAsync(Confirmation, deadline.Token);
            }
            await process.Output.ReadToEndAsync(deadline.Token);
            return await errorText;
        }
        catch (IOException)
        {
            return "the supervisor of the task was killed"; // before it read the byte
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return $"the supervisor of the task did not respond within {StartTimeout.TotalSeconds} seconds";
        }
    }

    internal static ProcessStartInfo StartInfo(string program, string command, TaskDirectory directory) =>
        ChildProcess.Helper(
            program, [command, directory.Path], Settings, Environment.GetEnvironmentVariable("DOTNET_ROOT"));
}
