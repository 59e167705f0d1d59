using System.Globalization;
using System.Runtime.CompilerServices;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Nodes;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Problems;

/// <param name="Status">a constant of <see cref="RouteDto"/></param>
/// <param name="IsServed">the route still works</param>
internal sealed record RouteProblem(string Status, string Cause, string Remedy, bool IsServed = false)
{
    /// <summary>Null if the consequence follows from <see cref="IsServed"/>.</summary>
    public string? Consequence { get; init; }

    public string Message => $"{Cause}: {Remedy}";
}

/// <summary>Whether the routes of a service can serve requests, as far as the state shows it. Pure.</summary>
/// <remarks>A route without a port of its own uses an inferred one (<see cref="TargetPorts"/>): the port that the spec
/// declares, or else the one that nodes detect, from the image's EXPOSE or from the ports that tasks listen on.
/// </remarks>
internal sealed class RouteHealth(StateSnapshot state, Service service, DateTimeOffset now)
{
    /// <summary>A cache per node table: the hostnames of the nodes that report each route as failing.</summary>
    private static readonly ConditionalWeakTable<SortedMap<Node>, ILookup<string, string>> FailingNodes = [];

    private readonly ServiceTask[] _ready =
    [
        .. state.ActiveTasksOf(service.Id)
            .Where(task => task.Status.IsServing && !task.Addresses.IsEmpty && !NodeEviction.IsNodeLost(state, task)),
    ];

    private int[] InferredPorts =>
        field ??= [.. _ready.Select(task => TargetPorts.Of(state, task)).Where(port => port > 0)];

    private BackendRouting Routing => field ??= new(state, service);

    private string Name => ServiceProblems.ArgumentsOf(service);

    private string SetPortRemedy => ServiceAdvice.Set(
        service, $"{GatewayOptions.Port.Flag} PORT", $"\"{GatewayOptions.Port.Label}: PORT\" in \"deploy.labels\"",
        "a containerPort");

    public int[] PortsOf(HttpRoute route)
    {
        if (route.RedirectTo.Length > 0)
            return [];
        if (route.Port > 0)
            return [route.Port];
        if (InferredPorts.Length > 0)
            return [.. InferredPorts.Distinct().Order()];
        var declared = TargetPorts.Declared(service.Spec);
        return declared > 0 ? [declared] : [];
    }

    public int ReadyTasksOf(HttpRoute route)
    {
        if (route.RedirectTo.Length > 0)
            return 0;
        return _ready.Count(task => PortOf(task, route) > 0);
    }

    /// <summary>The first problem that a request would meet: routing, maintenance page, login, tasks, port.</summary>
    public RouteProblem? OfBackend(HttpRoute route)
    {
        if (route.RedirectTo.Length > 0)
            return null;
        if (service.PendingRoutes.Contains(GatewayOptions.NameOf(route)))
            return new(RouteDto.NoReadyTask, "the route's previous service gets its requests until this one is ready",
                $"see swarmnet service ps {Name}");
        var labels = RouteOverrides.LabelsAt(service.Spec, route.Host, route.Path);
        if (labels.ContainsKey(RouteOptions.MaintenancePage.Label))
            return new(RouteDto.Maintenance, "visitors get the maintenance page",
                $"remove the option {RouteOptions.MaintenancePage.Flag} to end the maintenance");
        if (AuthServers.Problem(state, service) is { } problem)
            return new(RouteDto.AuthenticationUnavailable, "requests that need a login get 503", problem);
        if (state.IsIdle(service))
            return null; // scaled to zero, so it needs no ready task
        if (ReadyTasksOf(route) == 0)
            return OfNoReadyTask(route);
        // From here on, there is a ready task.
        var isDetected = route.Port == 0 && TargetPorts.NeedsDetection(service.Spec);
        return (isDetected ? OfExposedPort() : OfDeclaredPort(route)) ?? OfFailingRequests(route);
    }

    /// <returns>the route as the task's own revision has it; null if the task does not serve it</returns>
    private HttpRoute? OwnRoute(ServiceTask task, HttpRoute route) => task.Revision == service.TemplateRevision
        ? route
        : RouteCoverage.Find([.. GatewayOptions.RoutesOf(Routing.SpecOf(task.Revision))], route);

    /// <returns>0 if the task does not serve the route, or if its port is unknown</returns>
    private int PortOf(ServiceTask task, HttpRoute route) => OwnRoute(task, route) switch
    {
        null => 0,
        { Port: 0 } => TargetPorts.Of(state, task),
        var own => own.Port,
    };

    private RouteProblem OfNoReadyTask(HttpRoute route)
    {
        if (_ready.Length == 0 && HasTasksWithoutNetwork())
            return new(RouteDto.NoReadyTask, "the tasks were started before the domain took effect, and are not "
                + "on the ingress network", $"replace them with swarmnet service update --force {Name}");
        // During an update, a task does not become ready until its port is known.
        var listening = route.Port > 0 || !TargetPorts.NeedsDetection(service.Spec) ? [] : ListeningPorts();
        if (listening.Length > 1)
            return new(
                RouteDto.PortAmbiguous, $"the tasks listen on ports {string.Join(", ", listening)}", SetPortRemedy);
        if (_ready.Length > 0 && _ready.All(task => OwnRoute(task, route) is null))
            return new(RouteDto.NoReadyTask, "an update has added the route, and none of its new tasks is ready",
                $"see swarmnet service ps {Name}");
        if (_ready.Length > 0)
            return new(RouteDto.PortUnknown, "the image determines no port, and no task was seen listening on an "
                + "address other than loopback", $"let the program listen on 0.0.0.0, or {SetPortRemedy}");
        return state.ScaledSpecOf(service).Mode is { Kind: ModeKind.Replicated, Replicas: 0 }
            ? new(RouteDto.NoReadyTask, "the service has 0 replicas",
                ServiceAdvice.Set(service, "--replicas 1", "\"deploy.replicas: 1\"", "\"replicas: 1\""))
            : new(RouteDto.NoReadyTask, "no task is running and ready", $"see swarmnet service ps {Name}");
    }

