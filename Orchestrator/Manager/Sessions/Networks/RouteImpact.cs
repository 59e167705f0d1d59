using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Determines which nodes a route table change affects. Pure.</summary>
internal sealed class RouteImpact
{
    private readonly RouteTable _after;
    private readonly bool _affectsAll;
    private readonly ImmutableArray<ServiceRoutes> _services;

    public RouteImpact(Routes before, RouteTable after)
    {
        _after = after;
        var (old, now) = (before, after.Routes);
        // Standalone containers are on attachable networks, which are sent to every node.
        _affectsAll = old.DataPort != now.DataPort || !ReferenceEquals(old.Nodes, now.Nodes)
            || !ReferenceEquals(old.Networks, now.Networks) || !ReferenceEquals(old.Containers, now.Containers)
            || !ReferenceEquals(old.Gateway, now.Gateway) || !ReferenceEquals(old.Names, now.Names);
        _services =
        [
            .. MapDifference.Between(old.Services, now.Services)
                .SelectMany(change => new[] { change.Before, change.After })
                .OfType<ServiceRoutes>(),
        ];
    }

    public bool Affects(NodeId node)
    {
        if (_affectsAll)
            return true;
        var networks = _services.IsEmpty ? [] : _after.NetworksFor(node);
        return _services.Any(service => service.IsVisibleTo(networks));
    }
}
