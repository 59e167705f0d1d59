namespace Orchestrator.Control.Gateway;

/// <param name="Spec">has the routes that the revision's tasks serve, with their ports and options</param>
public sealed record BackendRevision(ulong Number, ServiceSpec Spec);

/// <summary>Each task of a service (a backend) serves the routes of its own revision, and the gateway serves the union
/// of those routes. Pure.</summary>
/// <remarks>Suppose that an update changes the image, and replaces a.com/v1=80 with a.com/v2=90. Then /v1 reaches only
/// the old tasks on port 80, and ends with them. /v2 reaches only the new tasks on port 90.</remarks>
public sealed class BackendRouting
{
    private readonly StateSnapshot _state;
    private readonly Service _service;

    public BackendRouting(StateSnapshot state, Service service)
    {
        (_state, _service) = (state, service);
        var newest = EffectiveSpecs.Of(state, service);
        NewestRoutes = [.. GatewayOptions.RoutesOf(newest)];
        Revisions = [.. RevisionsInUse(state, service).Select(number => new BackendRevision(number, Derive(number)))];
        HasOldRoutes = Revisions.Any(revision =>
            !NewestRoutes.IsEmpty || RevisionRouting.LastWithDomains(state, service.Id, revision.Number) is not null);
        var routed = Revisions.FirstOrDefault(revision => GatewayOptions.Domains.IsSet(revision.Spec));
        if (routed is null && NewestRoutes.IsEmpty)
            Revisions = [];
        Newest = NewestRoutes.IsEmpty && routed is not null
            ? newest with { Labels = newest.Labels.SetItems(RouteLabels.OfDomains(routed.Spec)) }
            : newest;
        var union = Revisions.IsEmpty ? Newest : UnionSpec();
        Union = ReferenceEquals(union, service.Spec) ? service : service with { Spec = union };
    }

    /// <summary>Has the options that apply to every request. If an update removes the last domain, and the options with
    /// it, they are those of the old tasks.</summary>
    public ServiceSpec Newest { get; }

    public ImmutableArray<HttpRoute> NewestRoutes { get; }

    /// <summary>The revisions whose routing may differ from that of the newest spec, newest first.</summary>
    public ImmutableArray<BackendRevision> Revisions { get; }

    /// <summary>The result depends on the routes and ports of other services.</summary>
    public bool HasOldRoutes { get; }

    /// <summary>The service with all routes that are served, their certificates, and the access rules that any of its
    /// tasks still has.</summary>
    public Service Union { get; }

    /// <summary>The spec with the routes and options of the revision's tasks.</summary>
    public ServiceSpec SpecOf(ulong revision) =>
        Revisions.FirstOrDefault(listed => listed.Number == revision)?.Spec ?? Newest;

    /// <summary>The revisions that determine the routing of old tasks. They must not be pruned.</summary>
    internal static IEnumerable<ulong> SourceRevisions(StateSnapshot state, Service service) =>
        RevisionsInUse(state, service).SelectMany(number => RevisionRouting.SourcesOf(state, service.Id, number));

    private static IEnumerable<ulong> RevisionsInUse(StateSnapshot state, Service service)
    {
        var revisions = RevisionsOf(state, service, task => task.Status.State.HoldsResources());
        if (service.FormerRoutes is not null) // a route that is moving away needs the port of the new tasks too
            revisions.Add(service.TemplateRevision);
        return revisions.OrderDescending();
    }

