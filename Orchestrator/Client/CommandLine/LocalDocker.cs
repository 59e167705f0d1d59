using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.CommandLine;

/// <summary>Runs the user's <c>docker</c> command, which knows their contexts, builders and credentials.</summary>
internal static class LocalDocker
{
    /// <param name="output">receives the standard output; standard error goes to the user</param>
    public static async Task<int> RunAsync(DockerCall call, Stream output, CancellationToken ct)
    {
        using var process = Start(call);
        return await process.RunAsync("", token => process.Output.BaseStream.CopyToAsync(output, token), ct);
    }

    private static ChildProcess Start(DockerCall call)
    {
        try
        {
            var start = ChildProcess.Piped("docker", call.Arguments, inheritsErrors: true);
            foreach (var (name, value) in call.Variables ?? [])
                start.Environment[name] = value;
            return ChildProcess.Start(start);
        }
        catch (Win32Exception e)
        {
            throw new CliException(
                ExitCode.Failed, $"cannot run docker: {e.Message}", null,
                "Install the Docker CLI, or push an archive: swarmnet image push --input FILE");
        }
    }
}

internal sealed record DockerCall(string[] Arguments, IEnumerable<KeyValuePair<string, string>>? Variables = null);
