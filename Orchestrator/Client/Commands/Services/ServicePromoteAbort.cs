namespace Orchestrator.Client.Commands.Services;

internal static class ServicePromoteAbort
{
    public static CliCommand BuildPromote() => Build(
        "promote", "Continue an update that is paused or is waiting after its canary tasks (--update-canary).",
        isAbort: false);

    public static CliCommand BuildAbort() => Build(
        "abort", "Cancel an update that is in progress or paused, and roll all tasks back.",
        isAbort: true);

    private static CliCommand Build(string verb, string summary, bool isAbort) =>
        new($"service {verb}", summary, (cli, ct) => RunAsync(cli, isAbort, ct))
    {
        Examples = [$"swarmnet service {verb} web"],
        NameArgument = ServiceClient.Kind,
        Flags = ConvergenceOptions.Flags(),
    };

    private static async Task<int> RunAsync(Invocation cli, bool isAbort, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(cli);
        var service = await NameSearch.ServiceAsync(cli, cli.Arguments[0], ct);
        if (isAbort)
            ServiceUpdateCalls.Warn(cli, (await cli.Api.AbortUpdateAsync(service, ct))?.Warnings);
        else
            await cli.Api.PromoteUpdateAsync(service, ct);
        cli.Out.WriteLine(cli.Arguments[0]);
        return await ConvergenceOptions.WatchAsync(cli, service.Id, isAbort, ct);
    }
}
