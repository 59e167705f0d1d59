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
        // 1. Plan offline, and collect the image names that are generated for services with "build" but no "image".
        var generatedNames = new HashSet<string>(StringComparer.Ordinal);
        StackPlan? plan = null;
        try
        {
            plan = StackPlanner.Plan(input with { IsBuildDeployed = CollectAndReturnFalse });
        }
        catch (ComposeException) when (generatedNames.Count > 0)
        {
            // Such a service is valid only if its image was deployed before, so step 3 plans again.
        }
        if (plan is { BuildableImages.Count: 0 })
            return plan;
        // 2. Fetch the deployed images. If step 3 needs them, it reports a clearer error than a failed request does.
        var resolvesAlways = ImageFlags.IsAlwaysStated(cli);
        var deployed = await ListDeployedAsync(cli, input.Name, onlyWarnsOnError: plan is null, ct);
        var reusable = deployed.Where(IsReusable).ToLookup(image => WithTag(image.Name));
        // 3. Plan again if step 1 failed, and pin each container that has "build" to its deployed image.
        plan ??= StackPlanner.Plan(input with { IsBuildDeployed = image => reusable.Contains(WithTag(image)) });
        foreach (var spec in plan.Services.Select(service => service.Spec))
            foreach (var container in spec.TaskTemplate.Containers())
                if (container.Image is { } name && plan.BuildableImages.Contains(name)
                    && PreferOwnImage(reusable[WithTag(name)], spec) is { } deployedImage)
                {
                    PinImage(cli, spec, container, deployedImage);
                    if (!generatedNames.Contains(WithTag(name)))
                        cli.Error.WriteLine($"Warning: service {spec.Name} keeps the image that a deployment built. To "
                            + $"deploy what {name} refers to now, add {ImageFlags.Resolve} {ImageFlags.Always}");
                }
        return plan;

        bool CollectAndReturnFalse(string generatedName)
        {
            generatedNames.Add(WithTag(generatedName));
            return false;
        }

        // An image with a generated name is always reused. An explicit "image" is reused if a deployment has built it,
        // except with --resolve-image always: a registry or "image push" may then supply it.
        bool IsReusable(DeployedImageDto image) =>
            (image.Built && !resolvesAlways) || generatedNames.Contains(WithTag(image.Name));
    }

    /// <summary>Normalizes to <c>name:tag</c>. A service's label has the name as written, maybe untagged.</summary>
    private static string WithTag(string image) =>
        ImageName.TryParse(image, out _) ? ImageName.NamesOf(ImagePinning.StripDigest(image))[^1] : image;

    /// <summary>Several services may share an image name. Each prefers the image that it was deployed with.</summary>
    private static DeployedImageDto? PreferOwnImage(IEnumerable<DeployedImageDto> images, ServiceSpecDto spec) =>
        images.FirstOrDefault(image => image.Service == spec.Name) ?? images.FirstOrDefault();

    private static void PinImage(
        Invocation cli, ServiceSpecDto spec, ContainerSpecDto container, DeployedImageDto deployedImage)
    {
        container.Image = deployedImage.Image;
        if (container != spec.TaskTemplate!.ContainerSpec)
            return; // an init container or a sidecar
        if (deployedImage.Platforms is { } platforms)
            (spec.TaskTemplate.Placement ??= new PlacementDto()).Platforms ??= platforms;
        // Revision is set only if the service now has another image, as after a failed deployment.
        if (deployedImage.Revision is not { } revision || deployedImage.Service != spec.Name)
            return;
        var isOneShot = spec.Mode?.ReplicatedJob is not null
            || spec.TaskTemplate.RestartPolicy?.Condition is "none" or "on-failure";
        cli.Error.WriteLine($"Warning: service {spec.Name} returns to the image of revision {revision}, the last "
            + $"successful one{(isOneShot ? ", and runs on data that its newer version may have changed" : "")}. To "
            + $"deploy your present source, add {StackBuild.FlagName}");
    }

    private static async Task<IReadOnlyList<DeployedImageDto>> ListDeployedAsync(
        Invocation cli, string stack, bool onlyWarnsOnError, CancellationToken ct)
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
        catch (CliException e) when (onlyWarnsOnError)
        {
            cli.Error.WriteLine($"Warning: the deployed images are unknown: {e.Message}");
            return [];
        }
    }

    private static DeployedImageDto ImageOf(ServiceDto service) => new()
    {
        Service = service.Spec.Name!,
        Name = service.Spec.Labels!.GetValueOrDefault(StackLabels.Image, ""), // as written in the Compose file
        Image = service.Spec.TaskTemplate!.ContainerSpec!.Image!, // as deployed
        Platforms = service.Spec.TaskTemplate.Placement?.Platforms,
    };
}
