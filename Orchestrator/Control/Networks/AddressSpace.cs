namespace Orchestrator.Control.Networks;

/// <summary>
/// A network's assignable addresses of one family, as a ring. Excludes the first and last address of each subnet,
/// the gateway, and reserved addresses.
/// </summary>
public sealed class AddressSpace
{
    private readonly AddressBlock _subnet;
    private readonly (UInt128 First, UInt128 Last)[] _ranges;

    private readonly UInt128 _lengthWithExcluded;

    private readonly HashSet<UInt128> _excluded;

    /// <param name="range">the assignable part of the subnet, possibly all of it</param>
    /// <param name="extra">subnets that follow in the ring</param>
    public AddressSpace(
        AddressBlock subnet, AddressBlock range, IEnumerable<UInt128> excluded, IEnumerable<AddressBlock> extra)
    {
        _subnet = subnet;
        _ranges =
        [
            (UInt128.Max(range.First, subnet.First + 1), UInt128.Min(range.Last, subnet.Last - 1)),
            .. extra.Select(block => (block.First + 1, block.Last - 1)),
        ];
        foreach (var (first, last) in _ranges)
            _lengthWithExcluded += last < first ? 0 : last - first + 1;
        _excluded = [.. excluded.Where(IsInRange)];
        Count = _lengthWithExcluded - (UInt128)_excluded.Count;
    }

    /// <summary>The number of assignable addresses, including those in use.</summary>
    public UInt128 Count { get; }

    /// <summary>The network's IPv4 addresses.</summary>
    public static AddressSpace Of(SwarmNetwork network) => Of(network, network.Subnet, network.Gateway);

    public static AddressSpace? OfIpv6(SwarmNetwork network) =>
        network.Subnet6.Length == 0 ? null : Of(network, network.Subnet6, network.Gateway6);

    /// <summary>The address at this position in the ring, wrapping around at the end.</summary>
    public UInt128 At(UInt128 position)
    {
        position %= _lengthWithExcluded;
        var i = 0;
        for (; position > _ranges[i].Last - _ranges[i].First; i++)
            position -= _ranges[i].Last - _ranges[i].First + 1;
        return SkipExcluded(_ranges[i].First + position);
    }

    public UInt128 After(UInt128 address) => SkipExcluded(Next(address));

    /// <summary>The address at this offset in the subnet if it is assignable, otherwise another one.</summary>
    public UInt128 AtOffset(UInt128 offset) =>
        IsInRange(unchecked(_subnet.First + offset)) ? SkipExcluded(_subnet.First + offset) : At(offset);

    public UInt128 OffsetOf(UInt128 address) => unchecked(address - _subnet.First);

    public string TextOf(UInt128 address) => _subnet.TextOf(address);

    private UInt128 SkipExcluded(UInt128 address)
    {
        for (var attempts = _excluded.Count; attempts > 0 && _excluded.Contains(address); attempts--)
            address = Next(address);
        return address;
    }

    private UInt128 Next(UInt128 address)
    {
        var i = RangeOf(address);
        return i >= 0 && address < _ranges[i].Last ? address + 1 : _ranges[(i + 1) % _ranges.Length].First;
    }

    private bool IsInRange(UInt128 address) => RangeOf(address) >= 0;

    private int RangeOf(UInt128 address)
    {
        for (var i = 0; i < _ranges.Length; i++)
            if (address >= _ranges[i].First && address <= _ranges[i].Last)
                return i;
        return -1;
    }

    private static AddressSpace Of(SwarmNetwork network, string subnet, string gateway)
    {
        var block = AddressBlock.Parse(subnet);
        var pool = network.Spec.Pools.FirstOrDefault(pool =>
            AddressBlock.TryParse(pool.Subnet, out var requested, out _) && requested == block) ?? new AddressPool();
        return new AddressSpace(
            block, pool.Range.Length > 0 ? AddressBlock.Parse(pool.Range) : block,
            pool.Reserved.Values.Append(gateway).Select(AddressBlock.ParseAddress),
            block.IsIpv6 ? [] : network.ExtraSubnets.Select(AddressBlock.Parse));
    }
}
