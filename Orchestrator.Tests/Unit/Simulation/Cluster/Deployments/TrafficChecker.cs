using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Checks the routes that the managers send to the nodes against the tasks that serve.</summary>
internal sealed class TrafficChecker(CommandLog commands, ICollection<string> effects)
{
    private const string Rule = "traffic follows tasks";

    /// <summary>The service that receives the requests for the site, while it has a ready task.</summary>
    private ServiceId? _server;

    /// <summary>By version: whether the last command that stored it with a domain gave it an allow-list.</summary>
    private readonly Dictionary<(ServiceId, Inputs), bool> _hasAllowList = [];

    public void Committed(StateSnapshot before, StateSnapshot state)
    {
        if (commands.Between(before, state) is not null)
            foreach (var service in state.Services.Values)
                if (service.Revision != before.Service(service.Id)?.Revision && GatewayOptions.Domains.IsSet(service.Spec))
                    RecordAllowList(before.Service(service.Id), service);
        var sites = (
            from service in state.Services.Values
            let routes = ServiceRoutes.Of(state, service.Id, before: null)
            where routes?.Service?.Http is { Routes.IsEmpty: false }
            select (Service: service, Http: routes.Service!.Http!, Serving: routes.Tasks.Values.Where(task => task.IsReady).ToList())).ToList();
        foreach (var (service, http, serving) in sites)
            foreach (var task in serving)
            {
                CheckPorts(state, http, task);
                CheckAllowList(state, service, http, state.Task(task.Id)!);
            }
        var owners = sites.FindAll(site => site.Http.Routes.Any(route => route.Path.Length == 0));
        SafetyViolation.Unless(owners.Count <= 1, Rule, () => "two services have the route");
        ServiceId? server = owners is [var owner] && owner.Serving.Exists(task => !RoutingOf(owner.Http, task.Revision).Routes.IsEmpty)
            ? owner.Service.Id
            : null;
        if (_server is { } last && server != last && state.TasksOf(last).Values.Any(task => IsUp(state, task)))
        {
            SafetyViolation.Unless(server is not null, Rule, () => $"the route leaves {last}, and no ready task gets it");
            effects.Add("route moved");
        }
        _server = server;
    }

    private void RecordAllowList(Service? old, Service service)
    {
        var (version, hasList) = (Inputs.Of(service.Spec), GatewayOptions.AllowedClients.IsSet(service.Spec));
        _hasAllowList[(service.Id, version)] = hasList;
        // A change of labels alone reaches the tasks of every version.
        if (old?.TemplateRevision == service.TemplateRevision && GatewayOptions.AllowedClients.IsSet(old.Spec) && !hasList)
            foreach (var key in _hasAllowList.Keys.Where(key => key.Item1 == service.Id).ToList())
                _hasAllowList[key] = false;
    }

    private static RevisionRoutes RoutingOf(HttpService http, ulong revision) => http.Revisions.IsEmpty
        ? new() { Routes = http.Routes, Gateway = http.Gateway }
        : http.Revisions.FirstOrDefault(own => own.Revision == revision) ?? http.Revisions[0];

    private static bool IsUp(StateSnapshot state, ServiceTask task) => task.Status is { State: TaskState.Running, Error: "" }
        && state.Node(task.NodeId!.Value)!.IsReady && (task.Desired <= TaskState.Complete || state.Service(task.ServiceId) is null);

    private void CheckPorts(StateSnapshot state, HttpService http, RoutedTask routed)
    {
        var task = state.Task(routed.Id)!;
        foreach (var route in http.Routes)
        {
            if (RouteCoverage.Find(RoutingOf(http, task.Revision).Routes, route) is not { } own)
                continue;
            var port = own.Port > 0 ? own.Port : routed.HttpPort;
            SafetyViolation.Unless(
                port == 0 || port == Container.PortOf(state.SpecOf(task).Template), Rule,
                () => $"{route.Host}{route.Path} reaches {task.Id} on port {port}");
            if (port != route.Port)
                effects.Add("old port kept");
        }
    }

    private void CheckAllowList(StateSnapshot state, Service service, HttpService http, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        if (!_hasAllowList.GetValueOrDefault((service.Id, Inputs.Of(spec)), GatewayOptions.AllowedClients.IsSet(spec)))
            return;
        if (!GatewayOptions.AllowedClients.IsSet(service.Spec))
            effects.Add("rule held");
        var own = RoutingOf(http, task.Revision);
        var isProtected = own.Routes.IsEmpty
            || !(own.Gateway.AllowedClients.IsEmpty && RoutingOf(http, 0).Gateway.AllowedClients.IsEmpty);
        SafetyViolation.Unless(
            isProtected && !http.Gateway.AllowedClients.IsEmpty, Rule, () => $"{task.Id} serves without its allow-list");
    }
}
