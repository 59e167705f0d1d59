namespace Orchestrator.Client.Commands.Services;

internal static class ServiceRollback
{
    public static CliCommand Build() =>
        new("service rollback", "Roll a service back to its previous revision or to an earlier one.", RunAsync)
    {
        Examples = ["swarmnet service rollback web", "swarmnet service rollback --to 3 web"],
        OneName = ServiceClient.Kind,
        Flags =
        [
            .. ConvergenceOptions.Flags(),
            Flag.Text("--to", "Revision to roll back to; see swarmnet service history", "revision"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(run);
        var name = run.Arguments[0];
        var service = await NameSearch.ServiceAsync(run, name, ct);
        if (run.Count("--to") is { } revision)
            ServiceUpdateCalls.Warn(run, (await run.Api.RollBackServiceAsync(service, revision, ct))?.Warnings);
        else
            await ServiceUpdateCalls.UpdateAsync(run, service, rollback: true, auth: null, ct);
        run.Out.WriteLine(name);
        return await ConvergenceOptions.WatchAsync(run, service.Id, isRollback: true, ct);
    }
}
