using System.Diagnostics;
using System.Runtime.InteropServices;
using Orchestrator.Primitives;

namespace Orchestrator.Networking.HelperProcess;

/// <summary>The daemon's side of the helper: starts it, finds it again, replaces it, ends it.</summary>
/// <param name="binary">path of this program</param>
public sealed partial class HelperLauncher(HelperOptions options, string binary, TimeProvider time)
{
    private const int LongestComplaint = 4096;
    private const int SignalTerm = 15;
    private const int SignalKill = 9;
    private const string Folders = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    /// <summary>A small heap, one garbage collector, no diagnostics server, no tiers of compilation.</summary>
    private static readonly (string Name, string Value)[] Settings =
    [
        ("DOTNET_gcServer", "0"), ("DOTNET_gcConcurrent", "0"), ("DOTNET_GCgen0size", "80000"),
        ("DOTNET_GCConserveMemory", "7"), ("DOTNET_TieredCompilation", "0"), ("DOTNET_TieredPGO", "0"),
        ("DOTNET_EnableDiagnostics", "0"), ("DOTNET_DbgEnableMiniDump", "0"),
    ];

    /// <summary>
    /// Returns when a helper of this binary serves this router: the one that is there, or another one, which takes its
    /// place without missing a question. Cheap when there is nothing to do.
    /// </summary>
    /// <exception cref="NetworkException">it does not start</exception>
    public async Task EnsureAsync(CancellationToken ct)
    {
        var kind = Kind();
        if (HelperRecord.Load(options.RecordFile) is { Lives: true } record && record.Kind == kind
            && (options.Plugin.Length == 0 || File.Exists(options.Plugin)))
            return;
        ct.ThrowIfCancellationRequested();
        Directory.CreateDirectory(options.Directory);
        var complaint = await StartAsync(kind);
        if (HelperRecord.Load(options.RecordFile) is not { Lives: true } started || started.Kind != kind)
            throw new NetworkException($"the network helper failed to start: {complaint.Trim()}");
    }

    /// <summary>The node leaves its cluster. Returns when the helper has ended, if there was one.</summary>
    public async Task EndAsync()
    {
        await EndAsync(HelperRecord.Load(options.RecordFile), time);
        foreach (var left in new[] { options.RecordFile, options.Plugin }.Where(File.Exists))
            File.Delete(left);
    }

    /// <summary>It answers what it was asked before; one that does not end is killed.</summary>
    internal static async Task EndAsync(HelperRecord? helper, TimeProvider time)
    {
        if (helper is not { Lives: true } || helper.Pid == Environment.ProcessId)
            return;
        _ = Kill(helper.Pid, SignalTerm);
        var start = time.GetTimestamp();
        while (helper.Lives)
        {
            if (time.GetElapsedTime(start) > EndPatience)
                _ = Kill(helper.Pid, SignalKill);
            await Task.Delay(Look, time, CancellationToken.None);
        }
    }

    /// <summary>A router that was made anew has another inode; the helper's sockets are in the one before.</summary>
    private string Kind()
    {
        var parts = $"{FileStamp.Of(binary)} {FileStamp.Of(options.Router)?.Inode} {options}";
        return StableHash.Of(parts).ToString("x16");
    }

    /// <summary>
    /// Completes when it serves or has ended. Nobody cancels it: a helper that was left while it started would be known
    /// to nobody until it has written its record.
    /// </summary>
    /// <returns>what it complained of; empty as a rule</returns>
    private async Task<string> StartAsync(string kind)
    {
        using var patience = new CancellationTokenSource(StartPatience, time);
        using var process = Process.Start(StartInfo(kind))
            ?? throw new NetworkException($"cannot start {binary}");
        process.StandardInput.Close();
        try
        {
            // It closes both when it serves, and writes nothing unless it fails.
            var complaint = new char[LongestComplaint];
            var length = await process.StandardError.ReadBlockAsync(complaint, patience.Token);
            await process.StandardOutput.ReadToEndAsync(patience.Token);
            return new string(complaint, 0, length);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            return $"no response within {StartPatience.TotalSeconds} seconds";
        }
    }

    private ProcessStartInfo StartInfo(string kind)
    {
        var start = new ProcessStartInfo(binary, options.Arguments(kind))
        {
            WorkingDirectory = "/",
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // Nothing of the daemon's environment but where its runtime is, when it is not a self-contained file.
        var root = Environment.GetEnvironmentVariable("DOTNET_ROOT");
        start.Environment.Clear();
        start.Environment["PATH"] = Folders;
        if (root is { Length: > 0 })
            start.Environment["DOTNET_ROOT"] = root;
        foreach (var (name, value) in Settings)
            start.Environment[name] = value;
        return start;
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int pid, int signal);
}
