using System.Diagnostics;

namespace Orchestrator.Runtime.Processes;

/// <summary>Starts the shim of a task.</summary>
internal sealed class ShimLauncher(ProcessRuntimeOptions options, TimeProvider time)
{
    private const int LongestComplaint = 4096;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly byte[] Go = [(byte)'g'];

    /// <summary>
    /// A small heap, no diagnostics server, no tiers of compilation and no profiling: about 5 MB of memory of its own
    /// for each task; the other 25 MB of its resident set are the binary's pages, which all shims share.
    /// </summary>
    private static readonly (string Name, string Value)[] Settings =
    [
        ("DOTNET_gcServer", "0"), ("DOTNET_gcConcurrent", "0"), ("DOTNET_GCHeapHardLimit", "2000000"),
        ("DOTNET_GCgen0size", "80000"), ("DOTNET_TieredCompilation", "0"), ("DOTNET_TieredPGO", "0"),
        ("DOTNET_EnableDiagnostics", "0"), ("DOTNET_DbgEnableMiniDump", "0"),
    ];

    /// <summary>Completes when the shim has started the task or has failed to: its files tell which.</summary>
    /// <returns>what the shim complained of; empty as a rule</returns>
    /// <exception cref="RuntimeException">the task cannot join its networks; it was not started</exception>
    internal async Task<string> LaunchAsync(TaskDirectory directory, ProcessPlan plan, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        using var process = Process.Start(StartInfo(options.SelfPath, "task-shim", directory))
            ?? throw new RuntimeException(RuntimeFailure.Unavailable, $"cannot start {options.SelfPath}");
        try
        {
            // A shim whose task is to join networks waits for a word. When this ends without one, however, it ends too.
            await using var word = process.StandardInput;

            // The shim closes both when the task runs; it writes nothing more unless it crashes.
            var complaint = ReadAsync(process.StandardError, either.Token);
            if (await process.StandardOutput.ReadLineAsync(either.Token) is { } thread)
            {
                patience.CancelAfter(Timeout.InfiniteTimeSpan);
                await options.JoinNetworks(plan.Owner, int.Parse(thread), plan.Space.Attachments, ct);
                patience.CancelAfter(Patience);
                await word.BaseStream.WriteAsync(Go, either.Token);
            }
            await process.StandardOutput.ReadToEndAsync(either.Token);
            return await complaint;
        }
        catch (IOException)
        {
            return "the supervisor of the task was killed"; // before it took the word
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return $"the supervisor of the task did not respond within {Patience.TotalSeconds} seconds";
        }
    }

    private static async Task<string> ReadAsync(StreamReader errors, CancellationToken ct)
    {
        var text = new char[LongestComplaint];
        return new string(text, 0, await errors.ReadBlockAsync(text, ct)).Trim();
    }

    internal static ProcessStartInfo StartInfo(string program, string command, TaskDirectory directory)
    {
        var start = new ProcessStartInfo(program, [command, directory.Path])
        {
            WorkingDirectory = "/",
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // Nothing of the daemon's environment but where its runtime is, when it is not a self-contained file.
        var root = Environment.GetEnvironmentVariable("DOTNET_ROOT");
        start.Environment.Clear();
        start.Environment["PATH"] = ProgramPath.Default;
        if (root is { Length: > 0 })
            start.Environment["DOTNET_ROOT"] = root;
        foreach (var (name, value) in Settings)
            start.Environment[name] = value;
        return start;
    }
}
