using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Credentials;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>
/// When a deployment skips the build, a service with a <c>build</c> section keeps the image of the stack's last
/// successful deployment. Its tag is not trusted: it may now refer to a failed build, or to another stack's build.
/// The manager reports the exception: <c>image push</c> or a registry has changed a stated tag.
/// </summary>
/// <remarks>A service with <c>build</c> but no <c>image</c> has the generated name <c>STACK_SERVICE:latest</c>. Without
/// a build, the planner accepts that name only if an image was deployed under it. With Compose's semantics, the
/// last build of a removed service also counts.</remarks>
internal sealed class DeployedBuilds(Invocation cli, ComposeInput input)
{
    private readonly HashSet<string> _generatedNames = new(StringComparer.Ordinal);

    /// <summary>Contacts the cluster only if a service has <c>build</c>, so file errors are found offline.</summary>
    /// <exception cref="ComposeException">the files have errors</exception>
    public async Task<StackPlan> PlanAsync(CancellationToken ct)
    {
        StackPlan plan;
        try
        {
            plan = StackPlanner.Plan(input with { IsBuildDeployed = RecordAsNotDeployed });
        }
        catch (ComposeException) when (_generatedNames.Count > 0)
        {
            return await PlanWithDeployedImagesAsync(ct);
        }
        if (plan.BuildableImages.Count > 0)
            await PinImagesAsync(plan, await ListReusableAsync(ct), ct);
        return plan;
    }

    /// <summary>The planner calls this for each generated name. Any such name fails the offline plan.</summary>
    private bool RecordAsNotDeployed(string generatedName)
    {
        _generatedNames.Add(WithTag(generatedName));
        return false;
    }

    private async Task<StackPlan> PlanWithDeployedImagesAsync(CancellationToken ct)
    {
        List<DeployedImageDto> reusable = [];
        Dictionary<string, DeployedImageDto> left = [];
        try
        {
            reusable = await ListReusableAsync(ct);
            left = await ListLeftAsync([.. _generatedNames.Except(reusable.Select(image => WithTag(image.Name)))], ct);
        }
        catch (CliException e)
        {
            // Only a warning, because the planner then reports each service without an image, which is more helpful.
            cli.Error.WriteLine($"Warning: the deployed images are unknown: {e.Message}");
        }
        var names = reusable.Select(image => WithTag(image.Name)).ToHashSet();
        var plan = StackPlanner.Plan(input with
        {
            IsBuildDeployed = name => names.Contains(WithTag(name)),
            IsBuildLeft = name => left.ContainsKey(WithTag(name)),
        });
        foreach (var tag in plan.BuildableImages.Select(WithTag).Where(left.ContainsKey))
            cli.WarnOnce($"the deployment takes the last build of {tag}. To deploy your present source, add "
                + StackBuild.FlagName);
        await PinImagesAsync(plan, [.. reusable, .. left.Values], ct);
        return plan;
    }

    /// <summary>The namespace's latest builds under those generated names that no service has.</summary>
    private async Task<Dictionary<string, DeployedImageDto>> ListLeftAsync(List<string> tags, CancellationToken ct)
    {
        Dictionary<string, DeployedImageDto> left = [];
        if (tags.Count == 0)
            return left;
        var pushed = await BuildNames.ListTaggedAsync(cli, ct);
        if (pushed.Count == 0)
            return left;
        var ns = (await cli.Api.GetIdentityAsync(null, null, null, ct)).Namespace;
        var services = await cli.Api.ListStackServicesAsync(input.Name, ct);
        foreach (var tag in tags.Except(services.Select(service => WithTag(ImageNameOf(service)))))
        {
            string[] names = ns == TargetNamespaces.Default
                ? [tag, PrivateImages.NameOf(ns, tag)]
                : [PrivateImages.NameOf(ns, tag)];
            if (pushed.Where(image => names.Contains(image.Name)).MaxBy(image => image.TaggedAt) is { } last)
                left[tag] = new() { Name = tag, Image = $"{last.Name}@{last.Digest}" };
        }
        return left;
    }

    /// <summary>An image with a generated name is reusable, and so is one whose tag the stack has built.</summary>
    private async Task<List<DeployedImageDto>> ListReusableAsync(CancellationToken ct)
    {
        var deployed = await cli.Api.ListDeployedImagesAsync(input.Name, ct);
        return [.. deployed.Where(image => IsGenerated(image.Name) || image.Built || image.TagBuilt)];
    }

