using System.Diagnostics.CodeAnalysis;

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
        var ipv4 = AddressSpace.Of(network);
        if (FirstFree(ipv4, ipv4.At(StableHash.Of(owner))) is not { } free)
            return false;
        var found = new NetworkAddress { Network = network.Id, Address = ipv4.TextOf(free) };
        if (AddressSpace.OfIpv6(network) is { } ipv6)
        {
            if (FirstFree(ipv6, ipv6.AtOffset(ipv4.OffsetOf(free))) is not { } free6)
                return false;
            found = found with { Address6 = ipv6.TextOf(free6) };
        }
        address = found;
        return true;

        UInt128? FirstFree(AddressSpace pool, UInt128 next)
        {
            for (var remaining = pool.Count; remaining > 0; remaining--, next = pool.After(next))
                if (IsFree(pool.TextOf(next)))
                    return next;
            return null;
        }

        bool IsFree(string text) => text != taken?.Address && text != taken?.Address6
            && !state.IndexEntries.ContainsKey(IndexKey.Address(network.Id, text));
    }
}
