using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Contracts;

/// <summary>Reads all containers of a service: the main one, init containers and sidecars.</summary>
public static class SpecContainers
{
    public static IEnumerable<ContainerSpecDto> Containers(this TaskSpecDto? task) =>
        (task?.Pod?.Containers ?? []).Select(container => container.ContainerSpec).Prepend(task?.ContainerSpec)
            .OfType<ContainerSpecDto>();

    public static IEnumerable<string> SecretNames(this ServiceSpecDto spec) => spec.TaskTemplate.Containers()
        .SelectMany(container => container.Secrets ?? []).Select(secret => secret.SecretName ?? "").Distinct();

    public static IEnumerable<string> ConfigNames(this ServiceSpecDto spec) => spec.TaskTemplate.Containers()
        .SelectMany(container => container.Configs ?? []).Select(config => config.ConfigName ?? "").Distinct();

    public static IEnumerable<MountDto> Mounts(this ServiceSpecDto spec) =>
        spec.TaskTemplate.Containers().SelectMany(container => container.Mounts ?? []);

    public static bool IsScratch(this MountDto mount) =>
        mount.VolumeOptions?.DriverConfig?.Name == PodNames.ScratchDriver;

    public static bool IsJob(this ServiceSpecDto spec) =>
        spec.Mode is { ReplicatedJob: not null } or { GlobalJob: not null };

    /// <summary>In a container, or through the gateway.</summary>
    public static bool UsesSecret(this ServiceSpecDto spec, string name) => spec.SecretNames()
        .Concat(GatewayOptions.SecretsOf(spec.Labels)).Contains(name, StringComparer.OrdinalIgnoreCase);

    /// <summary>The gateway serves the config as an error or maintenance page.</summary>
    public static bool UsesGatewayPage(this ServiceSpecDto spec, string name) =>
        GatewayOptions.ConfigsOf(spec.Labels).Contains(name, StringComparer.OrdinalIgnoreCase);
}
