using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>Runs the host's programs for networks: <c>ip</c>, <c>nft</c>, <c>conntrack</c>, <c>sysctl</c>.</summary>
public sealed class NetworkTools(TimeProvider time)
{
    internal static readonly ImmutableArray<string> Nft = ["nft", "-f", "-"];

    private const int MaxErrorLength = 2000;
    private static readonly TimeSpan RunTimeout = TimeSpan.FromSeconds(30);

    /// <param name="netns">the path of the network namespace that it runs in; empty for the current one</param>
    /// <returns>its standard output, after <paramref name="input"/> was sent to its standard input</returns>
    /// <exception cref="NetworkException">the program is missing, fails, or times out</exception>
    public Task<string> RunAsync(string netns, ImmutableArray<string> command, string input, CancellationToken ct) =>
        RunAfterAsync(Task.CompletedTask, netns, command, input, ct);

    internal Task<string> RunAsync(string netns, ImmutableArray<string> command, CancellationToken ct) =>
        RunAsync(netns, command, input: "", ct);

    /// <returns>its standard output; null if the program is missing, fails, or times out</returns>
    internal async Task<string?> TryRunAsync(
        string netns, ImmutableArray<string> command, string input, CancellationToken ct)
    {
        try
        {
            return await RunAsync(netns, command, input, ct);
        }
        catch (NetworkException)
        {
            return null;
        }
    }

    /// <summary>Runs an nftables script as one transaction, unless the script is empty.</summary>
    internal Task NftAsync(string netns, string script, CancellationToken ct) =>
        script.Length == 0 ? Task.CompletedTask : RunAsync(netns, Nft, script, ct);

    /// <summary>Runs <c>ip</c>, <c>tc</c> or <c>bridge</c> with one command per line, unless there is none.</summary>
    internal Task BatchAsync(string netns, string program, string commands, CancellationToken ct) =>
        commands.Length == 0 ? Task.CompletedTask : RunAsync(netns, [program, "-batch", "-"], commands, ct);

    /// <summary>Starts the program at once, but sends its input only after <paramref name="earlier"/>.</summary>
    /// <inheritdoc cref="RunAsync(string, ImmutableArray{string}, string, CancellationToken)"/>
    public async Task<string> RunAfterAsync(
        Task earlier, string netns, ImmutableArray<string> command, string input, CancellationToken ct)
    {
        // A child inherits the network namespace of the starting thread, so no wrapper is needed.
        using var process = NamespaceThread.Call(netns, () => Start(command));
        await earlier;
        var result = await process.CaptureAsync(input, RunTimeout, time, ct)
            ?? throw new NetworkException($"{command[0]} did not finish within {RunTimeout.TotalSeconds} seconds");
        return result.ExitCode == 0 ? result.Output : throw Failed(command, result.Errors);
    }

    private static ChildProcess Start(ImmutableArray<string> command)
    {
        var start = ChildProcess.Piped(command[0], command.Skip(1));
        start.Environment.Clear();
        start.Environment["PATH"] = ChildProcess.DefaultPath;
        start.Environment["LC_ALL"] = "C";
        try
        {
            return ChildProcess.Start(start);
        }
        catch (Win32Exception e) when (e.NativeErrorCode == Errno.ENOENT)
        {
            throw Missing(command[0]);
        }
        catch (Win32Exception e)
        {
            throw new NetworkException($"cannot run {command[0]}: {e.Message}", e);
        }
    }

    private static NetworkException Failed(ImmutableArray<string> command, string stderr)
    {
        var text = stderr.Trim();
        return new NetworkException(
            $"{command[0]}: {(text.Length > MaxErrorLength ? text[..MaxErrorLength] + " …" : text)}");
    }

    private static NetworkException Missing(string program)
    {
        var package = program switch
        {
            "ip" or "bridge" or "tc" => "iproute2",
            "nft" => "nftables",
            "sysctl" => "procps",
            _ => program,
        };
        return new NetworkException($"the program {program} is missing on this host: install the package {package}");
    }
}
