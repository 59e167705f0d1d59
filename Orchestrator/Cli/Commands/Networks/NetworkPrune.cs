using Orchestrator.Cli.Syntax;

namespace Orchestrator.Cli.Commands.Networks;

internal static class NetworkPrune
{
    public static CliCommand Build() => new(
        "network prune", "Remove all networks that nobody uses; the one of published ports stays.", RunAsync)
    {
        Examples = ["swarmnet network prune --force", "swarmnet network prune --filter until=24h"],
        Flags =
        [
            Flag.List("--filter", "Only what matches, key=value: label, label!, until", "filter"),
            Flag.Switch("--force", "Do not ask first", "-f"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var filters = FilterSyntax.ToJson(run.Filters("label", "label!", "until"));
        if (!run.IsOn("--force"))
            await Confirmation.AskAsync(
                run, "This removes all networks that no service and no container uses. Go on?", ct);
        var removed = await run.Api.PruneNetworksAsync(filters, ct);
        if (removed.NetworksDeleted is not { Count: > 0 } names)
        {
            run.Error.WriteLine("Every network is in use: nothing was removed.");
            return ExitCode.Ok;
        }
        run.Out.WriteLine("Deleted Networks:");
        foreach (var name in names)
            run.Out.WriteLine(name);
        return ExitCode.Ok;
    }
}
