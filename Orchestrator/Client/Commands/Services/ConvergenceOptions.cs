using System.CommandLine;
using Orchestrator.Client.Commands.Gateway;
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

    /// <summary>A command that sends one change to the service that it names, and waits for convergence.</summary>
    public static Func<Invocation, CancellationToken, Task<int>> ChangeAndWatch(
        Func<Invocation, ServiceDto, CancellationToken, Task> change, bool isRollback) => async (cli, ct) =>
    {
        Timeout(cli);
        var service = await NameSearch.ServiceAsync(cli, cli.Arguments[0], ct);
        await change(cli, service, ct);
        cli.Out.WriteLine(cli.Arguments[0]);
        var exitCode = await WatchAsync(cli, service.Id, isRollback, ct);
        if (exitCode == ExitCode.Ok)
            await AccessRuleWait.ForServiceAsync(cli, service.Id, ct);
        return exitCode;
    };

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
        cli.Parse("--timeout", DurationSyntax.ParseWithDays) is { } nanoseconds
            ? TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick)
            : null;
}
