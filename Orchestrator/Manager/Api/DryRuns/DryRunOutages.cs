using System.Diagnostics;
using Orchestrator.Control.Nodes;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.DryRuns;

/// <summary>Describes the outages that the drains of a dry run would cause. Pure.</summary>
internal static class DryRunOutages
{
    /// <param name="before">of all namespaces, like <paramref name="after"/></param>
    public static IReadOnlyList<OutageDto>? Between(StateSnapshot before, StateSnapshot after, DateTimeOffset now) =>
        Wire.OrNull(
        [
            .. (from node in after.Nodes.Values
                where node.Spec.Availability == Availability.Drain && !ReferenceEquals(node, before.Node(node.Id))
                from outage in DrainOutages.Of(new(after, now, IdSource.Secure), node) // no generated ID is kept
                select new OutageDto
                {
                    Service = Namespaces.Qualify(outage.Service.Spec.Namespace, outage.Service.Spec.Name),
                    Message = Describe(outage.Cause),
                }).OrderBy(outage => outage.Service, StringComparer.Ordinal),
        ]);

    private static string Describe(OutageCause cause) => cause switch
    {
        OutageCause.StopsFirst => "is down briefly, because its task stops before the replacement starts",
        OutageCause.MovesData => "is down briefly, while its volumes move",
        OutageCause.LocalData => "is down until the node is active again, because its data is there",
        OutageCause.NoOtherNode => "is down until the node is active again, because no other node can run it",
        OutageCause.None => throw new UnreachableException(),
    };
}
