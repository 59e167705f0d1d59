using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Derives the row of a service name. Nodes find its services themselves, by their names. Pure.</summary>
internal static class ServiceNameRoutes
{
    public static RoutedName? RowOf(ServiceNameRecord? name) => name is null ? null : new RoutedName
    {
        Id = name.Id,
        Spec = name.Spec with { Labels = StringMap.Empty },
        Namespace = name.Namespace,
        Address = name.Address,
        Stack = name.Spec.Labels.GetValueOrDefault(StackLabels.Namespace, ""),
        CreatedAt = name.Meta.CreatedAt,
    };
}
