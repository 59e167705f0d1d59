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
        var start = ChildProcess.Piped("docker", call.Arguments, inheritsErrors: call.OnLine is null);
        foreach (var (name, value) in call.Variables ?? [])
            start.Environment[name] = value;
        using var process = Start(
            start, where: null, fix: "Install the Docker CLI, or push an archive: swarmnet image push --input FILE");
        return await process.RunAsync(call.Input ?? "", ReadAsync, ct);

        Task ReadAsync(CancellationToken token) => call.OnLine is { } onLine
            ? Task.WhenAll(ReadLinesAsync(process.Output, onLine, token), ReadLinesAsync(process.Errors, onLine, token))
            : process.Output.BaseStream.CopyToAsync(output, token);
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

    private static async Task ReadLinesAsync(StreamReader reader, Action<string> onLine, CancellationToken ct)
    {
        while (await reader.ReadLineAsync(ct) is { } line)
            onLine(line);
    }
}

internal sealed record DockerCall(string[] Arguments, IEnumerable<KeyValuePair<string, string>>? Variables = null)
{
    public string? Input { get; init; }

    /// <summary>If set, it receives the lines of both outputs instead, possibly concurrently.</summary>
    public Action<string>? OnLine { get; init; }
}
