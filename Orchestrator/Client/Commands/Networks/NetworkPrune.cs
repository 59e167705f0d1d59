using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Networks;

internal static class NetworkPrune
{
    public static CliCommand Build() => new(
        "network prune", "Remove all unused networks except the ingress network.", RunAsync)
    {
        Examples = ["swarmnet network prune --force", "swarmnet network prune --filter until=24h"],
        Flags =
        [
            Flag.List("--filter", "Filter by key=value: label, label!, until", "filter"),
            Flag.Switch("--force", "Do not prompt for confirmation", "-f"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var filters = FilterSyntax.ToJson(run.Filters("label", "label!", "until"));
        if (!run.IsOn("--force"))
            await Confirmation.PromptAsync(
                run, "This removes all networks that are not used by a service or container. Continue?", ct);
        if ((await run.Api.PruneNetworksAsync(filters, ct)).NetworksDeleted is not { Count: > 0 } names)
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
