using Orchestrator.Control.Services;
using Orchestrator.Control.Upgrades;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Upgrades;

/// <summary>Versions up to 0.6 did not pass the Compose keys of <see cref="ResourceOptions"/> to the engine. A service
/// that they created gets them once its file changes them or replaces its tasks anyway, so that an unchanged file
/// restarts nothing. Pure.</summary>
internal static class IgnoredTuning
{
    private static IEnumerable<string> Labels => ResourceOptions.All.Select(option => option.Label);

    /// <param name="spec">of a stack deployment, as it would be stored</param>
    /// <returns>the spec, or one that has the options in the label <see cref="LabelNames.Deferred"/> instead</returns>
    public static ServiceSpec Omit(StateSnapshot state, Service old, ServiceSpec spec)
    {
        var stored = old.Spec;
        if (stored.HasSafeDefaults || HasTuning(stored) || !HasTuning(spec))
            return spec;
        var deferred = string.Join("; ", FlagsOf(spec));
        var mayBeUnchanged = stored.Labels.TryGetValue(LabelNames.Deferred, out var earlier)
            ? earlier == deferred
            : FirstDeployments.IsPending(state, old);
        if (!mayBeUnchanged)
            return spec;
        var without = spec with
        {
            Labels = spec.Labels.RemoveRange(Labels).SetItem(LabelNames.Deferred, deferred),
            Template = spec.Template with
            {
                Pod = spec.Template.Pod is not { } pod ? null : pod with
                {
                    Containers =
                        [.. pod.Containers.Select(item => item with { Options = item.Options.RemoveRange(Labels) })],
                },
            },
        };
        return TemplateIdentity.AreEquivalent(stored, ServiceNetworks.Resolve(state, without)) ? without : spec;
    }

    /// <param name="service">after the update</param>
    public static IEnumerable<string> Warnings(ServiceSpec requested, Service? service)
    {
        if (service is null || !HasTuning(requested) || HasTuning(service.Spec))
            return [];
        // Once one container has an option, the next deployment applies those of the others.
        return [$"service {service.Spec.Name} gets its swap limit, CPU shares or soft memory limit with the next "
            + "deployment that replaces its tasks. To replace them now, run: swarmnet service update "
            + $"{FlagsOf(requested).First()} {service.Spec.Name}{Namespaces.Flag(service.Namespace)}"];
    }

    private static bool HasTuning(ServiceSpec spec) => FlagsOf(spec).Any();

    /// <summary>The flags of <c>service update</c> for each container that has such options.</summary>
    private static IEnumerable<string> FlagsOf(ServiceSpec spec) => spec.Template.PodContainers()
        .Select(item => FlagsOf(item.Options, $"--container {item.Name} ")).Prepend(FlagsOf(spec.Labels, ""))
        .OfType<string>();

    private static string? FlagsOf(ImmutableSortedDictionary<string, string> labels, string prefix)
    {
        var flags = ResourceOptions.All.Where(option => labels.ContainsKey(option.Label))
            .Select(option => $"{option.Flag}={labels[option.Label]}").ToList();
        return flags.Count > 0 ? prefix + string.Join(' ', flags) : null;
    }
}
