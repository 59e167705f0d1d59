using Orchestrator.Control.Access;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Applies <see cref="BindSourceCreation"/> to one write of a service, with the facts that nodes report.
/// </summary>
internal static class CreatedSources
{
    /// <summary>Asks no node for a caller who may not mount host paths: admission refuses that write.</summary>
    /// <param name="stored">null for a new service</param>
    public static async Task ExamineAsync(
        ManagerContext manager, ServiceSpec spec, Service? stored, CancellationToken ct)
    {
        if (spec.Labels.ContainsKey(LabelNames.CreateSources)
            && manager.Caller.Has(new Permission(Verb.Use, HostPermissions.Mount)))
            await manager.PathSearch.ExamineEachAsync(
                manager, [.. new BindSourceCreation(manager.State, spec, stored).ToExamine], ct);
    }

    /// <summary>A comparison needs no <see cref="ExamineAsync"/>: it would only ask about changed mounts.</summary>
    public static ServiceSpec Allow(ManagerContext manager, StateSnapshot state, ServiceSpec spec, Service? stored) =>
        spec.Labels.ContainsKey(LabelNames.CreateSources)
            ? new BindSourceCreation(state, spec, stored).Apply(manager.PathSearch.Known)
            : spec;
}
