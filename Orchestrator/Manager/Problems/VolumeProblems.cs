using Orchestrator.Control.Volumes;

namespace Orchestrator.Manager.Problems;

/// <summary>The data of image volumes that their replicas have continued without. Pure.</summary>
internal static class VolumeProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state) =>
        from copy in state.Volumes.Values
        where KeptVolumes.WasLeftBehind(copy)
        let service = KeptVolumes.ServiceOf(state, copy)
        where service is not null
        let name = Namespaces.Qualify(copy.Namespace, copy.DisplayName)
        select new Problem(ProblemKind.Volume, $"{name}/{copy.Id}", new(
            Severity.Warn, "volumes",
            $"service {service.UniqueName} runs without the data in volume {name} on node {copy.Hostname}",
            copy.Warning,
            $"to return to that data, scale the service to 0, run {copy.ResetCommand()}, and scale it up again; to "
                + $"delete it: swarmnet volume rm --stale --node {copy.Hostname} {EngineNames.Arguments(copy.Name)}"))
        {
            Namespace = copy.Namespace, Service = service, Volume = copy.DisplayName, MayBeTransient = false,
        };
}
