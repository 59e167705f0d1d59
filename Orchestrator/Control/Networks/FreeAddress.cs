using System.Diagnostics.CodeAnalysis;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Networks;

/// <summary>
/// Finds free addresses for services and attached containers. Concurrent allocations for different owners rarely
/// collide, and a released address is rarely reused immediately. Pure.
/// </summary>
public static class FreeAddress
{
    /// <param name="owner">the owner's ID, whose hash is the start of the search</param>
    /// <param name="taken">an address that the same transaction allocates</param>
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

        UInt128? FirstFree(AddressSpace pool, UInt128 next)
        {
            for (var left = pool.Count; left > 0; left--, next = pool.After(next))
                if (IsFree(pool.TextOf(next)))
                    return next;
            return null;
        }

        bool IsFree(string text) => text != taken?.Address && text != taken?.Address6
            && !state.Claims.ContainsKey(Claim.Address(network.Id, text));
    }
}
