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

    private static Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var verbose = cli.IsOn("--verbose") || cli.IsOn("--pretty");
        return InspectRun.ShowAsync(
            cli,
            name => NameSearch.WithHintAsync(cli, NetworkClient.Kind, name, (id, token) =>
                cli.Api.InspectNetworkAsync(id, verbose, token), ct),
            network => PrettyNetwork.Write(cli.Out, network, cli.Now));
    }
}
