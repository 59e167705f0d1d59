using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>A desired service, and the stored one that it replaces.</summary>
internal sealed class ServiceChange
{
    private readonly StackChanges _changes;

    /// <summary>Completes the spec. It keeps the stored ForceUpdate counter, which no file can specify.</summary>
    public ServiceChange(StackChanges changes, DesiredServiceDto planned)
    {
        (_changes, Planned) = (changes, planned);
        Stored = changes.State.ServiceNamed(Name) is { } found && found.Spec.Name == Name
            && StackObjects.StackOf(found) == changes.Stack ? found : null;
        if (Desired.Mode?.Replicated is { } mode)
        {
            if (Stored is not null && AutoscaleOptions.Policy.Read(Desired.Labels) is not null)
                mode.Replicas = null; // the update keeps the autoscaler's count
            else if (changes.IsFromManifests)
                mode.Replicas ??= Math.Max(Current?.Mode?.Replicated?.Replicas ?? 1, planned.MinReplicas ?? 0);
        }
        Desired.TaskTemplate!.ForceUpdate = Stored?.Spec.Template.ForceUpdate ?? 0;
        // An update without pod settings would keep the stored ones, so empty ones clear them.
        Desired.TaskTemplate.Pod ??= Current?.TaskTemplate?.Pod is null ? null : new();
    }

    public DesiredServiceDto Planned { get; }

    public ServiceSpecDto Desired => Planned.Spec;

    public string Name => Desired.Name!;

    /// <summary>Null for a new service.</summary>
    public Service? Stored { get; }

    /// <summary>The spec of <see cref="Stored"/>.</summary>
    public ServiceSpecDto? Current => Stored is null ? null : field ??= _changes.SpecOf(Stored);

    /// <summary>The <c>VOLUME</c> paths of the desired image, if a preview has read them.</summary>
    public IReadOnlyList<string> DeclaredVolumes { get; set; } = [];

    /// <inheritdoc cref="ChangedPaths.FindReplacedAsync"/>
    public string? ReplacedPath { get; set; }

    public string Subject => StackChanges.OriginOf(Desired.Labels) ?? $"services.{Planned.Key ?? Name}";

    /// <summary>Null keeps the stored credentials, which may still work if the client has none.</summary>
    public string? RegistryAuth =>
        Stored is not null && Planned.RegistryAuth == RegistryCredentials.None ? null : Planned.RegistryAuth;

    /// <inheritdoc cref="StackChangeDto.Resumes"/>
    public bool Resumes => Stored is not null
        && ServiceMapper.UpdateStatusOf(_changes.State, Stored)
            is { State: "paused" or "rollback_paused", Canary: null or 0 };

    public IEnumerable<string> AwaitedJobs => WritePrerequisites.AwaitedJobs(Desired.Labels);
}
