using System.Security.Cryptography;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Completes the translation for Compose's semantics with the settings that depend on the resolved images.
/// </summary>
/// <param name="builtVolumes">the <c>VOLUME</c> paths of an image that this command has built; otherwise null</param>
internal sealed class ComposeTranslation(
    Invocation cli, StackPlan plan, StackChanges changes, Func<string, IReadOnlyList<string>?> builtVolumes)
{
    private const int DigestLength = 16;

    private readonly Dictionary<string, Task<IReadOnlyList<string>?>> _lookups = new(StringComparer.Ordinal);

    /// <summary>Changes the containers of the desired specs.</summary>
    public async Task ApplyAsync(CancellationToken ct)
    {
        var services = changes.Services.Where(change => !change.Desired.IsJob()).ToList();
        var found = await Task.WhenAll(services.Select(change => VolumesOfAsync(change, ct)));
        var paths = services.Zip(found).ToDictionary(pair => pair.First.Name, pair => pair.Second);
        var desired = plan.Services.Zip(changes.Services, (service, change) => service with { Spec = change.Desired })
            .ToList();
        new ReplicaVolumes(plan.Name, desired, spec => paths[spec.Name!]).Apply();
        AddRestartLabels(desired);
    }

    /// <returns>the image's <c>VOLUME</c> paths; null if it cannot be read</returns>
    public Task<IReadOnlyList<string>?> LookUpAsync(string image, string? registryAuth, CancellationToken ct)
    {
        if (!_lookups.TryGetValue(image, out var lookup))
            _lookups[image] = lookup = RequestAsync(image, registryAuth, ct);
        return lookup;
    }

    /// <summary>An image that cannot be read keeps the volumes that its service has. The managers keep its other
    /// volumes under the same names.</summary>
    private async Task<IReadOnlyList<string>> VolumesOfAsync(ServiceChange change, CancellationToken ct)
    {
        var image = change.Desired.TaskTemplate!.ContainerSpec!.Image!;
        var earlier = (change.Current?.Spec.Mounts() ?? []).Where(ReplicaVolumes.IsGenerated);
        return await LookUpAsync(image, change.RegistryAuth, ct) ?? [.. earlier.Select(ReplicaVolumes.TargetOf)];
    }

    private async Task<IReadOnlyList<string>?> RequestAsync(string image, string? registryAuth, CancellationToken ct)
    {
        if (builtVolumes(image) is { } built)
            return built;
        if (!ImageName.TryParse(image, out _)) // a program that runs without a container
            return [];
        try
        {
            return (await cli.Api.GetImageVolumesAsync(image, registryAuth, ct)).Paths;
        }
        catch (CliException e) when (e.Status == 501) // no node runs containers
        {
            return [];
        }
        catch (CliException e) when (e.Status is not (null or 503))
        {
            return null;
        }
    }

    private static void AddRestartLabels(List<PlannedService> services)
    {
        var containers = services.ToDictionary(item => item.Spec.Name!, item => item.Spec.TaskTemplate!.ContainerSpec!);
        var digests = services.Where(service => !service.RestartsWith.IsEmpty)
            .Select(service => (service.Spec.Name, Digest: DigestOf(service.RestartsWith))).ToList();
        foreach (var (name, digest) in digests)
            containers[name!].Labels = containers[name!].Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal)
                .SetItem(LabelNames.RestartsWith, digest);

        string DigestOf(ImmutableArray<string> names) => Convert.ToHexStringLower(
            SHA256.HashData([.. names.SelectMany(name => DeploymentClient.ToJson(containers[name]))]))[..DigestLength];
    }
}
