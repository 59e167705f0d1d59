using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Determines which nodes a route table change affects. Pure.</summary>
internal sealed class RouteImpact(Routes before, RouteTable after)
{
    /// <summary>Anything but the services has changed. That includes standalone containers: they are on attachable
    /// networks, which are sent to every node.</summary>
    private readonly bool _affectsAll = !before.AreSameAs(after.Routes with { Services = before.Services });

    private readonly ImmutableArray<ServiceRoutes> _services =
    [
        .. MapDifference.Between(before.Services, after.Routes.Services)
            .SelectMany(change => new[] { change.Before, change.After })
            .OfType<ServiceRoutes>(),
    ];

    public bool Affects(NodeId node)
    {
        if (_affectsAll)
            return true;
        var networks = _services.IsEmpty ? [] : after.NetworksFor(node);
        return _services.Any(service => service.IsVisibleTo(networks));
    }
}
