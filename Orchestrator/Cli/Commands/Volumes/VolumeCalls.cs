using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;

namespace Orchestrator.Cli.Commands.Volumes;

/// <summary>Requests to the volume API.</summary>
internal static class VolumeCalls
{
    private const string Collection = "swarmnet/v1/volumes";

    public static string PathOf(string name, string suffix = "") => ApiQuery.Path(Collection, name, suffix);

    /// <param name="node">null: of all nodes</param>
    public static Task<IReadOnlyList<ClusterVolumeDto>> ListAsync(ApiClient api, string? node, CancellationToken ct) =>
        api.GetAsync(ApiQuery.With($"/{Collection}", ("node", node)), wire => wire.IReadOnlyListClusterVolumeDto, ct);

    /// <returns>none if the volume does not exist</returns>
    public static async Task<IReadOnlyList<VolumeCopyDto>> CopiesAsync(ApiClient api, string name, CancellationToken ct)
    {
        try
        {
            return (await api.GetAsync(PathOf(name), wire => wire.ClusterVolumeDto, ct)).Copies;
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
                from volume in await ListAsync(api, node, ct)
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
