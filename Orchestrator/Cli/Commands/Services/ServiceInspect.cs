using System.Text.Json;
using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Services;

internal static class ServiceInspect
{
    public static CliCommand Build() => new("service inspect", "Show everything about services.", RunAsync)
    {
        Examples =
        [
            "swarmnet service inspect --pretty web",
            "swarmnet service inspect web --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}'",
        ],
        Names = ArgumentKind.Service,
        Flags = InspectRun.Flags("{{.Spec.Name}}"),
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var networks = new Dictionary<string, string>(StringComparer.Ordinal);
        return InspectRun.ShowAsync(
            run,
            async name =>
            {
                var json = await NameSearch.ServiceJsonAsync(run, name, ct);
                var hasNetworks = json["Endpoint"]?["VirtualIPs"] is not null
                    || json["Spec"]?["TaskTemplate"]?["Networks"] is not null;
                if (run.IsOn("--pretty") && hasNetworks && networks.Count == 0)
                    foreach (var network in await NameSearch.NetworksAsync(run, null, ct))
                        networks[network.Id] = network.Name;
                return json;
            },
            TemplateSchema.Of(WireJson.Default.ServiceDto),
            json => PrettyService.Write(
                run.Out, json.Deserialize(WireJson.Default.ServiceDto)!, id => networks.GetValueOrDefault(id, id),
                run.Now));
    }
}
