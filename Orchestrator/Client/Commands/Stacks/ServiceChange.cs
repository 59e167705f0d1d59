using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The change that a deployment makes to one service. <c>Current</c> is null for a new service.</summary>
internal sealed record ServiceChange(ServiceSpecDto Desired, ServiceDto? Current)
{
    /// <summary>Credentials for the image's registry; null keeps the stored ones.</summary>
    public string? RegistryAuth { get; init; }

    /// <summary>The registry lookup of an image failed, so the service keeps its stored digest.</summary>
    public bool KeepsDigest { get; init; }

    /// <summary>The diff from the managers; null for a new service, or if they returned none.</summary>
    public ServiceChangeDto? Diff { get; init; }

    /// <summary>The planned placement of a new service's tasks; null if the managers returned none.</summary>
    public PlacementPlanDto? Placement { get; init; }

    /// <summary>The error of this service's own preview. Other changes in the stack may resolve it.</summary>
    public string? PreviewError { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <inheritdoc cref="DeploymentResultDto.Differences"/>
    public IReadOnlyList<ComposeDifferenceDto> Differences { get; init; } = [];

    /// <summary>A failure has paused the service's update, and the deployment retries it.</summary>
    public bool Resumes { get; init; }

    /// <summary>The service is new, and its first run may show that it is a setup step.</summary>
    public bool MayFinish { get; init; }

    public string Name => Desired.Name ?? "";

    public IEnumerable<string> AwaitedJobs => WritePrerequisites.AwaitedJobs(Desired.Labels);

    public bool IsChange => Resumes || Diff is not { Changes.Count: 0 };

    /// <summary>The service is sent even if its spec is unchanged: either to resume a paused update, or to supply
    /// registry credentials, which cannot be compared with the stored ones.</summary>
    public bool IsForced => Resumes || RegistryAuth is not null;

    public bool NeedsApply => IsChange || IsForced;

    /// <summary>Builds the spec to send. It keeps the stored ForceUpdate counter, which no plan can specify.</summary>
    /// <param name="keepsScale">a spec without a replica count keeps the current count</param>
    public static ServiceChange Of(PlannedService planned, ServiceDto? current, bool keepsScale)
    {
        var desired = planned.Spec;
        var replicas = Math.Max(current?.Spec.Mode?.Replicated?.Replicas ?? 1, planned.MinReplicas ?? 0);
        var spec = desired with
        {
            Mode = desired.Mode switch
            {
                // For an autoscaled service, send no replica count: the managers keep theirs, which may be newer.
                { Replicated: not null } when current is not null && AutoscaledService.PolicyOf(desired) is not null =>
                    new() { Replicated = new() },
                { Replicated.Replicas: null } when keepsScale => new() { Replicated = new() { Replicas = replicas } },
                var mode => mode,
            },
            TaskTemplate = desired.TaskTemplate! with
            {
                ForceUpdate = current?.Spec.TaskTemplate?.ForceUpdate ?? 0,
                // An update without pod settings would keep the stored ones, so empty ones clear them.
                Pod = desired.TaskTemplate.Pod ?? (current?.Spec.TaskTemplate?.Pod is null ? null : new PodDto()),
            },
        };
        return new(spec, current)
        {
            MayFinish = planned.MayFinish && current is null,
            Resumes = current?.UpdateStatus is { State: "paused" or "rollback_paused", Canary: null or 0 },
        };
    }
}
