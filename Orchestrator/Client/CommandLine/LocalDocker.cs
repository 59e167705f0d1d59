using System.ComponentModel;
using System.Diagnostics;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.CommandLine;

/// <summary>Runs the user's <c>docker</c> command, which knows their contexts, builders and credentials.</summary>
internal static class LocalDocker
{
    /// <param name="output">receives the standard output; standard error goes to the user</param>
    public static async Task<int> RunAsync(DockerCall call, Stream output, CancellationToken ct)
    {
        var start = ChildProcess.Piped("docker", call.Arguments, inheritsErrors: true);
        foreach (var (name, value) in call.Variables ?? [])
            start.Environment[name] = value;
        using var process = Start(
            start, where: null, fix: "Install the Docker CLI, or push an archive: swarmnet image push --input FILE");
        return await process.RunAsync("", token => process.Output.BaseStream.CopyToAsync(output, token), ct);
    }

    /// <summary>Starts docker or one of its credential helpers, which may not be installed.</summary>
    public static ChildProcess Start(ProcessStartInfo start, string? where, string fix)
    {
        try
        {
            return ChildProcess.Start(start);
        }
        catch (Win32Exception e)
        {
            throw new CliException(ExitCode.Failed, $"cannot run {start.FileName}: {e.Message}", where, fix);
        }
    }
}

internal sealed record DockerCall(string[] Arguments, IEnumerable<KeyValuePair<string, string>>? Variables = null);
