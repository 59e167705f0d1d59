using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Unless it is built, a service with <c>build</c> and no <c>image</c> keeps its deployed image.</summary>
internal static class DeployedBuilds
{
    /// <summary>Contacts the cluster only for such services, so other errors are reported without one.</summary>
    /// <exception cref="ComposeException">the files have errors</exception>
    public static async Task<StackPlan> PlanAsync(Invocation run, ComposeInput input, CancellationToken ct)
    {
        var needed = new HashSet<string>(StringComparer.Ordinal);
        try
        {
            return StackPlanner.Plan(input with { IsBuildDeployed = RecordAsMissing });
        }
        catch (ComposeException) when (needed.Count > 0)
        {
            var deployed = (await ListAsync(run, input.Name, ct)).ToLookup(
                service => ImageChoice.Tagged(service.Spec.Labels!.GetValueOrDefault(StackLabels.Image, "")),
                service => service.Spec.TaskTemplate!);
            var plan = StackPlanner.Plan(input with { IsBuildDeployed = deployed.Contains });
            foreach (var image in needed)
                KeepImage(plan, image, deployed[image].First());
            return plan;
        }

        bool RecordAsMissing(string image)
        {
            needed.Add(image);
            return false;
        }
    }

    /// <summary>The tag is not resolved again, because it may refer to a build that was rolled back.</summary>
    private static void KeepImage(StackPlan plan, string image, TaskSpecDto deployed)
    {
        foreach (var task in plan.Services.Select(service => service.Spec.TaskTemplate!))
        {
            if (task.ContainerSpec!.Image == image && deployed.Placement?.Platforms is { } platforms)
            {
                task.Placement ??= new PlacementDto();
                task.Placement.Platforms ??= platforms;
            }
            foreach (var container in task.Containers().Where(container => container.Image == image))
                container.Image = deployed.ContainerSpec!.Image;
        }
    }

    private static async Task<IReadOnlyList<ServiceDto>> ListAsync(Invocation run, string stack, CancellationToken ct)
    {
        try
        {
            return await run.Api.ListServicesAsync(StackNames.FilterJson(stack), withStatus: false, ct);
        }
        catch (CliException e)
        {
            run.Error.WriteLine($"Warning: the deployed images are unknown: {e.Message}");
            return [];
        }
    }
}
