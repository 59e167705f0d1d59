using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>
/// When a deployment skips the build, a service with a <c>build</c> section keeps the image of the stack's last
/// successful deployment. Its tag is not trusted: it may now refer to a failed build, or to another stack's build.
/// </summary>
internal static class DeployedBuilds
{
    /// <summary>Contacts the cluster only if a service has <c>build</c>, so file errors are found offline.</summary>
    /// <exception cref="ComposeException">the files have errors</exception>
    public static async Task<StackPlan> PlanAsync(Invocation cli, ComposeInput input, CancellationToken ct)
    {
        var generatedNames = new HashSet<string>(StringComparer.Ordinal);
        var plan = TryPlanWithoutBuilds(input, generatedNames);
        if (plan is { BuildableImages.Count: 0 })
            return plan;
        // With --resolve-image always, an explicit "image" is resolved again: a registry or "image push" may supply it.
        var resolvesAlways = cli.IsGiven(ImageFlags.Resolve) && cli.Text(ImageFlags.Resolve) == ImageFlags.Always;
        var deployed = (await ListAsync(cli, input.Name, isOptional: plan is null, ct))
            .Where(image => (image.Built && !resolvesAlways) || generatedNames.Contains(KeyOf(image.Name)))
            .ToLookup(image => KeyOf(image.Name));
        plan ??= StackPlanner.Plan(input with { IsBuildDeployed = image => deployed.Contains(KeyOf(image)) });
        // If several services were deployed with the same image name, each prefers the image that it was deployed with.
        foreach (var spec in plan.Services.Select(service => service.Spec))
            foreach (var container in spec.TaskTemplate.Containers())
                if (container.Image is { } name && plan.BuildableImages.Contains(name)
                    && deployed[KeyOf(name)].MaxBy(image => image.Service == spec.Name) is { } deployedImage)
                    UseDeployedImage(cli, spec, container, deployedImage);
        return plan;
    }

    /// <param name="generatedNames">receives the image names of the services that have "build" but no "image"</param>
    private static StackPlan? TryPlanWithoutBuilds(ComposeInput input, HashSet<string> generatedNames)
    {
        try
        {
            return StackPlanner.Plan(input with { IsBuildDeployed = RecordAsMissing });
        }
        catch (ComposeException) when (generatedNames.Count > 0)
        {
            return null; // a service without "image" is valid only if it was built before, so the cluster must be asked
        }

        bool RecordAsMissing(string image)
        {
            generatedNames.Add(KeyOf(image));
            return false;
        }
    }

    /// <summary>Normalizes an image name. A service's label holds it as written, possibly without a tag.</summary>
    private static string KeyOf(string image) =>
        ImageName.TryParse(image, out _) ? ImageName.NamesOf(ImagePinning.StripDigest(image))[^1] : image;

    private static void UseDeployedImage(
        Invocation cli, ServiceSpecDto spec, ContainerSpecDto container, DeployedImageDto deployedImage)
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
        cli.Error.WriteLine($"Warning: service {spec.Name} returns to the image of revision {revision}, the last "
            + $"successful one{(isOneShot ? ", and runs on data that its newer version may have changed" : "")}. To "
            + $"deploy your present source, add {StackBuild.FlagName}");
    }

    /// <param name="isOptional">a failure only warns, because planning then reports a clearer error</param>
    private static async Task<IReadOnlyList<DeployedImageDto>> ListAsync(
        Invocation cli, string stack, bool isOptional, CancellationToken ct)
    {
        try
        {
            try
            {
                return await cli.Api.ListDeployedImagesAsync(stack, ct);
            }
            catch (CliException e) when (PathClient.IsUnsupported(e))
            {
                // Before version 0.5, only the present images are known.
                var services = await cli.Api.ListServicesAsync(StackNames.FilterJson(stack), withStatus: false, ct);
                return [.. services.Select(ImageOf)];
            }
        }
        catch (CliException e) when (isOptional)
        {
            cli.Error.WriteLine($"Warning: the deployed images are unknown: {e.Message}");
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
