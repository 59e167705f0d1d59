using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeUpdate
{
    private const string Drain = NodeDrain.Availability;

    public static CliCommand Build() => new("node update", "Change a node's availability, role or labels.", RunAsync)
    {
        Examples =
        [
            "swarmnet node update --availability drain --wait node2",
            "swarmnet node update --label-add disk=ssd node2",
        ],
        OneName = NodeClient.Kind,
        Flags =
        [
            Flag.Text("--availability", "active (accept tasks), pause (no new tasks) or drain (move tasks away)"),
            Flag.Switch("--wait", "With --availability drain: wait until all tasks have moved, and show progress"),
            Flag.Text("--deadline", "With --availability drain: stop remaining tasks after this time (default 1m)",
                "duration"),
            Flag.Switch(NodeDrain.MoveVolumes, "With --availability drain: move the node's volumes too"),
            Flag.Text("--role", "Node role: worker or manager"),
            Flag.List("--label-add", "Add or replace a label, key=value"),
            Flag.List("--label-rm", "Remove a label by its key"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var availability = run.Choice("--availability", "active", "pause", Drain);
        var role = run.Choice("--role", "worker", "manager");
        var deadline = run.Parse("--deadline", DurationSyntax.ParseNanoseconds);
        if (availability != Drain && (deadline is not null || run.IsOn("--wait")))
            throw CliException.Usage("--wait and --deadline require --availability drain");
        if (availability != Drain && run.IsOn(NodeDrain.MoveVolumes))
            throw CliException.Usage($"{NodeDrain.MoveVolumes} requires --availability drain");
        var node = await NameSearch.NodeAsync(run, run.Arguments[0], ct);
        var spec = node.Spec with
        {
            Availability = availability ?? node.Spec.Availability, Role = role ?? node.Spec.Role,
        };
        spec.Labels = run.EditLabels(spec.Labels);
        if (availability == Drain)
            return await NodeDrain.ApplyAsync(run, node, spec, deadline, run.IsOn("--wait"), ct);
        ServiceUpdateCalls.Warn(run, await run.Api.UpdateNodeAsync(node, spec, force: false, ct));
        run.Out.WriteLine(run.Arguments[0]);
        return ExitCode.Ok;
    }
}
