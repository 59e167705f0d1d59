using System.Collections;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Networks;

/// <summary>Numbers of nodes in the networks. Pure.</summary>
public static class NodeNumbers
{
    /// <returns>the lowest that no node has; 0 when all are taken</returns>
    public static int Free(StateSnapshot state)
    {
        var taken = new BitArray(Defaults.MostNodeNumbers + 1);
        foreach (var node in state.Nodes.Values)
            if (node.Number is > 0 and <= Defaults.MostNodeNumbers)
                taken[node.Number] = true;
        for (var number = 1; number <= Defaults.MostNodeNumbers; number++)
            if (!taken[number])
                return number;
        return 0;
    }
}