    /// <summary>The images for the services with one tag. Empty if the tag is to be resolved like any other.</summary>
    private async Task<List<DeployedImageDto>> ChooseAsync(
        string tag, List<DeployedImageDto> images, CancellationToken ct)
    {
        if (IsGenerated(tag) || cli.Text(ImageFlags.Resolve) is ImageFlags.Changed or ImageFlags.Never)
            return images;
        var resolvesAlways = ImageFlags.IsAlwaysStated(cli);
        if (images.Exists(image => image.TagBuilt))
        {
            var login = cli.IsOn(ImageFlags.WithAuth)
                ? await new CredentialStore(cli.Context).FindAsync(ImagePinning.RegistryOf(tag)!, ct)
                : null;
            var resolved = await OptionalCall.TryAsync(
                () => cli.Api.ResolveBuiltTagAsync(input.Name, tag, resolvesAlways, login?.ToHeader(), ct),
                e => e.Status == 403); // a custom role may lack permission to resolve tags
            images = images.ConvertAll(old => resolved?.FirstOrDefault(image => image.Service == old.Service) ?? old);
        }
        if (!resolvesAlways)
            return images;
        // An ordinary lookup would replace the registry's image with the earlier build, which still has the tag.
        if (images.Find(image => image.LookupError is not null && !PushedReference.IsPushed(image.Image)) is { } failed)
            throw new CliException(ExitCode.Failed, $"{tag} cannot be resolved: {failed.LookupError}");
        return images.FindAll(image => image.TagChanged);
    }

    private async Task PinImagesAsync(StackPlan plan, List<DeployedImageDto> reusable, CancellationToken ct)
    {
        var byName = new Dictionary<string, List<DeployedImageDto>>(StringComparer.Ordinal);
        foreach (var tag in plan.BuildableImages.Select(WithTag).Distinct())
            byName[tag] = await ChooseAsync(tag, reusable.FindAll(image => WithTag(image.Name) == tag), ct);
        foreach (var spec in plan.Services.Select(service => service.Spec))
            foreach (var container in spec.TaskTemplate.Containers())
            {
                if (container.Image is not { } name || !plan.BuildableImages.Contains(name)
                    || ImageName.IsImmutable(name))
                    continue;
                var candidates = byName[WithTag(name)];
                if (candidates.Count == 0)
                    continue;
                // Several services may share an image name. Each prefers the image that it was deployed with.
                var chosen = candidates.Find(image => image.Service == spec.Name) ?? candidates[0];
                PinImage(spec, container, chosen);
                if (!IsGenerated(name) && !chosen.TagChanged)
                    WarnOfKeptImage(spec.Name, name, chosen);
            }
    }

    private void WarnOfKeptImage(string? service, string tag, DeployedImageDto kept)
    {
        if (kept.LookupError is not null)
            cli.Error.WriteLine($"Warning: {tag} keeps its previous digest: {kept.LookupError}");
        else
            cli.Error.WriteLine($"Warning: service {service} keeps the image that a deployment "
                + $"{(kept.Built ? "built" : "pinned")}. To replace it, add {StackBuild.FlagName}, or "
                + $"{ImageFlags.Resolve} {ImageFlags.Always} for the latest build or push of {tag}");
    }

    private void PinImage(ServiceSpecDto spec, ContainerSpecDto container, DeployedImageDto deployedImage)
    {
        container.Image = deployedImage.Image;
        if (container != spec.TaskTemplate!.ContainerSpec)
            return; // an init container or a sidecar
        if (deployedImage.Platforms is { } platforms)
            (spec.TaskTemplate.Placement ??= new PlacementDto()).Platforms ??= platforms;
        // Revision is set only if the service now has another image, as after a failed deployment.
        if (deployedImage.Revision is not { } revision || deployedImage.Service != spec.Name)
            return;
        cli.Error.WriteLine($"Warning: service {spec.Name} returns to the image of revision {revision}, the last "
            + $"successful one. To deploy your present source, add {StackBuild.FlagName}");
    }

    private bool IsGenerated(string image) => _generatedNames.Contains(WithTag(image));

    /// <summary>Normalizes to <c>name:tag</c>. A service's label has the name as written, maybe untagged.</summary>
    private static string WithTag(string image) =>
        ImageName.TryParse(image, out _) ? BuildNames.NameAndTag(ImagePinning.StripDigest(image)) : image;

    /// <summary>As written in the Compose file.</summary>
    private static string ImageNameOf(ServiceDto service) =>
        service.Spec.Labels!.GetValueOrDefault(StackLabels.Image, "");
}
