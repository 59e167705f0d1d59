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

    private static Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var networks = new Dictionary<string, string>(StringComparer.Ordinal);
        IReadOnlyList<ServiceNameDto> names = [];
        return InspectRun.ShowAsync(
            run,
            async name =>
            {
                var document = await NameSearch.WithHintAsync(
                    run, ServiceClient.Kind, name, run.Api.InspectServiceAsync, ct);
                var hasNetworks = document.Json["Endpoint"]?["VirtualIPs"] is not null
                    || document.Json["Spec"]?["TaskTemplate"]?["Networks"] is not null;
                if (run.IsOn("--pretty") && hasNetworks && networks.Count == 0)
                {
                    foreach (var network in await run.Api.ListNetworksAsync(null, ct))
                        networks[network.Id] = network.Name;
                    names = await run.Api.ListVisibleServiceNamesAsync(null, ct);
                }
                return document;
            },
            service =>
            {
                PrettyService.Write(run.Out, service, id => networks.GetValueOrDefault(id, id), run.Now);
                new PrettyText(run.Out).List("Service Names", names
                    .Where(name => name.Spec.Services!.Select(SlotTargets.ServiceOf)
                        .Contains(service.Spec.Name, StringComparer.OrdinalIgnoreCase))
                    .Select(ServiceNameCommands.Summary));
            });
    }
}
