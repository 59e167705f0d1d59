using System.Collections;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Networks;

/// <summary>Allocates the numbers that identify nodes in networks. Pure.</summary>
public static class NodeNumbers
{
    /// <returns>the lowest unused number; 0 if all are taken</returns>
    public static int Free(StateSnapshot state)
    {
        var taken = new BitArray(Defaults.MaxNodeNumber + 1);
        foreach (var node in state.Nodes.Values)
            if (node.Number is > 0 and <= Defaults.MaxNodeNumber)
                taken[node.Number] = true;
        for (var number = 1; number <= Defaults.MaxNodeNumber; number++)
            if (!taken[number])
                return number;
        return 0;
    }
}
