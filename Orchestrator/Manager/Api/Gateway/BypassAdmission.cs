using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Gateway;

/// <summary>Refuses a write that lets a published port or a route bypass a login or an allow-list. A bypass that is
/// already stored blocks nothing; <see cref="BypassProblems"/> reports it.</summary>
internal static class BypassAdmission
{
    private const int MaxNamed = 5;

    /// <exception cref="ApiException">the changes add a bypass</exception>
    public static void Admit(ManagerContext manager, StateSnapshot state, ImmutableArray<Change> changes)
    {
        var services = changes.Select(change => change.Value).OfType<Service>()
            .Where(service => GatewayOptions.Domains.IsSet(service.Spec)).ToList();
        // A rollback returns to ports that the service already had.
        foreach (var service in manager.IsRollback ? [] : services)
            if (UnprotectedPorts.OpenedBy(state, service).DistinctBy(found => found.Port).ToList() is [_, ..] ports)
                throw ApiException.Conflict(TextOf(ports.Select(found => BypassProblems.Describe(service, found))));
        if (manager.SkipsRouteCheck || !services.Exists(service => UnprotectedRoutes.MayBeOpenedBy(state, service)))
            return;
        if (StateStore.After(state, Transaction.Of([.. changes]), out _) is { } after
            && RouteRefusals(manager, state, after, services).Values.FirstOrDefault() is { } refusal)
            throw refusal;
    }

    /// <summary>A route is blamed on its own service if that is written, and otherwise on the protected one.</summary>
    /// <param name="written">as in <paramref name="after"/></param>
    public static Dictionary<ServiceId, ApiException> RouteRefusals(
        ManagerContext manager, StateSnapshot before, StateSnapshot after, IEnumerable<Service> written)
    {
        var changed = written.Where(service => UnprotectedRoutes.MayBeOpenedBy(before, service))
            .ToDictionary(service => service.Id);
        var byCulprit =
            from service in changed.Values
            from found in UnprotectedRoutes.OpenedBy(before, after, service)
            where found.Service.Id == service.Id || !changed.ContainsKey(found.Service.Id)
            where !(manager.IsRollback && MayHaveBeenStored(found))
            group found by service.Id;
        return byCulprit.ToDictionary(routes => routes.Key, routes => RefusalOf(routes.Key, [.. routes]));
    }

    /// <summary>Only releases without this check can have stored the route, together with both services.</summary>
    private static bool MayHaveBeenStored(UnprotectedRoute route) =>
        !route.Service.Spec.HasSafeDefaults && !route.Protector.Spec.HasSafeDefaults;

    private static ApiException RefusalOf(ServiceId culprit, List<UnprotectedRoute> routes) =>
        new(StatusCodes.Status409Conflict, TextOf(routes.Select(BypassProblems.Describe)))
        {
            ConflictsWith =
            [
                .. routes.Select(route => route.Service.Id == culprit ? route.Protector : route.Service)
                    .Select(other => other.Spec.Name).Distinct(),
            ],
        };

    private static string TextOf(IEnumerable<Finding> findings) =>
        string.Join('\n', findings.Take(MaxNamed).Select(finding => $"{finding.Summary}: {finding.Fix}"));
}
