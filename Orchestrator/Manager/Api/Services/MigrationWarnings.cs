using Orchestrator.Control.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Warns that an update of one service does not run the migration that belongs to its image. Pure.</summary>
internal static class MigrationWarnings
{
    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static IEnumerable<string> Of(ServiceSpec spec, StateSnapshot state)
    {
        var old = state.ServiceNamed(spec.Name)?.Spec.Template.Container.Image;
        if (old is null || old == spec.Template.Container.Image)
            return [];
        return
            from dependency in ServiceOptions.DependsOn.Of(spec)
            where dependency.Condition == StartCondition.Completed
            let job = state.ResolveService(dependency.Service)?.Spec
            where job is not null && DeployedImages.DigestOf(job) == DeployedImages.DigestOf(old)
            select $"{job.Name} keeps the earlier image and does not run, so a migration in the new image of "
                + $"{spec.Name} is skipped: deploy the stack to run it first";
    }
}
