using System.Diagnostics;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Runtime.Processes;

/// <summary>Runs a command on the host, in a task's network, environment, directory and user.</summary>
/// <param name="pid">of the task</param>
internal sealed class TaskCommand(ProcessPlan plan, int pid)
{
    /// <summary>With all that it has started, it is killed when it takes longer.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">there is no such program</exception>
    internal async Task<CommandEnd> RunAsync(
        ImmutableArray<string> command, TimeSpan limit, TimeProvider time, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        using var mounts = plan.Space.IsHost ? null : TaskSpace.OpenTrustedMounts(pid);
        using var process = Process.Start(StartInfo(command, mounts))
            ?? throw new IOException($"{command[0]} did not start");
        var output = new OutputTail();
        try
        {
            process.StandardInput.Close();
            await Task.WhenAll(
                output.AddAllAsync(process.StandardOutput.BaseStream, either.Token),
                output.AddAllAsync(process.StandardError.BaseStream, either.Token),
                process.WaitForExitAsync(either.Token));
            return new CommandEnd(process.ExitCode, output.Text);
        }
        catch (OperationCanceledException)
        {
            Kill(process);
            ct.ThrowIfCancellationRequested();
            return new CommandEnd(null, output.Text);
        }
    }

    private static void Kill(Process process)
    {
        try
        {
            process.Kill(entireProcessTree: true);
        }
        catch (AggregateException)
        {
            // One of another user, which this daemon may not end.
        }
    }

    private ProcessStartInfo StartInfo(ImmutableArray<string> command, SafeFileHandle? mounts)
    {
        var program = ProgramPath.Find(command[0], ProcessPlanner.PathOf(plan.Env), plan.Directory) ?? command[0];
        var entry = plan.Space.IsHost ? [] : SpaceEntry.Into(pid, mounts, plan.Directory);
        ImmutableArray<string> words = [.. entry, .. plan.Argv.Take(plan.PrefixLength), program, .. command[1..]];
        var start = new ProcessStartInfo(words[0], words[1..])
        {
            WorkingDirectory = plan.Space.IsHost ? plan.Directory : "/",
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        foreach (var variable in plan.Env)
            if (variable.IndexOf('=', StringComparison.Ordinal) is var split and > 0)
                start.Environment[variable[..split]] = variable[(split + 1)..];

        // What a command leaves behind is not the task's to be recognized by.
        start.Environment.Remove("SWARMNET_TASK_ID");
        return start;
    }
}
