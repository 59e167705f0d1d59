using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>With Compose's semantics, an external volume must exist. Swarm mode creates it empty.</summary>
internal static class ExternalVolumes
{
    /// <param name="ns">after its validation</param>
    /// <exception cref="CliException">no node has one of the volumes</exception>
    public static async Task RequireAsync(NamespaceDeploy ns, CancellationToken ct)
    {
        var missing =
            from pair in ns.Plan.Services.Zip(ns.Changes.Services)
            from difference in pair.Second.Differences
            where ns.Plan.Semantics == Semantics.Compose && difference.Kind == ComposeDifferenceDto.MissingVolume
            select (Name: difference.Subject, pair.First.Location);
        var errors = new List<ComposeProblem>();
        // A node may not have reported a volume that was created a moment ago.
        foreach (var (name, location) in missing.DistinctBy(volume => volume.Name))
            if (!await ns.Cli.Api.HasEngineVolumeAsync(name, ct))
                errors.Add(new(location, $"external volume {name} does not exist: correct its name, create it on a "
                    + $"node with docker volume create {name}, or remove external", IsError: true));
        if (errors.Count > 0)
            throw ComposeFiles.ErrorOf(ExitCode.NotFound, errors, areManifests: false);
    }
}
