using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Domains that do not work although their service has ready tasks, and their certificates. Pure.</summary>
internal static class RouteProblems
{
    public const string Check = "domains";

    private const int MaxNamed = 5;

    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now)
    {
        var gateway = new Lazy<GatewayHealth>(() => new GatewayHealth(state));
        foreach (var service in state.Services.Values.Where(service => GatewayOptions.Domains.IsSet(service.Spec)))
        {
            // The view hides the objects of other namespaces.
            var view = state.In(service.Namespace);
            var health = new RouteHealth(view, service, now);
            foreach (var route in HttpServices.RoutesOf(view, service))
            {
                var backend = gateway.Value.HasNodes ? health.OfBackend(route) : gateway.Value.Of(route);
                if (backend is { Status: not (RouteDto.NoReadyTask or RouteDto.Maintenance) })
                    yield return Problem.Of(
                        ProblemKind.Route, service, OfBackend([GatewayOptions.NameOf(route)], service, backend))
                        with { MayBeEffect = backend.Status == RouteDto.Failing };
                if (health.OfCertificate(route) is { Status: RouteDto.CertificateFailed } certificate)
                    yield return new Problem(
                        ProblemKind.Certificate, route.Host, OfCertificate(route, certificate))
                    {
                        Service = service, Namespace = service.Namespace,
                    };
            }
        }
    }

    public static Finding OfBackend(string[] routes, Service service, RouteProblem problem) => new(
        problem.Status is RouteDto.Maintenance ? Severity.Warn : Severity.Error, Check,
        $"{Names(routes)} of service {service.UniqueName}: {problem.Status}", problem.Cause, problem.Remedy);

    public static Finding OfCertificate(HttpRoute route, RouteProblem problem) => new(
        problem.IsServed || problem.Status == RouteDto.CertificatePending ? Severity.Warn : Severity.Error, Check,
        $"{route.Host}: {problem.Cause}",
        problem.Consequence
            ?? (problem.IsServed ? "HTTPS works until the current certificate expires" : "HTTPS clients get an error"),
        problem.Remedy);

    public static string Names(string[] names) => string.Join(", ", names.Take(MaxNamed))
        + (names.Length > MaxNamed ? $" and {names.Length - MaxNamed} more" : "");
}
