using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterLeave
{
    /// <summary>The daemon first waits up to 165 s for its gateway, and 60 s for its tasks.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(5);

    public static CliCommand Build() => new("leave", "Remove this host from its cluster and stop its tasks.", RunAsync)
    {
        Examples = ["swarmnet leave"],
        Flags = [Flag.Switch("--force", "Leave even as a manager, which can lose quorum or the cluster state", "-f")],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = RequestTimeout };
        await api.LeaveSwarmAsync(cli.IsOn("--force"), ct);
        cli.Error.WriteLine("This host left the cluster.");
    }
}
