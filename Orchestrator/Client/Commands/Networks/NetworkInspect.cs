namespace Orchestrator.Client.Commands.Networks;

internal static class NetworkInspect
{
    public static CliCommand Build() => new("network inspect", "Show the details of networks.", RunAsync)
    {
        Examples =
        [
            "swarmnet network inspect --pretty my_net",
            "swarmnet network inspect my_net --format '{{(index .IPAM.Config 0).Subnet}}'",
        ],
        Names = NetworkClient.Kind,
        Flags =
        [
            .. InspectRun.Flags("{{.Driver}}"),
            Flag.Switch("--verbose", "Include the services and tasks on all nodes", "-v"),
        ],
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var verbose = run.IsOn("--verbose") || run.IsOn("--pretty");
        return InspectRun.ShowAsync(
            run,
            name => NameSearch.WithHintAsync(run, NetworkClient.Kind, name, (id, token) =>
                run.Api.InspectNetworkAsync(id, verbose, token), ct),
            network => PrettyNetwork.Write(run.Out, network, run.Now));
    }
}
