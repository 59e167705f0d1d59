using Orchestrator.Client.Commands.Clustering;

namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeRoles
{
    public static CliCommand BuildPromote() => new(
        "node promote", "Promote nodes to managers.", (cli, ct) => EachAsync(cli, JoinTokenCommand.Manager, false, ct))
    {
        Examples = ["swarmnet node promote node2 node3"],
        Names = NodeClient.Kind,
    };

    public static CliCommand BuildDemote() => new(
        "node demote", "Demote managers to workers.",
        (cli, ct) => EachAsync(cli, JoinTokenCommand.Worker, cli.IsOn("--force"), ct))
    {
        Examples = ["swarmnet node demote node3"],
        Names = NodeClient.Kind,
        Flags = [Flag.Switch("--force", "Demote even if the cluster loses quorum", "-f")],
    };

    private static Task<int> EachAsync(Invocation cli, string role, bool force, CancellationToken ct) =>
        BatchRun.EachAsync(cli, async name =>
        {
            var node = await NameSearch.NodeAsync(cli, name, ct);
            if (node.Spec.Role == role)
            {
                cli.Out.WriteLine($"Node {node.Id} is already a {role}.");
                return;
            }
            await cli.Api.UpdateNodeAsync(node, node.Spec with { Role = role }, force, ct);
            cli.Out.WriteLine(role == JoinTokenCommand.Manager
                ? $"Node {name} promoted to a manager in the swarm."
                : $"Manager {name} demoted in the swarm.");
        });
}
