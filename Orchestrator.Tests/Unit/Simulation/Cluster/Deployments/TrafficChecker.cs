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

    /// <summary>The templates that have inherited their port from one that had no routes. No label states that port.</summary>
    private readonly HashSet<(ServiceId, ulong Template)> _inherited = [];

    public void Committed(StateSnapshot before, StateSnapshot state)
    {
        foreach (var service in state.Services.Values)
            if (before.Service(service.Id) is { } old && old.TemplateRevision < service.TemplateRevision
                && GatewayOptions.Domains.IsSet(old.Spec) && !StatesPort(before, old.Id, old.TemplateRevision)
                && Container.PortOf(old.Spec.Template) == Container.PortOf(service.Spec.Template))
                _inherited.Add((service.Id, service.TemplateRevision));
        if (commands.Between(before, state) is not null)
            foreach (var service in state.Services.Values)
                if (service.Revision != before.Service(service.Id)?.Revision && GatewayOptions.Domains.IsSet(service.Spec))
                    _hasAllowList[(service.Id, Inputs.Of(service.Spec))] = GatewayOptions.AllowedClients.IsSet(service.Spec);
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
        ServiceId? server = owners is [{ Serving.Count: > 0 } owner] ? owner.Service.Id : null;
        if (_server is { } last && server != last && state.TasksOf(last).Values.Any(task => IsUp(state, task)))
        {
            SafetyViolation.Unless(server is not null, Rule, () => $"the route leaves {last}, and no ready task gets it");
            effects.Add("route moved");
        }
        _server = server;
    }

    private bool StatesPort(StateSnapshot state, ServiceId service, ulong template) =>
        GatewayOptions.Domains.IsSet(state.Revision(service, template)!.Spec) && !_inherited.Contains((service, template));

    private static bool IsUp(StateSnapshot state, ServiceTask task) => task.Status is { State: TaskState.Running, Error: "" }
        && state.Node(task.NodeId!.Value)!.IsReady && (task.Desired <= TaskState.Complete || state.Service(task.ServiceId) is null);

    private void CheckPorts(StateSnapshot state, HttpService http, RoutedTask routed)
    {
        var task = state.Task(routed.Id)!;
        foreach (var route in http.Routes)
        {
            var target = routed.Targets.FirstOrDefault(one => (one.Host, one.Path) == (route.Host, route.Path));
            var port = target?.Port ?? route.Port;
            if (port != Container.PortOf(state.SpecOf(task).Template))
            {
                // A site that has lost its routes may still get a new template, and no label states the port of that one.
                SafetyViolation.Unless(
                    !StatesPort(state, task.ServiceId, task.Revision), Rule,
                    () => $"{route.Host}{route.Path} reaches {task.Id} on port {port}");
                effects.Add(GatewayOptions.Domains.IsSet(state.SpecOf(task))
                    ? KnownIssues.InheritedPort
                    : KnownIssues.PortOfVersionWithoutDomain);
            }
            else if (target is not null)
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
        SafetyViolation.Unless(
            !http.Gateway.AllowedClients.IsEmpty, Rule, () => $"{task.Id} serves without its allow-list");
    }
}
