using System.Diagnostics;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Like <c>docker exec</c> for a host process task: same network, environment, directory and user.</summary>
/// <param name="checks">lists the command while it runs; null unless it is a health check or probe</param>
internal sealed class TaskCommand(ProcessPlan plan, int pid, RunningChecks? checks)
{
    /// <summary>On timeout, kills the command and its descendants.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">there is no such program</exception>
    internal async Task<ExecResult> RunAsync(
        ImmutableArray<string> command, TimeSpan timeout, TimeProvider time, CancellationToken ct)
    {
        using var mounts = plan.Sandbox.IsHost ? null : TaskNamespaces.OpenTrustedMounts(pid);
        using var process = ChildProcess.Start(StartInfo(command, mounts));
        var output = new OutputTail();
        checks?.Add(process.Id, plan.Owner);
        try
        {
            var code = await process.RunAsync("", ReadAsync, timeout, time, ct);
            return new ExecResult(code, output.Text);
        }
        finally
        {
            checks?.Remove(process.Id);
        }

        Task ReadAsync(CancellationToken token) => Task.WhenAll(
            output.AddAllAsync(process.Output.BaseStream, token), output.AddAllAsync(process.Errors.BaseStream, token));
    }

    private ProcessStartInfo StartInfo(ImmutableArray<string> command, SafeFileHandle? mounts)
    {
        var program = ProgramPath.Find(command[0], ProcessPlanner.SearchPathOf(plan.Env), plan.Directory) ?? command[0];
        var nsenter = plan.Sandbox.IsHost ? [] : Nsenter.Prefix(pid, mounts, plan.Directory);
        ImmutableArray<string> argv = [.. nsenter, .. plan.Argv.Take(plan.PrefixLength), program, .. command[1..]];
        var start = ChildProcess.Piped(argv[0], argv[1..]);
        start.WorkingDirectory = plan.Sandbox.IsHost ? plan.Directory : "/";
        start.Environment.Clear();
        foreach (var variable in plan.Env)
            if (variable.Split('=', 2) is [{ Length: > 0 } name, var value])
                start.Environment[name] = value;

        // Processes that the command leaves behind must not be identified as the task's.
        start.Environment.Remove("SWARMNET_TASK_ID");
        return start;
    }
}
