using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Legacy;

/// <summary>
/// Versions before 0.4 ignore <c>container_name</c> and <c>links</c>, and replace tasks for a new alias.
/// Existing services get these aliases only after the upgrade, so that an unchanged file restarts nothing.
/// </summary>
internal static class LegacyAliases
{
    public static async Task<StackPlan> OmitAsync(
        Invocation cli, StackPlan plan, StackState state, CancellationToken ct)
    {
        var stored = state.Services.ToDictionary(service => service.Spec.Name ?? "", StringComparer.Ordinal);
        var added = plan.Services.Select(item => Added(item, stored.GetValueOrDefault(item.Spec.Name!))).ToList();
        if (added.TrueForAll(aliases => aliases.Length == 0)
            || (await cli.Api.GetFeaturesAsync(ct)).ClusterFormat >= Formats.DataSafety)
            return plan;
        cli.Error.WriteLine("Warning: these names from container_name and links are not added to DNS, because an older "
            + $"manager would replace tasks for them: {string.Join(", ", added.SelectMany(aliases => aliases))}. "
            + "Upgrade all managers, and deploy again.");
        return plan with { Services = [.. plan.Services.Zip(added, Without)] };
    }

    private static string[] Added(PlannedService service, ServiceDto? before)
    {
        if (before is null)
            return [];
        // The implied aliases follow the stated ones and the service's key.
        var implied = NetworksOf(service.Spec)
            .SelectMany(network => (network.Aliases ?? []).SkipWhile(alias => alias != service.Key).Skip(1));
        return [.. implied.Except(NetworksOf(before.Spec).SelectMany(network => network.Aliases ?? []))];
    }

    private static PlannedService Without(PlannedService service, string[] aliases)
    {
        if (aliases.Length == 0)
            return service;
        var networks = NetworksOf(service.Spec).Select(
            network => network with { Aliases = network.Aliases?.Where(alias => !aliases.Contains(alias)).ToList() });
        var template = service.Spec.TaskTemplate! with { Networks = [.. networks] };
        return service with { Spec = service.Spec with { TaskTemplate = template } };
    }

    private static IReadOnlyList<NetworkAttachmentDto> NetworksOf(ServiceSpecDto spec) =>
        spec.TaskTemplate?.Networks ?? [];
}
