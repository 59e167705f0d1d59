using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Reduces a service to the fields that nodes need for DNS, load balancing and proxying. Pure.</summary>
internal static class RoutedServices
{
    /// <param name="effective">the service as the gateway serves it: see <see cref="BackendRouting.Union"/></param>
    /// <returns>null if the service is on no network</returns>
    public static RoutedService? Of(StateSnapshot state, Service service, Service effective)
    {
        var networks = state.NetworksOf(service.Spec).AddRange(FormerNetworks.Of(state, service));
        // Old tasks may be on the ingress network for a domain or port that the spec no longer has.
        var hasOnlyOldRoutes =
            GatewayOptions.Domains.IsSet(effective.Spec) && !GatewayOptions.Domains.IsSet(service.Spec);
        if (networks.IsEmpty && !hasOnlyOldRoutes && effective.IngressPorts.Length == service.IngressPorts.Length)
            return null;
        NetworkAttachment[] attachments =
            [.. SpecsOfOldTasks(state, service).Prepend(service.Spec).SelectMany(spec => spec.Template.Networks)];
        return new RoutedService
        {
            Id = service.Id,
            Name = service.Spec.Name,
            Namespace = service.Namespace,
            Endpoints = [.. networks.Select(network => EndpointOf(service, network, attachments))],
            Ports = effective.IngressPorts,
            BySource = ServiceOptions.BalanceBySource.Of(service.Spec), // session affinity by client IP
            Stack = service.Spec.Labels.GetValueOrDefault(StackLabels.Namespace, ""),
            PublishesNotReady = ServiceOptions.PublishNotReady.Of(service.Spec),
            IsSingle = SingleReplicas.IsSingle(state, service),
            Hostname = TaskAliases.SharedHostnameOf(state, service),
            Http = HttpServices.Of(state, effective),
            Policy = NetworkPolicies.Of(state, service),
            Primary = service.PrimaryAddresses.IsEmpty ? null : Primaries.Of(state, service.Id)?.Id,
        };
    }

    /// <summary>Adjusts a service that has no ready task. The nodes either hold new TCP connections until there is one,
    /// or DNS returns the task that is starting.</summary>
    public static RoutedService WithoutReadyTask(StateSnapshot state, Service service, RoutedService routed)
    {
        var starting = SingleReplicas.StartingTaskOf(state, service);
        return HoldsConnections(state, service, starting)
            ? routed with { HoldsConnections = true }
            : routed with { Starting = starting };
    }

    /// <summary>Connections are held during a planned outage, which is the downtime of an update, drain, move or
    /// backup. But a starting task may need connections to become healthy: from a proxy through which its health check
    /// goes, or from the other members of its database cluster.</summary>
    private static bool HoldsConnections(StateSnapshot state, Service service, TaskId? starting)
    {
        if (starting is not { } id)
            return PlannedOutages.QueuesConnections(state, service);
        if (state.Task(id)!.Status.Detected is { Listening.IsEmpty: false })
            return false;
        return PlannedOutages.QueuesConnections(state, service) && ServiceGroups.OthersOf(state, service).IsEmpty;
    }

    /// <summary>The tasks of an earlier version keep their aliases until they stop. An update of aliases alone replaces
    /// no task, so the newest spec of each version counts.</summary>
    private static IEnumerable<ServiceSpec> SpecsOfOldTasks(StateSnapshot state, Service service) =>
        state.TasksOf(service.Id).Values
            .Where(task => task.Revision != service.TemplateRevision && task.Status.State.HoldsResources())
            .DistinctBy(task => task.Revision).OrderBy(task => task.Revision).Select(state.SpecOf)
            .Select(original => state.RevisionsOf(service.Id).Select(revision => revision.Spec)
                .Last(spec => TemplateIdentity.AreSameVersion(original, spec)));

    private static RoutedEndpoint EndpointOf(Service service, SwarmNetwork network, NetworkAttachment[] attachments)
    {
        var address = service.VirtualAddresses.FirstOrDefault(known => known.Network == network.Id);
        var aliases = attachments.Where(joined => joined.Network == network.Key).SelectMany(joined => joined.Aliases);
        return new RoutedEndpoint
        {
            Network = network.Id,
            Address = address?.Address ?? "",
            Address6 = address?.Address6 ?? "",
            Aliases = [.. aliases.Distinct()],
            PrimaryAddress = service.PrimaryAddresses.FirstOrDefault(known => known.Network == network.Id),
        };
    }
}
