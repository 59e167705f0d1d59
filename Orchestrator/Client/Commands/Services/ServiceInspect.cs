using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceInspect
{
    public static CliCommand Build() => new("service inspect", "Show the details of services.", RunAsync)
    {
        Examples =
        [
            "swarmnet service inspect --pretty web",
            "swarmnet service inspect web --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}'",
        ],
        Names = ServiceClient.Kind,
        Flags = InspectRun.Flags("{{.Spec.Name}}"),
    };

    private static Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var networks = new Dictionary<string, string>(StringComparer.Ordinal);
        IReadOnlyList<ServiceNameDto> names = [];
        return InspectRun.ShowAsync(
            cli,
            async name =>
            {
                var document = await NameSearch.WithHintAsync(
                    cli, ServiceClient.Kind, name, cli.Api.InspectServiceAsync, ct);
                var hasNetworks = document.Json["Endpoint"]?["VirtualIPs"] is not null
                    || document.Json["Spec"]?["TaskTemplate"]?["Networks"] is not null;
                if (cli.IsOn("--pretty") && hasNetworks && networks.Count == 0)
                {
                    foreach (var network in await cli.Api.ListNetworksAsync(null, ct))
                        networks[network.Id] = network.Name;
                    names = await cli.Api.ListVisibleServiceNamesAsync(null, ct);
                }
                return document;
            },
            service =>
            {
                PrettyService.Write(cli.Out, service, id => networks.GetValueOrDefault(id, id), cli.Now);
                new PrettyText(cli.Out).List("Service Names", names
                    .Where(name => name.Spec.Services!.Select(SlotTargets.ServiceOf)
                        .Contains(service.Spec.Name, StringComparer.OrdinalIgnoreCase))
                    .Select(ServiceNameCommands.Summary));
            });
    }
}
