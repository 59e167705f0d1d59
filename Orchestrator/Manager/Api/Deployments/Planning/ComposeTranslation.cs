using System.Security.Cryptography;
using System.Text.Json;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Completes the translation for Compose's semantics with the settings that depend on the resolved images.
/// </summary>
internal sealed class ComposeTranslation(StackChanges changes, ImageLookups lookups)
{
    private const int DigestLength = 16;

    /// <summary>Changes the containers of the desired specs.</summary>
    public async Task ApplyAsync(CancellationToken ct)
    {
        var services = changes.AllServices.FindAll(change => !change.Desired.IsJob());
        var found = await Task.WhenAll(services.Select(change => VolumesOfAsync(change, ct)));
        var paths = services.Zip(found).ToDictionary(pair => pair.First.Name, pair => pair.Second);
        var planned = changes.AllServices.Select(change => change.Planned);
        new ComposeVolumes(changes.Stack, planned, spec => paths[spec.Name!]).Apply();
        AddRestartLabels();
    }

    /// <returns>the image's <c>VOLUME</c> paths; null if it cannot be read</returns>
    public async Task<IReadOnlyList<string>?> LookUpAsync(string? image, ServiceChange change, CancellationToken ct)
    {
        if (changes.BuiltImages.GetValueOrDefault(image ?? "") is { } built)
            return built;
        return ImageName.TryParse(image, out _) && ImageLookups.RunsContainers(changes.State)
            ? await lookups.TryVolumesAsync(changes.Manager, image!, change.RegistryAuth, ct)
            : [];
    }

    /// <summary>An image that cannot be read keeps the volumes that its service has. The managers keep its other
    /// volumes under the same names. So does a service that this deployment omits.</summary>
    private async Task<IReadOnlyList<string>> VolumesOfAsync(ServiceChange change, CancellationToken ct)
    {
        var image = change.Desired.TaskTemplate!.ContainerSpec!.Image;
        return (changes.Services.Contains(change) ? await LookUpAsync(image, change, ct) : null)
            ?? [.. (change.Current?.Mounts() ?? []).Where(ComposeVolumes.IsGenerated).Select(ComposeVolumes.TargetOf)];
    }

    private void AddRestartLabels()
    {
        var containers =
            changes.Services.ToDictionary(item => item.Name, item => item.Desired.TaskTemplate!.ContainerSpec!);
        var digests = changes.Services.Where(service => service.Planned.RestartsWith is [_, ..])
            .Select(service => (service.Name, Digest: DigestOf(service))).ToList();
        foreach (var (name, digest) in digests.Where(pair => pair.Digest is not null))
            containers[name].Labels = Wire.Strings(containers[name].Labels).SetItem(LabelNames.RestartsWith, digest!);

        // A service that this deployment omits does not change.
        string? DigestOf(ServiceChange service) => service.Planned.RestartsWith!.All(containers.ContainsKey)
            ? Convert.ToHexStringLower(
                SHA256.HashData([.. service.Planned.RestartsWith!.SelectMany(JsonOf)]))[..DigestLength]
            : service.Stored?.Spec.Template.Container.Labels.GetValueOrDefault(LabelNames.RestartsWith);

        byte[] JsonOf(string name) =>
            JsonSerializer.SerializeToUtf8Bytes(containers[name], WireJson.Default.ContainerSpecDto);
    }
}
