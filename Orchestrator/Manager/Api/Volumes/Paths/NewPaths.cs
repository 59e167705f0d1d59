using Orchestrator.Control.Access;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Gets the facts about the host paths that one write of a service adds.</summary>
internal static class NewPaths
{
    /// <summary>Asks no node for a caller who may not mount host paths: admission refuses that write.</summary>
    /// <param name="stored">null for a new service</param>
    public static async Task ExamineAsync(
        ManagerContext manager, ServiceSpec spec, Service? stored, CancellationToken ct)
    {
        if (!spec.Template.HasMounts() || !manager.Caller.Has(new Permission(Verb.Use, HostPermissions.Mount)))
            return;
        spec = spec with { Name = stored?.Spec.Name ?? spec.Name, Namespace = manager.Namespace };
        var paths = MountTable.NewHostPaths(manager.State, spec)
            .Union(new BindSourceCreation(manager.State, spec, stored).ToExamine);
        await manager.PathSearch.ExamineEachAsync(manager, [.. paths], ct);
    }

    /// <summary>Applies <see cref="BindSourceCreation"/>. A comparison needs no <see cref="ExamineAsync"/>: it would
    /// only ask about changed mounts.</summary>
    public static ServiceSpec AllowCreation(
        ManagerContext manager, StateSnapshot state, ServiceSpec spec, Service? stored) =>
        spec.Labels.ContainsKey(LabelNames.CreateSources)
            ? new BindSourceCreation(state, spec, stored).Apply(manager.PathSearch.Known)
            : spec;
}
