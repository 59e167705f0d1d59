using System.Diagnostics;
using System.Runtime.InteropServices;
using Orchestrator.Networking.Linux;

namespace Orchestrator.Networking.HelperProcess;

/// <summary>
/// Starts a process of this program that outlives its parent. It closes its output when it is ready, and writes only
/// the reason for a failure.
/// </summary>
/// <param name="Settings">its environment</param>
internal sealed partial record DetachedProgram(
    string Binary, ImmutableArray<string> Arguments, IReadOnlyList<(string Name, string Value)> Settings)
{
    private const int MaxErrorLength = 4096;
    private const string Folders = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Completes when it is ready or has exited. It cannot be cancelled, because nobody would know of the process.
    /// </summary>
    /// <param name="space">path of its network namespace; empty for our own</param>
    /// <returns>the error is usually empty</returns>
    internal async Task<(int Pid, string Error)> StartAsync(string space, TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(StartLimit, time);
        Process? started = null;
        NamespaceThread.Run(space, () => started = Process.Start(StartInfo()));
        using var process = started ?? throw new NetworkException($"cannot start {Binary}");
        process.StandardInput.Close();
        try
        {
            var error = new char[MaxErrorLength];
            var length = await process.StandardError.ReadBlockAsync(error, timeout.Token);
            await process.StandardOutput.ReadToEndAsync(timeout.Token);
            return (process.Id, new string(error, 0, length).Trim());
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            return (process.Id, $"no response within {StartLimit.TotalSeconds} seconds");
        }
    }

    internal static void Terminate(int pid) => _ = SendSignal(pid, 15);

    internal static void Kill(int pid) => _ = SendSignal(pid, 9);

    private ProcessStartInfo StartInfo()
    {
        var start = new ProcessStartInfo(Binary, Arguments)
        {
            WorkingDirectory = "/",
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // Only the location of the runtime is inherited, which a build that is not self-contained needs.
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
    private static partial int SendSignal(int pid, int signal);
}
