using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Checks that the daemon supports pods and newer options, whose fields older versions ignore.</summary>
internal static class PodClient
{
    /// <summary>Checks only the spec's newest feature. Sends no request if the spec uses no such feature.</summary>
    public static Task RequirePodsAsync(this ApiClient api, ServiceSpecDto spec, CancellationToken ct) =>
        (NewestOptionOf(spec), PodFeatureOf(spec.TaskTemplate)) switch
        {
            // A pod feature is named in the error, unless an option needs an even newer version.
            (null or { RequiredFormat: Formats.Pods }, { } feature) => api.RequirePodsAsync(feature, ct),
            ({ } option, _) => api.RequireFormatAsync(option.RequiredFormat, option.Flag, ct),
            _ => Task.CompletedTask,
        };

    public static Task RequirePodsAsync(this ApiClient api, string feature, CancellationToken ct) =>
        api.RequireFormatAsync(Formats.Pods, feature, ct);

    /// <param name="format">the cluster's format version that introduced the feature; at least Formats.Pods</param>
    public static async Task RequireFormatAsync(this ApiClient api, int format, string feature, CancellationToken ct)
    {
        var features = await api.GetFeaturesAsync(ct);
        if (Math.Max(features.Format, features.Pods ? Formats.Pods : 0) < format)
            throw new CliException(
                ExitCode.Failed, $"the daemon does not support {feature}", null, "Upgrade swarmnet on all managers.");
    }

    /// <returns>an empty feature set for a daemon before version 0.3, which lacks the route</returns>
    public static async Task<FeaturesDto> GetFeaturesAsync(this ApiClient api, CancellationToken ct) =>
        await OptionalCall.TryAsync(
            () => api.GetAsync("/swarmnet/v1/features", () => FeatureJson.Wire.FeaturesDto, ct),
            e => e.Status is 404 or 501) ?? new FeaturesDto();

    private static string? PodFeatureOf(TaskSpecDto? task) => task switch
    {
        { Pod.Containers.Count: > 0 } => "init containers and sidecars",
        { ContainerSpec.Mounts: { } mounts }
            when mounts.Any(mount => mount.VolumeOptions?.DriverConfig?.Name == PodNames.ScratchDriver) =>
            "scratch volumes",
        { ContainerSpec: { } container } when HasVariable(container.Secrets) || HasVariable(container.Configs) =>
            "secrets and configs as environment variables",
        { ContainerSpec.Mounts: { } mounts } when mounts.Any(mount =>
            mount.VolumeOptions?.Labels?.GetValueOrDefault(ContainerOptions.WorldWritableLabel) == "true") =>
            "world-writable volumes",
        _ => null,
    };

    private static ServiceOption? NewestOptionOf(ServiceSpecDto spec) => ServiceOptions.All.Where(option =>
        option.RequiredFormat >= Formats.Pods && spec.Labels?.GetValueOrDefault(option.Label) is { } text
        && option.IsActive(text)).MaxBy(option => option.RequiredFormat);

    private static bool HasVariable(IReadOnlyList<INamedFile>? files) =>
        files?.Any(file => file.File?.Name?.StartsWith(PodNames.VariableTarget, StringComparison.Ordinal) == true)
        == true;
}