    public RouteProblem? OfCertificate(HttpRoute route)
    {
        if (route.Tls == CertificateSource.None)
            return null;
        var status = CertificateStatuses.Of(state, route.Host, now);
        var isServed = status.ExpiresAt > now;
        var error = status.Error.Length > 0 ? $": {status.Error}" : "";
        var host = DomainName.IsWildcard(route.Host) ? $"'{route.Host}'" : route.Host;
        var remedy = route.Tls == CertificateSource.Secret
            ? "store a valid certificate in the secret of --domain-certificate"
            : $"remove the cause, then run swarmnet certificate renew {host}{Namespaces.Flag(service.Namespace)}"
                + (status.NextAttempt > now ? $", or wait for the attempt at {Text(status.NextAttempt)}" : "");
        return status.State switch
        {
            CertificateState.Valid => null,
            CertificateState.Staging => new(RouteDto.CertificateFailed, "the certificate is from the staging CA",
                "after testing, run swarmnet certificate settings --acme-directory production", IsServed: true)
            {
                Consequence = "HTTPS clients do not trust it",
            },
            CertificateState.Pending or CertificateState.Unused => new(RouteDto.CertificatePending,
                "the certificate has not been issued yet",
                $"wait, or see swarmnet certificate ls{Namespaces.Flag(service.Namespace)}", isServed),
            CertificateState.Expired => new(
                RouteDto.CertificateFailed, $"the certificate expired at {Text(status.ExpiresAt)}{error}", remedy),
            CertificateState.Expiring or CertificateState.Failing when isServed => new(RouteDto.CertificateFailed,
                $"the certificate expires at {Text(status.ExpiresAt)} and has not been renewed{error}",
                remedy, isServed),
            CertificateState.Expiring or CertificateState.Failing =>
                new(RouteDto.CertificateFailed, $"the certificate could not be obtained{error}", remedy),
        };
    }

    private RouteProblem? OfFailingRequests(HttpRoute route)
    {
        var reports = FailingNodes.GetValue(state.Nodes, static nodes => nodes.Values.Where(node => node.IsReady)
            .SelectMany(node => node.Description.Networking?.FailingRoutes ?? [], (node, name) => (node, name))
            .ToLookup(pair => pair.name, pair => pair.node.Description.Hostname));
        string[] hosts = [.. reports[GatewayOptions.NameOf(route)]];
        return hosts.Length == 0 ? null : new(
            RouteDto.Failing, $"the latest requests through {RouteProblems.Names(hosts)} have all failed or timed out",
            $"see swarmnet service logs {Name}"
            + (ServiceAdvice.Rollback(state, service, now) is { } rollback ? $"; {rollback}" : ""));
    }

    /// <summary>An older record may have the domain label, but no tasks on the ingress network.</summary>
    private bool HasTasksWithoutNetwork() => GatewayOptions.JoinsIngressOnlyForDomain(service.Spec)
        && state.TasksOf(service.Id).Values.Any(task => task.Revision == service.TemplateRevision
            && task is { Desired: TaskState.Running, Status.State: TaskState.Running, Addresses.IsEmpty: true });

    private int[] ListeningPorts() =>
    [
        .. state.ActiveTasksOf(service.Id).Where(task => !task.Status.State.IsTerminal())
            .SelectMany(task => task.Status.Detected is { Exposed: 0 } detected ? detected.Listening : [])
            .Distinct().Order(),
    ];

    private RouteProblem? OfDeclaredPort(HttpRoute route) => _ready.All(task => ListensElsewhere(task, route))
        ? new(
            RouteDto.WrongPort,
            $"the route leads to port {PortsOf(route)[0]}, but the tasks were seen listening only on "
            + string.Join(", ", _ready[0].Status.Detected!.Listening),
            route.Port > 0 ? $"correct the port in the route of service {Name}" : SetPortRemedy)
        : null;

    /// <summary>A port list of the maximum length may be truncated, so a port missing from it proves nothing.</summary>
    private bool ListensElsewhere(ServiceTask task, HttpRoute route) =>
        task.Status.Detected is { Listening.Length: > 0 and < DetectedPorts.MaxListening } detected
        && !detected.Listening.Contains(PortOf(task, route));

    private RouteProblem? OfExposedPort() => _ready.All(IgnoresExposedPort) && _ready[0].Status.Detected is { } first
        ? new(RouteDto.WrongPort, $"the image exposes port {first.Exposed}, but the tasks listen on "
            + string.Join(", ", first.Listening), SetPortRemedy)
        : null;

    private static bool IgnoresExposedPort(ServiceTask task) =>
        task.Status.Detected is { Exposed: > 0, Listening.IsEmpty: false } ports
        && !ports.Listening.Contains(ports.Exposed);

    private static string? Text(DateTimeOffset? time) => time?.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);
}
