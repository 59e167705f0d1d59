using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class PodValidator
{
    private const string Field = "TaskTemplate.Pod.Containers";

    public static void Check(ServiceSpec spec, ServiceSpec? before)
    {
        var (main, podContainers) = (PodOptions.MainName.Of(spec), spec.Template.PodContainers());
        CheckName($"label {PodOptions.MainName.Label}", main);
        if (podContainers.IsEmpty)
            return;
        if (podContainers.Length > TaskContainers.MaxPodContainers)
            throw ApiException.Bad(
                $"{Field}: more than the limit of {TaskContainers.MaxPodContainers} init containers and sidecars");
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (var podContainer in podContainers)
        {
            CheckName(Field, podContainer.Name);
            if (podContainer.Name == main)
                throw ApiException.Bad($"{Field}: '{main}' is the name of the main container: choose another name, or "
                    + $"set the label {PodOptions.MainName.Label}");
            if (!names.Add(podContainer.Name))
                throw ApiException.Bad($"{Field}: two containers are named '{podContainer.Name}'");
            try
            {
                Check(spec, podContainer, before?.Template.PodContainer(podContainer.Name));
            }
            catch (ApiException error)
            {
                throw PodMapper.ForContainer(podContainer.Name, error);
            }
        }
        RequireSameDrivers(spec.Template);
    }

    private static void CheckName(string field, string name)
    {
        if (name.Length is 0 or > Limits.NameLength || name[0] == '-' || name[^1] == '-'
            || !name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-'))
            throw ApiException.Bad($"{field}: '{name}' is not a valid container name: use lower-case letters, digits "
                + $"and -, at most {Limits.NameLength} characters, with a letter or digit at both ends");
    }

    private static void Check(ServiceSpec spec, PodContainer podContainer, PodContainer? before)
    {
        ContainerValidator.Check(podContainer.Container, before?.Container);
        ResourceValidator.Check(podContainer.Resources);
        TextChecks.Labels("Options", podContainer.Options);
        CommandValues.RejectHidden(podContainer.Options, before?.Options);
        if (podContainer.Options.Keys.FirstOrDefault(label => !PerContainerOptions.Contains(label)) is { } other)
            throw ApiException.Bad(ServiceOptions.Find(other) is null
                ? $"Options: unknown option {other}: expected one of {PerContainerOptions.List}"
                : $"Options: {other} applies to the whole service: set it as a service label");
        // Check it as a single-container spec. The service's labels were already checked with the main container.
        var view = spec.ViewOf(podContainer) with { Labels = podContainer.Options };
        if (TaskWideSetting(view) is { } setting)
            throw ApiException.Bad($"{setting} must be set on the main container, and then applies to the whole task");
        if (OptionRules.Validate(view) is { } problem)
            throw ApiException.Bad(problem);
        if (podContainer.Kind == PodContainerKind.Init && SidecarOnlySetting(podContainer) is { } unused)
            throw ApiException.Bad($"an init container cannot have {unused}: remove it, or use a sidecar");
    }

    private static string? TaskWideSetting(ServiceSpec view) => view.Template.Container switch
    {
        { Hostname.Length: > 0 } => "ContainerSpec.Hostname",
        { Hosts.IsEmpty: false } => "ContainerSpec.Hosts",
        { Dns: { Nameservers.IsEmpty: false } or { Search.IsEmpty: false } or { Options.IsEmpty: false } } =>
            "ContainerSpec.DNSConfig",
        { Sysctls.IsEmpty: false } => "ContainerSpec.Sysctls",
        var container when container.Labels.Keys.FirstOrDefault(
            label => ServiceOptions.Find(label) is { AllowedOnContainer: true }) is { } label => $"the label {label}",
        _ when !PlacementLabels.AffinitiesOf(view).IsEmpty || !PlacementLabels.ConstraintsOf(view).IsEmpty =>
            "an affinity or constraint",
        _ when view.Template.Resources?.Reservations?.Generic.IsEmpty == false => "a generic resource",
        _ => null,
    };

    private static string? SidecarOnlySetting(PodContainer podContainer)
    {
        var option = podContainer.Options.Keys.FirstOrDefault(label => PerContainerOptions.IsProbe(label)
            || label == PodOptions.PreStop.Label || label == PodOptions.PreStopSleep.Label);
        if (option is not null)
            return $"the option {option}";
        return podContainer.Container.Health?.Test is [not "NONE", ..] ? "a health check" : null;
    }

    /// <summary>The first container creates a volume, and the engine ignores the options of the others.</summary>
    private static void RequireSameDrivers(TaskTemplate template)
    {
        var volumes = template.AllMounts()
            .Where(mount => mount is { Type: MountType.Volume, Source.Length: > 0 } && !mount.IsScratch());
        foreach (var mounts in volumes.GroupBy(mount => mount.Source))
            if (mounts.FirstOrDefault(mount => !VolumeDrivers.AreSame(
                mount.Volume?.Driver, mounts.First().Volume?.Driver)) is { } other)
                throw ApiException.Bad($"volume {mounts.Key} has different drivers or driver options at "
                    + $"{mounts.First().Target} and {other.Target}: use the same ones in every container");
    }
}
