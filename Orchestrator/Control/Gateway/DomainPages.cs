using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Gateway;

/// <summary>The configs with error and maintenance pages. A name always means the current version. Pure.</summary>
public static class DomainPages
{
    /// <summary>Every node keeps them in memory.</summary>
    private const int MaxConfigs = 10;

    public static IEnumerable<Config> Of(StateSnapshot state, ServiceSpec spec) => GatewayOptions.ConfigsOf(spec.Labels)
        .Select(name => state.In(spec.Namespace).ConfigNamed(name)).OfType<Config>();

    /// <summary>The ids of the services whose pages may differ between two states.</summary>
    public static IEnumerable<string> Affected(StateSnapshot before, StateSnapshot after) =>
        from change in MapDifference.Between(before.Configs, after.Configs)
        let config = (change.After ?? change.Before)!
        from service in RouteIndexKeys.ServicesWithPrefix(after, RouteIndexKeys.OnConfig(config.Namespace, config.Name))
        select service.Key;

    /// <returns>why a config that the old spec did not name cannot be used, or null</returns>
    public static string? Problem(StateSnapshot state, ServiceSpec spec, ServiceSpec? old)
    {
        var names = GatewayOptions.ConfigsOf(spec.Labels).ToList();
        if (names.Count > MaxConfigs)
            return $"a service may use at most {MaxConfigs} configs for its error and maintenance pages";
        foreach (var name in names.Except(GatewayOptions.ConfigsOf(old?.Labels)))
        {
            if (state.In(spec.Namespace).ConfigNamed(name) is not { } config)
                return $"config {name} for an error or maintenance page not found: create it with "
                    + $"'swarmnet config create{Namespaces.Flag(spec.Namespace)} {name} FILE'";
            if (config.IsTemplate)
                return $"config {name}: a template is expanded only for tasks: store the page without a template "
                    + "driver";
        }
        return null;
    }
}
