using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;

namespace Orchestrator.Cli.Commands.Volumes;

/// <summary>Volume queries that tolerate a missing volume or an older manager.</summary>
internal static class VolumeCalls
{
    /// <returns>none if the volume does not exist</returns>
    public static async Task<IReadOnlyList<VolumeCopyDto>> CopiesAsync(ApiClient api, string name, CancellationToken ct)
    {
        try
        {
            return (await api.GetVolumeAsync(name, ct)).Copies;
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            return [];
        }
    }

    /// <summary>One warning for each volume that tasks lose when the node is drained or removed.</summary>
    /// <param name="until">the event that ends the wait of these tasks</param>
    public static async Task<string> WarningsAsync(ApiClient api, string node, string until, CancellationToken ct)
    {
        try
        {
            return string.Concat(
                from volume in await api.ListVolumesAsync(node, ct)
                from copy in volume.Copies
                where copy.Slots.Count > 0
                select $"Warning: volume {volume.Name} stays on node {copy.Node}.{Outlook(volume.Name, copy)}\n");
        }
        catch (CliException)
        {
            return ""; // older managers track no volumes, and the node command reports all other errors
        }

        string Outlook(string name, VolumeCopyDto copy) =>
            (copy.UsedBy.Except(copy.FailsOver).ToArray() is [_, ..] waiting
                ? $" {string.Join(", ", waiting)} will wait until {until}. To start elsewhere with an empty volume: "
                    + $"swarmnet volume reset {name}"
                : "")
            + (copy.FailsOver.Count > 0
                ? $" {string.Join(", ", copy.FailsOver)} will start elsewhere without its data (volume failover)."
                : "");
    }
}
