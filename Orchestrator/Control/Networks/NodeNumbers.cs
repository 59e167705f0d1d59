namespace Orchestrator.Control.Networks;

/// <summary>Allocates the numbers that identify nodes in networks. Pure.</summary>
public static class NodeNumbers
{
    /// <returns>the lowest unused number; 0 if all are taken</returns>
    public static int Free(StateSnapshot state) => Enumerable.Range(1, Defaults.MaxNodeNumber)
        .Except(state.Nodes.Values.Select(node => node.Number)).FirstOrDefault();
}