    /// <summary>The old revisions that have such a task.</summary>
    private static HashSet<ulong> RevisionsOf(StateSnapshot state, Service service, Func<ServiceTask, bool> counts)
    {
        var revisions = state.TasksOf(service.Id).Values.Where(counts).Select(task => task.Revision).ToHashSet();
        // Requests that are held during an unfinished update may still reach the version before it.
        if (service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: { } from }
            && state.Revision(service.Id, from) is not null && !HasServingNewTask(state, service))
            revisions.Add(from);
        revisions.Remove(service.TemplateRevision);
        return revisions;
    }

    private static bool HasServingNewTask(StateSnapshot state, Service service) => state.TasksOf(service.Id).Values
        .Any(task => task.Revision == service.TemplateRevision && task.Status.IsServing && task.IsDesiredToRun());

    private ServiceSpec Derive(ulong revision)
    {
        var own = RevisionRouting.SpecOf(_state, _service.Id, revision);
        var routes = GatewayOptions.RoutesOf(own).Where(route => IsAvailable(route, own)).ToList();
        if (!GatewayOptions.Domains.IsSet(own) && TargetOfGatewayPort(own) is { } target)
            routes = [.. NewestRoutes.Select(route => route with { Port = target })];
        if (!routes.SequenceEqual(GatewayOptions.RoutesOf(own)))
            own = RouteLabels.WithRoutes(own, routes);
        var leaving = NewestRoutes.ExceptBy(RouteNames.Of(_service.Spec), GatewayOptions.NameOf);
        own = MovingRoutes.AddTo(_state, _service, revision, own, leaving.Concat(MovingRoutes.Returning(_service)));
        return EffectiveSpecs.WithKeptRules(_state, _service with { Spec = own }, own);
    }

    /// <summary>A later spec may have given the route, its host or the gateway's ports to another use.</summary>
    private bool IsAvailable(HttpRoute route, ServiceSpec own)
    {
        var (index, name) = (RouteIndex.Of(_state), GatewayOptions.NameOf(route));
        if (_service.PendingRoutes.Contains(name))
            return false;
        return index.OwnerOf(route.Host, route.Path)?.Id == _service.Id
            || (index.IsFree(route, _service with { Spec = own })
                && !index.PublishersOf(GatewayPorts.PlacementOf(_state)).Any());
    }

    /// <summary>If an update replaces the published port 80 with a domain, the gateway gets the clients of that port.
    /// </summary>
    private int? TargetOfGatewayPort(ServiceSpec own) => (int?)own.Endpoint?.Ports.FirstOrDefault(port =>
        port.Protocol == PortProtocol.Tcp && port.Published == GatewayPorts.PlacementOf(_state).HttpPort)?.Target;

    private ServiceSpec UnionSpec()
    {
        var wanted = RevisionsOf(_state, _service, task => task.Status.State.HoldsResources() && task.IsDesiredToRun());
        var serving = Revisions.Where(revision => wanted.Contains(revision.Number)).Select(r => r.Spec).ToList();
        var oldRoutes = serving.SelectMany(GatewayOptions.RoutesOf).ToList();
        var onlyServing = HasServingNewTask(_state, _service) ? null : serving.LastOrDefault();
        var routes = (onlyServing is null ? NewestRoutes.AsEnumerable() : UntilNewTaskServes(oldRoutes))
            .UnionBy(oldRoutes, GatewayOptions.NameOf).ToList();
        var union = routes.SequenceEqual(GatewayOptions.RoutesOf(Newest))
            ? Newest
            : RouteLabels.WithRoutes(Newest, routes);
        foreach (var spec in serving.Where(spec => RouteLabels.HasOtherHosts(spec, Newest)))
            union = RouteLabels.WithCertificatesOf(_state, union, spec);
        return Revisions.Select(SpecWithRules).Aggregate(
            union, (spec, old) => AccessRules.KeepRemoved(spec, RenamedRoutes.ExtendRules(old, Newest)));
    }

    /// <summary>Only a spec with a route has rules, and the tasks of a revision without routes may still run.</summary>
    private ServiceSpec SpecWithRules(BackendRevision revision)
    {
        if (GatewayOptions.Domains.IsSet(revision.Spec))
            return revision.Spec;
        var own = RevisionRouting.SpecOf(_state, _service.Id, revision.Number);
        return GatewayOptions.Domains.IsSet(own)
            ? own
            : RevisionRouting.LastWithDomains(_state, _service.Id, revision.Number)?.Spec ?? own;
    }

    /// <summary>The old redirects stay, because the old tasks may themselves redirect to a host that now redirects. A
    /// route without backends leaves its requests to a broader route of another service.</summary>
    private IEnumerable<HttpRoute> UntilNewTaskServes(List<HttpRoute> oldRoutes)
    {
        var oldByName = oldRoutes.ToLookup(GatewayOptions.NameOf);
        foreach (var route in NewestRoutes)
            if (oldByName[GatewayOptions.NameOf(route)].LastOrDefault() is { } old)
                yield return old.RedirectTo == route.RedirectTo ? route : old;
            else if (RouteCoverage.Find(oldRoutes, route) is not null || !HasBroaderRouteOfOtherService(route))
                yield return route;
    }

    private bool HasBroaderRouteOfOtherService(HttpRoute route) => RouteNames.Matching(route).Skip(1)
        .Select(name => RouteNames.OwnerOf(_state, name)).FirstOrDefault(owner => owner is not null) is { } broader
        && broader.Id != _service.Id;
}
