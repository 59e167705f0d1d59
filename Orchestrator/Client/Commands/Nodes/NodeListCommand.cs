using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeListCommand
{
    private sealed record Row(NodeDto Node, bool Self);

    public static CliCommand Build() => new("node ls", "List the nodes of the cluster; * marks this one.", RunAsync)
    {
        Examples = ["swarmnet node ls", "swarmnet node ls --filter role=manager --format '{{.Hostname}} {{.Status}}'"],
        Flags =
        [
            Flag.Filter("id, label, node.label, membership, name, role"),
            Flag.Format("table, json, or a template like '{{.Hostname}}'"), Flag.Quiet(),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var quiet = cli.IsOn("--quiet");
        var found = NodesAsync(cli, ct);
        var swarm = quiet ? Task.FromResult(new SwarmInfoDto()) : NameSearch.SwarmInfoAsync(cli, ct);
        // If both requests fail, report the error of the node list, whichever fails first.
        await Task.WhenAll(found, swarm).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var nodes = (await found).OrderBy(node => node.Description.Hostname, NaturalOrder.Instance).ToList();
        if (quiet)
            foreach (var node in nodes)
                cli.Out.WriteLine(node.Id);
        else
            Show(cli, nodes, await swarm);
    }

    private static void Show(Invocation cli, IReadOnlyList<NodeDto> nodes, SwarmInfoDto swarm)
    {
        var rows = nodes.Select(node => new Row(node, node.Id == swarm.NodeId)).ToList();
        var format = cli.Text("--format");
        var isDefaultTable = format is null or "" or "table";
        var marked = isDefaultTable || format!.StartsWith("table ", StringComparison.Ordinal);
        new ListView<Row>(Columns(marked)).Write(cli.Out, rows, format);
        cli.Out.Flush();
        if (isDefaultTable)
            foreach (var node in nodes.Where(node =>
                node.Status is { State: "unknown" or "ready", Message.Length: > 0 }))
                cli.Error.WriteLine($"{node.Description.Hostname}: {node.Status.Message}");
        if (isDefaultTable) // a node that is not ready needs no further explanation
            foreach (var node in nodes.Where(node => node is
                { Status.State: "ready", ManagerStatus: { Reachability: "unreachable", Problem.Length: > 0 } }))
                cli.Error.WriteLine($"{node.Description.Hostname}: {node.ManagerStatus!.Problem}");
        if (isDefaultTable && swarm.Quorum is { } quorum)
            cli.Error.WriteLine(QuorumLine.Of(quorum));
    }

    /// <summary>Without a leader, the error includes the quorum status as the contacted manager sees it.</summary>
    private static async Task<IReadOnlyList<NodeDto>> NodesAsync(Invocation cli, CancellationToken ct)
    {
        try
        {
            return await cli.Api.ListNodesAsync(FilterSyntax.ToJson(cli.Filters()), ct);
        }
        catch (CliException e) when (e.Code == ErrorCodes.NoLeader)
        {
            var quorum = (await NameSearch.SwarmInfoAsync(cli, ct)).Quorum;
            throw e.WithFix(quorum is null ? e.Fix : $"{QuorumLine.Of(quorum)}\n{e.Fix}");
        }
    }

    private static Column<Row>[] Columns(bool marked) =>
    [
        new("ID", "ID", row => marked && row.Self ? row.Node.Id + " *" : row.Node.Id),
        new("Self", "SELF", row => row.Self ? "true" : "false", IsShown: false),
        new("Hostname", "HOSTNAME", row => row.Node.Description.Hostname ?? ""),
        new("Status", "STATUS", row => TextFormat.Capitalize(row.Node.Status.State)),
        new("Availability", "AVAILABILITY", row => TextFormat.Capitalize(row.Node.Spec.Availability)),
        new("ManagerStatus", "MANAGER STATUS", row => ManagerStatus(row.Node)),
        new("EngineVersion", "ENGINE VERSION", row => row.Node.Description.Engine.EngineVersion ?? ""),
        new("Address", "ADDRESS", row => row.Node.Status.Addr ?? "", IsShown: false),
        new("Role", "ROLE", row => row.Node.Spec.Role ?? "", IsShown: false),
        new("Message", "MESSAGE", row => row.Node.Status.Message ?? "", IsShown: false),
    ];

    private static string ManagerStatus(NodeDto node) => node.ManagerStatus switch
    {
        null => "",
        { Leader: true } => "Leader",
        var status => TextFormat.Capitalize(status.Reachability),
    };
}
