using Orchestrator.Control.Safety;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Validates dependencies on other services: shared resources and start order.</summary>
internal static class DependencyValidator
{
    public static void Check(ServiceSpec spec)
    {
        if (!Dependencies.Of(spec).Any(dependency => dependency.Network))
            return;
        var setting = spec.Template.Container switch
        {
            _ when spec.Endpoint is { Ports.IsEmpty: false } => "published ports",
            _ when !spec.Template.Networks.IsEmpty => "networks",
            { Hostname.Length: > 0 } => "a hostname",
            { Hosts.IsEmpty: false } => "extra hosts",
            { Dns: { } dns } when !(dns.Nameservers.IsEmpty && dns.Search.IsEmpty && dns.Options.IsEmpty) =>
                "DNS settings",
            _ => null,
        };
        if (setting is not null)
            throw ApiException.Bad($"label {ServiceOptions.NetworkFrom.Label}: a task that shares another task's "
                + $"network cannot have {setting} of its own; set them on the service that owns the network");
    }

    /// <summary>Rejects dependency cycles, whose tasks would never start.</summary>
    /// <remarks>Only a new dependency can close a cycle, and a longer one only if the service has a dependent. So the
    /// services of a chain do not each search the whole chain.</remarks>
    public static void CheckCycles(Service service, StateSnapshot state)
    {
        var stored = state.Service(service.Id)?.Spec;
        HashSet<ServiceId> seen = [];
        foreach (var (name, verb) in DependenciesOf(service.Spec).Except(stored is null ? [] : DependenciesOf(stored)))
            if ((IsNameOf(service, name) || Dependents.Of(state, service).Any())
                && PathTo(service, name, state, seen) is { } path)
                throw path.Length == 1
                    ? ApiException.Bad($"service {service.Spec.Name} cannot {verb} itself")
                    : new ApiException(
                        400,
                        $"service {service.Spec.Name} cannot {verb} {name}, which depends on it itself: "
                            + string.Join(" → ", path.Prepend(service.Spec.Name)),
                        ErrorCodes.DependencyCycle) { ConflictsWith = path };
    }

    private static IEnumerable<(string Service, string Verb)> DependenciesOf(ServiceSpec spec) =>
        SpecReferences.Of(spec, ReferenceKind.SharedService).Select(name => (name, "share resources with"))
            .Concat(SpecReferences.Of(spec, ReferenceKind.Dependency).Select(name => (name, "wait for")));

    private static bool IsNameOf(Service service, string name) =>
        name == service.Id.Value || string.Equals(name, service.Spec.Name, StringComparison.OrdinalIgnoreCase);

    /// <returns>the dependency path from the named service to this one; null if there is none</returns>
    private static ImmutableArray<string>? PathTo(
        Service service, string name, StateSnapshot state, HashSet<ServiceId> seen)
    {
        if (IsNameOf(service, name))
            return [service.Spec.Name];
        if (state.ResolveService(name) is not { } other || !seen.Add(other.Id))
            return null;
        foreach (var (next, _) in DependenciesOf(other.Spec))
            if (PathTo(service, next, state, seen) is { } path)
                return [other.Spec.Name, .. path];
        return null;
    }
}
