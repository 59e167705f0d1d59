namespace Orchestrator.Client.Commands.Services;

internal static class ServiceRollback
{
    public static CliCommand Build() => new(
        "service rollback", "Roll a service back to its previous revision or to an earlier one.",
        ConvergenceOptions.ChangeAndWatch(RollBackAsync, isRollback: true))
    {
        Examples = ["swarmnet service rollback web", "swarmnet service rollback --to 3 web"],
        NameArgument = ServiceClient.Kind,
        Flags =
        [
            .. ConvergenceOptions.Flags(),
            Flag.Text("--to", "Revision to roll back to; see swarmnet service history", "revision"),
        ],
    };

    private static async Task RollBackAsync(Invocation cli, ServiceDto service, CancellationToken ct)
    {
        if (cli.Count("--to") is { } revision)
            cli.Warn((await cli.Api.RollBackServiceAsync(service, revision, ct))?.Warnings);
        else
            await ServiceUpdateCalls.UpdateAsync(cli, service, rollback: true, auth: null, ct);
    }
}
