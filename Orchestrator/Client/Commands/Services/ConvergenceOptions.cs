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
        Invocation cli, string service, bool isRollback, CancellationToken ct, bool scales = false)
    {
        if (cli.IsOn("--detach"))
            return ExitCode.Ok;
        await cli.Out.FlushAsync(ct);
        var printer = cli.IsOn("--quiet") ? null : ProgressPrinter.For(cli.Context);
        return await new ConvergenceWatcher(cli, printer) { AwaitsReplicas = scales }
            .WatchAsync(service, isRollback, Timeout(cli), ct);
    }

    /// <summary>Commands call this before any request, so that an invalid value changes nothing.</summary>
    public static TimeSpan? Timeout(Invocation cli) =>
        cli.Parse("--timeout", DurationSyntax.ParseNanoseconds) is { } nanoseconds
            ? TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick)
            : null;
}
