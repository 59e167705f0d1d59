namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeUpdate
{
    public static CliCommand Build() => new("node update", "Change a node's availability, role or labels.", RunAsync)
    {
        Examples =
        [
            "swarmnet node update --availability drain --wait node2",
            "swarmnet node update --label-add disk=ssd node2",
        ],
        NameArgument = NodeClient.Kind,
        PlansFirstChange = true,
        Flags =
        [
            Flag.Text("--availability", "active (accept tasks), pause (no new tasks) or drain (move tasks away)"),
            Flag.Switch("--wait", "With --availability drain: wait until all tasks have moved, and show progress"),
            Flag.Text("--deadline", "With --availability drain: stop remaining tasks after this time (default 1m, "
                + "which spares jobs that may not be restarted)", "duration"),
            Flag.Switch(NodeDrain.MoveVolumes, "With --availability drain: move the node's volumes too"),
            Flag.Text("--role", "Node role: worker or manager"),
            Flag.List("--label-add", "Add or replace a label, key=value"),
            Flag.List("--label-rm", "Remove a label by its key"),
            PlannedChange.Option,
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var availability = cli.Choice("--availability", "active", "pause", NodeDrain.Availability);
        var role = cli.Choice("--role", "worker", "manager");
        var deadline = cli.Parse("--deadline", DurationSyntax.ParseWithDays);
        if (availability != NodeDrain.Availability && (deadline is not null || cli.IsOn("--wait")))
            throw CliException.Usage("--wait and --deadline require --availability drain");
        if (availability != NodeDrain.Availability && cli.IsOn(NodeDrain.MoveVolumes))
            throw CliException.Usage($"{NodeDrain.MoveVolumes} requires --availability drain");
        var node = await NameSearch.NodeAsync(cli, cli.Arguments[0], ct);
        var spec = node.Spec with
        {
            Availability = availability ?? node.Spec.Availability, Role = role ?? node.Spec.Role,
        };
        spec.Labels = cli.EditLabels(spec.Labels);
        if (availability == NodeDrain.Availability)
        {
            await NodeDrain.ApplyAsync(cli, node, spec, deadline, cli.IsOn("--wait"), ct);
            return;
        }
        cli.Warn(await cli.Api.UpdateNodeAsync(node, spec, force: false, ct));
        cli.Out.WriteLine(cli.Arguments[0]);
    }
}
