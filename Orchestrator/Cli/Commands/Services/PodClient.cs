using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;
using Orchestrator.Model.Options;
using Orchestrator.Model.Words;

namespace Orchestrator.Cli.Commands.Services;

/// <summary>An older daemon ignores the fields and parameters of pods, so the client checks for them first.</summary>
internal static class PodClient
{
    private const int PodsFormat = 14;

    /// <summary>Sends no request for a spec that uses no pod feature.</summary>
    public static Task RequirePodsAsync(this ApiClient api, ServiceSpecDto spec, CancellationToken ct) =>
        (FeatureOf(spec.TaskTemplate) ?? FlagOf(spec)) is { } feature
            ? api.RequirePodsAsync(feature, ct)
            : Task.CompletedTask;

    public static async Task RequirePodsAsync(this ApiClient api, string feature, CancellationToken ct)
    {
        try
        {
            if ((await api.GetAsync("/swarmnet/v1/features", () => FeatureJson.Wire.FeaturesDto, ct)).Pods)
                return;
        }
        catch (CliException e) when (e.Status is 404 or 501)
        {
            // An older daemon has no such route.
        }
        throw new CliException(
            ExitCode.Failed, $"the daemon does not support {feature}", null, "Upgrade swarmnet on all managers.");
    }

    private static string? FeatureOf(TaskSpecDto? task) => task switch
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

    private static string? FlagOf(ServiceSpecDto spec) => ServiceOptions.All.FirstOrDefault(option =>
        option.RequiredFormat >= PodsFormat && spec.Labels?.GetValueOrDefault(option.Label) is { } text
        && option.IsActive(text))?.Flag;

    private static bool HasVariable(IReadOnlyList<INamedFile>? files) =>
        files?.Any(file => file.File?.Name?.StartsWith(PodNames.VariableTarget, StringComparison.Ordinal) == true)
        == true;
}
