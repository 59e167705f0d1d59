using System.ComponentModel;
using System.Diagnostics;

namespace Orchestrator.Cli;

/// <summary>Runs the user's <c>docker</c> command, which knows their contexts, builders and credentials.</summary>
internal static class LocalDocker
{
    /// <param name="output">receives the standard output; standard error goes to the user</param>
    /// <returns>the exit code</returns>
    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, Stream output, CancellationToken ct)
    {
        using var process = Start(arguments);
        try
        {
            process.StandardInput.Close();
            await process.StandardOutput.BaseStream.CopyToAsync(output, ct);
            await process.WaitForExitAsync(ct);
            return process.ExitCode;
        }
        finally
        {
            if (!process.HasExited)
                process.Kill(entireProcessTree: true);
        }
    }

    private static Process Start(IReadOnlyList<string> arguments)
    {
        try
        {
            return Process.Start(new ProcessStartInfo("docker", arguments)
            {
                RedirectStandardInput = true, RedirectStandardOutput = true,
            })!;
        }
        catch (Win32Exception e)
        {
            throw new CliException(
                ExitCode.Failed, $"cannot run docker: {e.Message}", null,
                "Install the Docker CLI, or push an archive: swarmnet image push --input FILE");
        }
    }
}
