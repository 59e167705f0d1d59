namespace Orchestrator.Client.Commands.Images;

internal static class NodeResults
{
    /// <returns>whether the node was skipped or failed</returns>
    public static bool WriteProblem(Invocation cli, NodeImageResultDto node)
    {
        if (node.Skipped is not null)
            cli.Error.WriteLine($"{node.Hostname}: skipped: {node.Skipped}");
        if (node.Error is not null)
            cli.Error.WriteLine($"{node.Hostname}: failed: {node.Error}");
        return node is not { Skipped: null, Error: null };
    }
}
