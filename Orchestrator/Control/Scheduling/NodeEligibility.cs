using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling;

/// <summary>Whether a node is eligible for a spec's tasks, ignoring free capacity.</summary>
public static class NodeEligibility
{
    /// <returns>why the node is ineligible; null if it is eligible</returns>
    public static string? RejectionOf(Node node, ServiceSpec spec)
    {
        var name = node.Description.Hostname;
        if (node.Spec.Availability == Availability.Drain)
            return $"node {name} is drained";
        if (SecurityFilters.Excludes(spec.Restrictions, node))
            return $"node {name} runs tasks as processes, which needs the permission \"use process-runtime\"";
        if (FirstUnmet(node, spec) is { } unmet)
            return $"node {name} does not meet {unmet}";
        return HasPlatform(node, spec) ? null : $"node {name} has an unsupported platform";
    }

    public static bool Allows(Node node, ServiceSpec spec) => MeetsConstraints(node, spec) && HasPlatform(node, spec);

    public static bool MeetsConstraints(Node node, ServiceSpec spec) => FirstUnmet(node, spec) is null;

    private static string? FirstUnmet(Node node, ServiceSpec spec)
    {
        foreach (var constraint in ParsedConstraints.Of(spec).Hard)
            if (constraint?.Matches(node) != true)
                return constraint?.Text ?? "an invalid constraint";
        return null;
    }

    private static bool HasPlatform(Node node, ServiceSpec spec) =>
        spec.Template.Placement is not { } placement
        || Platforms.MatchAny(placement.Platforms, node.Description.Platform);
}
