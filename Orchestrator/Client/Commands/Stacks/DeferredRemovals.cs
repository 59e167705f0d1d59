using System.Text.RegularExpressions;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Chooses the removed services that others still call. A <see cref="StepwiseDeployment"/> removes them only
/// after the stack converges, because old tasks still call them during an update or after it fails.</summary>
internal static partial class DeferredRemovals
{
    /// <param name="desired">the specs that are being deployed</param>
    /// <returns>the names of the services whose removal is deferred</returns>
    public static HashSet<string> Choose(
        IEnumerable<ServiceDto> removed, IEnumerable<ServiceDto> keptServices, IReadOnlyList<ServiceSpecDto> desired)
    {
        var deferred = new HashSet<string>(StringComparer.Ordinal);
        var takenNames = desired.SelectMany(NamesOf).ToHashSet(StringComparer.OrdinalIgnoreCase);
        // A removal cannot be deferred if the new specs need the service's resources, data or DNS names.
        var deferrableByHostName = removed
            .Where(service => !MayBlockNewTasks(service.Spec, desired) && !takenNames.Overlaps(NamesOf(service.Spec)))
            .SelectMany(service => NamesOf(service.Spec), (service, name) => (Name: name, service.Spec))
            .ToLookup(pair => pair.Name, pair => pair.Spec, StringComparer.OrdinalIgnoreCase);
        var callers = new Queue<ServiceSpecDto>(keptServices.SelectMany(RunningSpecs));
        while (deferrableByHostName.Count > 0 && callers.TryDequeue(out var caller))
            foreach (var called in HostNamesIn(caller).SelectMany(host => deferrableByHostName[host]))
                if (deferred.Add(called.Name!))
                    callers.Enqueue(called); // it keeps running, so the services that it calls are needed too
        return deferred;
    }

    public static void Announce(Invocation cli, IEnumerable<string> names)
    {
        foreach (var name in names)
            cli.Error.WriteLine($"Service {name} is removed only if this command sees the stack converge, because "
                + "the running version uses it.");
    }

    private static IEnumerable<ServiceSpecDto> RunningSpecs(ServiceDto service) =>
        service is { PreviousSpec: { } previous, UpdateStatus.State: not ("completed" or "rollback_completed") }
            ? [service.Spec, previous]
            : [service.Spec];

    /// <summary>Whether the service holds reservations, host ports or data that a new task may need to start.</summary>
    private static bool MayBlockNewTasks(ServiceSpecDto spec, IReadOnlyList<ServiceSpecDto> desired) =>
        spec.TaskTemplate?.Resources?.Reservations
            is { NanoCpus: > 0 } or { MemoryBytes: > 0 } or { GenericResources.Count: > 0 }
        || (spec.EndpointSpec?.Ports ?? []).Any(port => port.PublishMode == "host")
        || (spec.TaskTemplate?.Networks ?? []).All(network => network.Aliases is null or []) // uses the host's network
        || WritableSourcesOf(spec).Any(
            source => desired.SelectMany(WritableSourcesOf).Any(other => PathNames.Overlap(source, other)));

    private static IEnumerable<string> WritableSourcesOf(ServiceSpecDto spec) => spec.Mounts()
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
