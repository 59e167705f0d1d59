using System.Text.RegularExpressions;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Delays a <see cref="StepwiseDeployment"/>'s removal of called services until the stack converges.</summary>
/// <remarks>The old tasks that call them keep serving during an update, and after a failed one.</remarks>
internal static partial class DeferredRemovals
{
    /// <param name="kept">the stored services that stay</param>
    /// <param name="wanted">the specs that are being deployed</param>
    /// <returns>the names of the removed services that must wait</returns>
    public static HashSet<string> Choose(
        IEnumerable<ServiceDto> removed, IEnumerable<ServiceDto> kept, IReadOnlyList<ServiceSpecDto> wanted)
    {
        var deferred = new HashSet<string>(StringComparer.Ordinal);
        var takenNames = wanted.SelectMany(NamesOf).ToHashSet(StringComparer.OrdinalIgnoreCase);
        // A service cannot wait if the new ones need its resources, its data or one of its DNS names.
        var candidates = (
            from service in removed
            where !MayBlock(service.Spec, wanted) && !takenNames.Overlaps(NamesOf(service.Spec))
            from name in NamesOf(service.Spec)
            select (name, service.Spec)).ToLookup(x => x.name, x => x.Spec, StringComparer.OrdinalIgnoreCase);
        var callers = new Queue<ServiceSpecDto>(kept.SelectMany(RunningSpecs));
        while (candidates.Count > 0 && callers.TryDequeue(out var caller))
            foreach (var called in HostNamesIn(caller).SelectMany(word => candidates[word]))
                if (deferred.Add(called.Name!))
                    callers.Enqueue(called); // it keeps running, so the services that it calls must wait too
        return deferred;
    }

    public static void Announce(Invocation run, IEnumerable<string> names)
    {
        foreach (var name in names)
            run.Error.WriteLine($"Service {name} is removed only if this command sees the stack converge, because "
                + "the running version uses it.");
    }

    private static IEnumerable<ServiceSpecDto> RunningSpecs(ServiceDto service) =>
        service is { PreviousSpec: { } previous, UpdateStatus.State: not ("completed" or "rollback_completed") }
            ? [service.Spec, previous]
            : [service.Spec];

    /// <summary>A new task may be unable to start until this service releases its node's resources or data.</summary>
    private static bool MayBlock(ServiceSpecDto spec, IReadOnlyList<ServiceSpecDto> wanted) =>
        spec.TaskTemplate?.Resources?.Reservations
            is { NanoCpus: > 0 } or { MemoryBytes: > 0 } or { GenericResources.Count: > 0 }
        || (spec.EndpointSpec?.Ports ?? []).Any(port => port.PublishMode == "host")
        || (spec.TaskTemplate?.Networks ?? []).All(network => network.Aliases is null or []) // the host's network
        || DataOf(spec).Any(source => wanted.SelectMany(DataOf).Any(other => PathNames.Overlap(source, other)));

    private static IEnumerable<string> DataOf(ServiceSpecDto spec) => spec.Mounts()
        .Where(mount => mount is { ReadOnly: false, Source.Length: > 0 }).Select(mount => mount.Source!.TrimEnd('/'));

    private static IEnumerable<string> NamesOf(ServiceSpecDto spec) =>
        (spec.TaskTemplate?.Networks ?? []).SelectMany(network => network.Aliases ?? []).Append(spec.Name!);

    /// <summary>The possible host names in a service's dependencies, variables and command.</summary>
    private static IEnumerable<string> HostNamesIn(ServiceSpecDto spec) => spec.TaskTemplate.Containers()
        .SelectMany(container => (container.Env ?? []).Concat(container.Command ?? []).Concat(container.Args ?? []))
        .Append(spec.Labels?.GetValueOrDefault(ServiceOptions.DependsOn.Label) ?? "")
        .SelectMany(text => HostName().Matches(text)).Select(match => match.Value);

    [GeneratedRegex(@"[\w.-]+")]
    private static partial Regex HostName();
}
