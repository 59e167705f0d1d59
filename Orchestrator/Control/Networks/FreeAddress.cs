using System.Diagnostics.CodeAnalysis;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Networks;

/// <summary>
/// Addresses for services, and for containers that join a network. Who decides at the same moment for another owner
/// seldom takes the same one, and what is free again is seldom taken next. Pure.
/// </summary>
public static class FreeAddress
{
    /// <param name="owner">the id of who gets it: where the search begins</param>
    /// <param name="taken">an address that the same transaction claims</param>
    public static bool TryFind(
        StateSnapshot state, SwarmNetwork network, string owner, [NotNullWhen(true)] out NetworkAddress? address,
        NetworkAddress? taken = null)
    {
        address = null;
        var space = AddressSpace.Of(network);
        if (FirstFree(space, space.At(StableHash.Of(owner))) is not { } free)
            return false;
        var found = new NetworkAddress { Network = network.Id, Address = space.TextOf(free) };
        if (AddressSpace.Of6(network) is { } space6)
        {
            if (FirstFree(space6, space6.Numbered(space.NumberOf(free))) is not { } free6)
                return false;
            found = found with { Address6 = space6.TextOf(free6) };
        }
        address = found;
        return true;

        UInt128? FirstFree(AddressSpace among, UInt128 next)
        {
            for (var left = among.Count; left > 0; left--, next = among.After(next))
                if (IsFree(among.TextOf(next)))
                    return next;
            return null;
        }

        bool IsFree(string text) => text != taken?.Address && text != taken?.Address6
            && !state.Claims.ContainsKey(Claim.Address(network.Id, text));
    }
}
