using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>An external volume that a service starts to mount must exist. Swarm mode creates it empty.</summary>
internal static class ExternalVolumes
{
    /// <param name="after">the namespace with the deployment's writes</param>
    /// <exception cref="ApiException">no node has one of the volumes</exception>
    public static async Task RequireAsync(
        ApiContext api, StackChanges changes, StateSnapshot after, CancellationToken ct)
    {
        var missing =
            from change in changes.Services
            where after.ServiceNamed(change.Name) is { } next && next.Revision != change.Stored?.Revision
            from difference in ComposeDifferences.Of(changes.State, after.ServiceNamed(change.Name)!.Spec)
            where difference.Kind == ComposeDifferenceDto.MissingVolume
            select (Volume: difference, change.Planned.Location);
        List<(string?, string)> errors = [];
        foreach (var (volume, location) in missing.DistinctBy(item => item.Volume.Subject))
        {
            // A node may not have reported a volume that was created a moment ago.
            var path = $"/volumes/{Uri.EscapeDataString(volume.EngineName!)}";
            var (found, _) = await api.Engines.OfCluster(changes.Manager)
                .SearchAsync(one => one.FindAsync(path, ct), ct);
            if (found.IsEmpty)
                errors.Add((location, $"external volume {volume.Subject} does not exist: correct its name, create it "
                    + $"on a node with docker volume create {volume.EngineName}, or remove external"));
        }
        changes.Refuse(StatusCodes.Status404NotFound, errors);
    }
}
