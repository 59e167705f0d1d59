using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>An external volume that a service starts to mount must exist. Swarm mode creates it empty.</summary>
internal static class ExternalVolumes
{
    /// <param name="ns">after its validation</param>
    /// <exception cref="CliException">no node has one of the volumes</exception>
    public static async Task RequireAsync(NamespaceDeploy ns, CancellationToken ct)
    {
        var missing =
            from pair in ns.Plan.Services.Zip(ns.Changes.Services)
            from difference in pair.Second.Differences
            where ns.Plan.Semantics != Semantics.Swarm && difference.Kind == ComposeDifferenceDto.MissingVolume
            select (Volume: difference, pair.First.Location);
        var errors = new List<ComposeProblem>();
        foreach (var (volume, location) in missing.DistinctBy(item => item.Volume.Subject))
        {
            var (name, engineName) = (volume.Subject, volume.EngineName ?? volume.Subject);
            // A node may not have reported a volume that was created a moment ago.
            if (!await ns.Cli.Api.HasEngineVolumeAsync(engineName, ct))
                errors.Add(new(location, $"external volume {name} does not exist: correct its name, create it on a "
                    + $"node with docker volume create {engineName}, or remove external", IsError: true));
        }
        if (errors.Count > 0)
            throw ComposeFiles.ErrorOf(ExitCode.NotFound, errors, areManifests: false);
    }
}
