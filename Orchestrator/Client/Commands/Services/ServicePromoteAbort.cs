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
        new($"service {verb}", summary, (run, ct) => RunAsync(run, isAbort, ct))
    {
        Examples = [$"swarmnet service {verb} web"],
        OneName = ServiceClient.Kind,
        Flags = ConvergenceOptions.Flags(),
    };

    private static async Task<int> RunAsync(Invocation run, bool isAbort, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(run);
        var service = await NameSearch.ServiceAsync(run, run.Arguments[0], ct);
        if (isAbort)
            ServiceUpdateCalls.Warn(run, (await run.Api.AbortUpdateAsync(service, ct))?.Warnings);
        else
            await run.Api.PromoteUpdateAsync(service, ct);
        run.Out.WriteLine(run.Arguments[0]);
        return await ConvergenceOptions.WatchAsync(run, service.Id, isAbort, ct);
    }
}
