using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>
/// Unless it is built, a service with <c>build</c> keeps the image of the stack's last successful deployment. The tag
/// may by now refer to a build that has failed, or to that of another stack.
/// </summary>
internal static class DeployedBuilds
{
    /// <summary>Contacts the cluster only for such services, so other errors are reported without one.</summary>
    /// <exception cref="ComposeException">the files have errors</exception>
    public static async Task<StackPlan> PlanAsync(Invocation run, ComposeInput input, CancellationToken ct)
    {
        var generated = new HashSet<string>(StringComparer.Ordinal);
        var plan = TryPlanWithoutBuilds(input, generated);
        if (plan is { BuildableImages.Count: 0 })
            return plan;
        // With --resolve-image always, a named image is looked up again: it may come from a registry or "image push".
        var resolvesAlways = run.IsGiven(ImageFlags.Resolve) && run.Text(ImageFlags.Resolve) == ImageFlags.Always;
        var deployed = (await ListAsync(run, input.Name, isOptional: plan is null, ct))
            .Where(image => (image.Built && !resolvesAlways) || generated.Contains(KeyOf(image.Name)))
            .ToLookup(image => KeyOf(image.Name));
        plan ??= StackPlanner.Plan(input with { IsBuildDeployed = image => deployed.Contains(KeyOf(image)) });
        // If several services have deployed an image name, each prefers its own image.
        foreach (var spec in plan.Services.Select(service => service.Spec))
            foreach (var container in spec.TaskTemplate.Containers())
                if (container.Image is { } name && plan.BuildableImages.Contains(name)
                    && deployed[KeyOf(name)].MaxBy(image => image.Service == spec.Name) is { } deployedImage)
                    UseDeployedImage(run, spec, container, deployedImage);
        return plan;
    }

    /// <param name="generated">receives the image names of the services that have "build" but no "image"</param>
    private static StackPlan? TryPlanWithoutBuilds(ComposeInput input, HashSet<string> generated)
    {
        try
        {
            return StackPlanner.Plan(input with { IsBuildDeployed = RecordAsMissing });
        }
        catch (ComposeException) when (generated.Count > 0)
        {
            return null; // such a service is valid only if it has been built before, which the cluster knows
        }

        bool RecordAsMissing(string image)
        {
            generated.Add(KeyOf(image));
            return false;
        }
    }

    /// <summary>Normalizes a name, because a service's label has the file's spelling, which may lack a tag.</summary>
    private static string KeyOf(string image) =>
        ImageName.TryParse(image, out _) ? ImageName.NamesOf(ImagePinning.StripDigest(image))[^1] : image;

    private static void UseDeployedImage(
        Invocation run, ServiceSpecDto spec, ContainerSpecDto container, DeployedImageDto deployedImage)
    {
        container.Image = deployedImage.Image;
        if (container != spec.TaskTemplate!.ContainerSpec)
            return; // an init container or a sidecar
        if (deployedImage.Platforms is { } platforms)
            (spec.TaskTemplate.Placement ??= new PlacementDto()).Platforms ??= platforms;
        if (deployedImage.Revision is not { } revision || deployedImage.Service != spec.Name)
            return;
        var isOneShot = spec.Mode?.ReplicatedJob is not null
            || spec.TaskTemplate.RestartPolicy?.Condition is "none" or "on-failure";
        run.Error.WriteLine($"Warning: service {spec.Name} returns to the image of revision {revision}, the last "
            + $"successful one{(isOneShot ? ", and runs on data that its newer version may have changed" : "")}. To "
            + $"deploy your present source, add {StackBuild.FlagName}");
    }

    /// <param name="isOptional">without the images, the files are refused with a clearer error</param>
    private static async Task<IReadOnlyList<DeployedImageDto>> ListAsync(
        Invocation run, string stack, bool isOptional, CancellationToken ct)
    {
        try
        {
            try
            {
                return await run.Api.ListDeployedImagesAsync(stack, ct);
            }
            catch (CliException e) when (PathClient.IsUnsupported(e))
            {
                // Before version 0.5, only the present images are known.
                var services = await run.Api.ListServicesAsync(StackNames.FilterJson(stack), withStatus: false, ct);
                return [.. services.Select(ImageOf)];
            }
        }
        catch (CliException e) when (isOptional)
        {
            run.Error.WriteLine($"Warning: the deployed images are unknown: {e.Message}");
            return [];
        }
    }

    private static DeployedImageDto ImageOf(ServiceDto service) => new()
    {
        Service = service.Spec.Name!,
        Name = service.Spec.Labels!.GetValueOrDefault(StackLabels.Image, ""),
        Image = service.Spec.TaskTemplate!.ContainerSpec!.Image!,
        Platforms = service.Spec.TaskTemplate.Placement?.Platforms,
    };
}
