using System.CommandLine;
using Orchestrator.Client.Convergence;

namespace Orchestrator.Client.Commands.Services;

internal static class ConvergenceOptions
{
    public static IEnumerable<Option> Flags() =>
    [
        Flag.Switch("--detach", "Return immediately instead of waiting for convergence", "-d"),
        Flag.Switch("--quiet", "Do not show progress while waiting", "-q"),
        Flag.Text("--timeout", "Maximum time to wait for convergence; exits with code 6 on timeout", "duration"),
    ];

    /// <param name="service">id or name</param>
    public static async Task<int> WatchAsync(
        Invocation run, string service, bool isRollback, CancellationToken ct, bool scales = false)
    {
        if (run.IsOn("--detach"))
            return ExitCode.Ok;
        await run.Out.FlushAsync(ct);
        var printer = run.IsOn("--quiet") ? null : ProgressPrinter.For(run.Context);
        return await new ConvergenceWatcher(run, printer) { AwaitsReplicas = scales }
            .WatchAsync(service, isRollback, Timeout(run), ct);
    }

    /// <summary>Commands call this before any request, so that an invalid value changes nothing.</summary>
    public static TimeSpan? Timeout(Invocation run) =>
        run.Parse("--timeout", DurationSyntax.ParseNanoseconds) is { } nanoseconds
            ? TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick)
            : null;
}
