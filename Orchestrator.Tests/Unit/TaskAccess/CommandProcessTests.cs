using System.Diagnostics;
using Orchestrator.NodeAgent.Runtime.Processes;
using Orchestrator.NodeAgent.Runtime.TaskAccess;

namespace Orchestrator.Tests.Unit.TaskAccess;

internal sealed class CommandProcessTests
{
    [TestCase("dash", "sleep 600", true)]
    [TestCase("dash", "true | sleep 600", true)]
    [TestCase("dash", "trap : INT; sleep 600", false)]
    [TestCase("bash", "sleep 600", false)]
    public async Task An_ended_shell_runs_no_further_command(string shell, string script, bool reapsItsChild)
    {
        // A test run in the background inherits ignored signals.
        using var process = Process.Start(new ProcessStartInfo("env", ["--default-signal", shell, "-c", $"{script}; echo next"])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        await Eventually.True("the child", () => ProcFiles.Descendants(process.Id)
            .Exists(child => ProcFiles.TryRead($"/proc/{child.Pid}/comm") == "sleep\n"));

        await new CommandProcess(ProcFiles.Read(process.Id)!.Value).StopAsync(TimeProvider.System);

        Assert.That(await process.StandardOutput.ReadToEndAsync(), Is.Empty);
        Assert.That(await process.StandardError.ReadToEndAsync(), reapsItsChild ? Does.Contain("Hangup") : Is.Empty);
    }
}
