using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Networks;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Checks a new or changed service against the cluster state, and allocates its resources. Pure.</summary>
internal static class ServiceAllocation
{
    /// <inheritdoc cref="Allocate"/>
    public static Service ForUpdate(
        StateSnapshot state, Service old, Service next, DateTimeOffset now, out ImmutableArray<Change> extraChanges)
    {
        if (JobUpdates.BlockingRun(old, next.Spec) is { } run)
            throw ApiException.Conflict($"run {run.Number} of {old.Spec.Name} is still in progress, and the label "
                + $"{ServiceOptions.ScheduleOverlap.Label} forbids overlapping runs: wait for the run to finish");
        return Allocate(state, next, now, out extraChanges);
    }

    /// <summary>Resolves the service's networks, and allocates its addresses and published ports.</summary>
    /// <param name="extraChanges">preconditions on the domains' secrets, and new subnets for full networks</param>
    public static Service Allocate(
        StateSnapshot state, Service service, DateTimeOffset now, out ImmutableArray<Change> extraChanges)
    {
        DependencyValidator.CheckCycles(service, state);
        CheckVolumeNames(service);
        service = service with { Spec = ServiceNetworks.Resolve(state, service.Spec) };
        service = CopiedLogins.RemoveFrom(service);
        if (!ServiceAllocator.TryAllocateGrowing(state, service, out var allocated, out var subnets, out var problem))
            throw AllocationError(state, service, problem);
        if (UserCertificates.Problem(state, service.Spec, now) is { } certificate)
            throw ApiException.Bad(certificate);
        extraChanges = [.. DomainSecrets.Of(state, service.Spec).Select(Change.Precondition), .. subnets];
        return allocated;
    }

    /// <summary>The agent checks the names again after it has expanded their templates.</summary>
    private static void CheckVolumeNames(Service service)
    {
        foreach (var mount in service.Spec.Template.AllMounts().Where(mount => mount.Type == MountType.Volume))
            if (!ContainerValidator.HasTemplate(mount.Source)
                && EngineNames.ProblemOf(service.Namespace, mount.Source) is { } problem)
                throw ApiException.Bad($"ContainerSpec.Mounts: mount {mount.Target}: {problem}");
            else if (PathNames.IsHostPath(mount.Source))
                throw ApiException.Bad($"ContainerSpec.Mounts: mount {mount.Target}: the name {mount.Source} is "
                    + "reserved for a host path: mount that path instead");
    }

    /// <summary>A conflict names the owner of the route (409) or port (400). Every other failure is a 400.</summary>
    private static ApiException AllocationError(StateSnapshot state, Service service, string problem)
    {
        if (RouteAdmission.Check(state, service) is { IsConflict: true } route && route.Message == problem)
            return new(409, problem, ErrorCodes.InUse) { ConflictsWith = route.Owner is { } name ? [name] : null };
        // A clash with the overlay's UDP port is no conflict: released clients exit with 1 for it.
        if (PublishedPorts.FindConflict(state, service) is { IsDataPort: false } port && port.Message == problem)
            return new(400, problem, ErrorCodes.InUse) { ConflictsWith = port.Owner is { } owner ? [owner] : null };
        return ApiException.Bad(problem);
    }
}
