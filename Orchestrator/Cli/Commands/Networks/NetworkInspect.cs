using System.Text.Json;
using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Networks;

internal static class NetworkInspect
{
    public static CliCommand Build() => new("network inspect", "Show everything about networks.", RunAsync)
    {
        Examples =
        [
            "swarmnet network inspect --pretty my_net",
            "swarmnet network inspect my_net --format '{{(index .IPAM.Config 0).Subnet}}'",
        ],
        Names = ArgumentKind.Network,
        Flags =
        [
            .. InspectRun.Flags("{{.Driver}}"),
            Flag.Switch("--verbose", "With the services and tasks on all nodes", "-v"),
        ],
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var verbose = run.IsOn("--verbose") || run.IsOn("--pretty") ? "true" : null;
        return InspectRun.ShowAsync(
            run,
            name => NameSearch.WithHintAsync(run, "networks", name, path =>
                run.Api.GetJsonAsync(ApiQuery.With(path, ("verbose", verbose)), ct), ct),
            TemplateSchema.Of(WireJson.Default.NetworkDto),
            json => PrettyNetwork.Write(run.Out, json.Deserialize(WireJson.Default.NetworkDto)!, run.Now));
    }
}
