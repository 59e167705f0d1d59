using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Checks that the daemon supports pods and newer options, whose fields older versions silently ignore. Each
/// such feature requires a minimum format, which is the version of the cluster's state (<c>Formats</c>).</summary>
internal static class PodClient
{
    /// <summary>Checks the spec's newest pod feature or service option. Sends no request if it has neither.</summary>
    public static Task RequirePodsAsync(this ApiClient api, ServiceSpecDto spec, CancellationToken ct)
    {
        var (option, podFeature) = (NewestOptionOf(spec), PodFeatureOf(spec.TaskTemplate));
        var hasOptionNewerThanPods = option is { RequiredFormat: > Formats.Pods };
        if (podFeature is not null && !hasOptionNewerThanPods)
            return api.RequirePodsAsync(podFeature, ct);
        return option is null ? Task.CompletedTask : api.RequireFormatAsync(option.RequiredFormat, option.Flag, ct);
    }

    public static Task RequirePodsAsync(this ApiClient api, string feature, CancellationToken ct) =>
        api.RequireFormatAsync(Formats.Pods, feature, ct);

    /// <param name="format">the format that introduced the feature; at least Formats.Pods</param>
    public static async Task RequireFormatAsync(this ApiClient api, int format, string feature, CancellationToken ct)
    {
        if ((await api.GetFeaturesAsync(ct)).Format < format)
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
        { ContainerSpec.Mounts: { } mounts } when mounts.Any(mount => mount.IsScratch()) => "scratch volumes",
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
