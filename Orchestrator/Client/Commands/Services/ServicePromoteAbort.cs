namespace Orchestrator.Client.Commands.Services;

internal static class ServicePromoteAbort
{
    public static CliCommand BuildPromote() => Build(
        "promote", "Continue an update that is paused or is waiting after its canary tasks (--update-canary).",
        ConvergenceOptions.ChangeAndWatch(
            (cli, service, ct) => cli.Api.PromoteUpdateAsync(service, ct), isRollback: false));

    public static CliCommand BuildAbort() => Build(
        "abort", "Cancel an update that is in progress or paused, and roll all tasks back.",
        ConvergenceOptions.ChangeAndWatch(AbortAsync, isRollback: true));

    private static CliCommand Build(string verb, string summary, Func<Invocation, CancellationToken, Task<int>> run) =>
        new($"service {verb}", summary, run)
    {
        Examples = [$"swarmnet service {verb} web"],
        NameArgument = ServiceClient.Kind,
        Flags = ConvergenceOptions.Flags(),
    };

    private static async Task AbortAsync(Invocation cli, ServiceDto service, CancellationToken ct) =>
        cli.Warn((await cli.Api.AbortUpdateAsync(service, ct))?.Warnings);
}
