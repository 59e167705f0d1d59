using System.Globalization;
using System.Text;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>The ingress proxy's process and recent failures, in a file that daemon and network helper share.</summary>
/// <param name="Pid">0 if none runs</param>
/// <param name="Fingerprint">see <see cref="ProxyLaunch.Fingerprint"/></param>
/// <param name="AttemptedAt">the time of the last start, measured from the host's boot</param>
/// <param name="Failures">consecutive starts that failed or were followed by an early exit</param>
/// <param name="Error">empty unless the proxy needs the user's attention</param>
internal sealed record ProxyRecord(int Pid, string Fingerprint, TimeSpan AttemptedAt, int Failures, string Error)
{
    private const int CrashLoopFailures = 3;

    /// <summary>One page, so that a write is atomic.</summary>
    private const int FileBytes = 4096;

    private static readonly TimeSpan StableAfter = TimeSpan.FromSeconds(10);
    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30), Jitter: 0);

    internal static ProxyRecord None { get; } = new(0, "", TimeSpan.Zero, 0, "");

    internal bool HasProcess => Pid != 0;

    internal bool MayStart(TimeSpan now) =>
        Failures < CrashLoopFailures || now - AttemptedAt >= Retry.Delay(Failures - CrashLoopFailures + 1, 0);

    internal ProxyRecord Started(int pid, string fingerprint, TimeSpan now) =>
        new(pid, fingerprint, now, Failures, Failures < CrashLoopFailures ? "" : Error);

    /// <summary>Keeps the PID: if a replacement fails to start, the old proxy remains the current one.</summary>
    internal ProxyRecord NotStarted(string reason, TimeSpan now) =>
        this with { AttemptedAt = now, Failures = Failures + 1, Error = $"the proxy failed to start: {reason}" };

    internal ProxyRecord WithoutFailuresIfStable(TimeSpan now) =>
        now - AttemptedAt >= StableAfter ? this with { Failures = 0, Error = "" } : this;

    internal ProxyRecord Exited(TimeSpan now) => now - AttemptedAt >= StableAfter ? None : this with
    {
        Pid = 0,
        Failures = Failures + 1,
        Error = Failures + 1 < CrashLoopFailures
            ? Error
            : $"the proxy keeps exiting within {StableAfter.TotalSeconds} s of its start",
    };

    internal static ProxyRecord Load(string path) =>
        File.Exists(path)
        && File.ReadAllText(path).TrimEnd('\0').Split('\n', 5)
            is [var pid, var fingerprint, var at, var failures, var error]
        && int.TryParse(pid, CultureInfo.InvariantCulture, out var id)
        && long.TryParse(at, CultureInfo.InvariantCulture, out var ticks)
        && int.TryParse(failures, CultureInfo.InvariantCulture, out var count)
            ? new ProxyRecord(id, fingerprint, TimeSpan.FromTicks(ticks), count, error)
            : None;

    /// <summary>Overwrites the file in place, which still works when <c>/run</c> is full.</summary>
    internal void Save(string path)
    {
        var bytes = Encoding.UTF8.GetBytes(string.Create(
            CultureInfo.InvariantCulture, $"{Pid}\n{Fingerprint}\n{AttemptedAt.Ticks}\n{Failures}\n{Error}"));
        Array.Resize(ref bytes, FileBytes);
        using var file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, bytes, fileOffset: 0);
    }
}
