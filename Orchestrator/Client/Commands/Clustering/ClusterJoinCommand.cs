using System.CommandLine;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterJoinCommand
{
    /// <summary>A joining manager waits for a leader that has registered it.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(2);

    public static CliCommand Build() => new("join", "Join this host to a cluster.", RunAsync)
    {
        Examples = ["swarmnet join --token SWMTKN-1-… 192.168.1.10:2377"],
        Usage = ArgumentSyntax.Exactly(1, "HOST:PORT"),
        Flags =
        [
            Flag.Text("--token", "Join token from \"swarmnet join-token\"; determines the node's role", "token"),
            .. NodeFlags(),
        ],
    };

    public static Option[] NodeFlags() =>
    [
        Flag.Text("--advertise-addr", "Address at which other nodes reach this node, IP[:PORT]", "address"),
        Flag.Text("--listen-addr", "Address to listen on for cluster traffic (default 0.0.0.0:2377)", "address"),
        Flag.Text("--availability", "Availability of this node: active, pause or drain (default active)"),
        Flag.Text("--data-path-addr", "Address or interface for overlay traffic (default: the advertised address)",
            "address"),
    ];

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        if (cli.Text("--token") is not { Length: > 0 } token)
            throw CliException.Usage(
                "the join token is missing", "in \"swarmnet join\"",
                "To get the full join command, run this on a manager: swarmnet join-token worker");
        var request = new SwarmJoinDto
        {
            ListenAddr = cli.Text("--listen-addr"),
            AdvertiseAddr = cli.Text("--advertise-addr"),
            DataPathAddr = cli.Text("--data-path-addr"),
            RemoteAddrs = [cli.Arguments[0]],
            JoinToken = token,
            Availability = cli.Choice("--availability", "active", "pause", "drain"),
        };
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = RequestTimeout };
        await api.JoinSwarmAsync(request, ct);
        var info = await NameSearch.SwarmInfoAsync(cli, ct);
        var role = info.ControlAvailable ? "manager" : "worker";
        cli.Error.WriteLine($"This host joined the cluster as a {role}, as node {info.NodeId}.");
    }
}
