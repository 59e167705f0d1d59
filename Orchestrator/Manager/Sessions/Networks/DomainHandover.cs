using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>
/// A deployment moves a domain with two requests: one service releases it, and another takes it. Nodes keep the first
/// service's routes in between, so that no visitor gets 404. Pure.
/// </summary>
internal static class DomainHandover
{
    /// <summary>A domain that no service takes is served for this long.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <param name="told">the service's row in the table of <paramref name="before"/></param>
    public static bool IsPending(ServiceRoutes? told, StateSnapshot before, StateSnapshot state)
    {
        if (told?.Service is not { Id: var id, Http.Routes: { IsEmpty: false } routes }
            || state.Service(id) is not { } service || !service.Spec.Labels.ContainsKey(StackLabels.Namespace))
            return false;
        // Changes of tasks and ports cannot wait.
        if (!ReferenceEquals(before.TasksOf(id), state.TasksOf(id))
            || !before.Service(id)!.IngressPorts.SequenceEqual(service.IngressPorts))
            return false;
        var index = RouteIndex.Of(state);
        var owners = routes.Select(route => index.OwnerOf(route.Host, route.Path)).OfType<Service>().ToList();
        var hasNewRoute = GatewayOptions.RoutesOf(service.Spec).Count() > owners.Count;
        return owners.Count < routes.Length && owners.TrueForAll(owner => owner.Id == id) && !hasNewRoute;
    }
}
