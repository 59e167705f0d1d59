namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeInspect
{
    public static CliCommand Build() => new("node inspect", "Show the details of nodes; self is this host.", RunAsync)
    {
        Examples = ["swarmnet node inspect self --pretty", "swarmnet node inspect node2 --format '{{.Status.State}}'"],
        Names = NodeClient.Kind,
        Usage = ArgumentSyntax.AtLeast(1, "self|NODE [NODE...]"),
        Flags = InspectRun.Flags("{{.Status.State}}"),
    };

    private static Task<int> RunAsync(Invocation cli, CancellationToken ct) => InspectRun.ShowAsync(
        cli,
        async name => await NameSearch.WithHintAsync(
            cli, NodeClient.Kind, await NameSearch.ResolveSelfAsync(cli, name, ct), cli.Api.InspectNodeAsync, ct),
        node => PrettyNode.Write(cli.Out, node, cli.Now));
}
