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

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var filters = cli.Filters("label", "label!", "until")
            .Select(pair => pair.Key == "until" ? new(pair.Key, cli.Time("--filter", pair.Value)) : pair).ToList();
        if (!cli.IsOn("--force"))
            await Confirmation.PromptAsync(
                cli, "This removes all networks that are not used by a service or container. Continue?", ct);
        var report = await cli.Api.PruneNetworksAsync(FilterSyntax.ToJson(filters), ct);
        if (report.NetworksDeleted is not { Count: > 0 } names)
        {
            var reason = filters.Count > 0 ? "No unused network matches the filters" : "Every network is in use";
            cli.Error.WriteLine($"{reason}: nothing was removed.");
            return;
        }
        cli.Out.WriteLine("Deleted Networks:");
        foreach (var name in names)
            cli.Out.WriteLine(name);
    }
}
