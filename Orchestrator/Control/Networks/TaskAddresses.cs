namespace Orchestrator.Control.Networks;

/// <summary>Allocates task addresses round-robin. A released address is reused last, because caches and connections may
/// still refer to its old owner. A new instance continues after the newest stored address. Not thread-safe.</summary>
public sealed class TaskAddresses
{
    private readonly Dictionary<NetworkId, Cursors> _networks = [];
    private StateSnapshot _state = StateSnapshot.Empty;
    private long _cycle;

    public TaskAddresses(StateSnapshot state) => Begin(state);

    /// <summary>Starts a scheduling cycle. Earlier allocations are either in the state or were not committed.</summary>
    public void Begin(StateSnapshot state)
    {
        (_state, _cycle) = (state, _cycle + 1);
        if (_networks.Count <= state.Networks.Count) // removed networks are forgotten only once they pile up
            return;
        foreach (var removed in _networks.Keys.Where(id => state.Network(id) is null).ToArray())
            _networks.Remove(removed);
    }

    public bool HasFree(SwarmNetwork network)
    {
        var cursors = CursorsOf(network);
        return cursors.Ipv4.HasFree(_state) && cursors.Ipv6?.HasFree(_state) != false;
    }

    /// <summary>Allocates the next free address for the rest of this cycle.</summary>
    public NetworkAddress Take(SwarmNetwork network)
    {
        // HasFree also moves the cursors to free addresses.
        Invariant.Require(HasFree(network), "the caller has checked that an address is free");
        var cursors = CursorsOf(network);
        return new() { Network = network.Id, Address = cursors.Ipv4.Take(), Address6 = cursors.Ipv6?.Take() ?? "" };
    }

    private Cursors CursorsOf(SwarmNetwork network)
    {
        // Added subnets need new cursors, but not within a cycle: new cursors would not know its allocations.
        if (!_networks.TryGetValue(network.Id, out var cursors)
            || (cursors.Cycle != _cycle && cursors.ExtraSubnetCount != network.ExtraSubnets.Length))
        {
            var newest = NewestOn(network.Id);
            cursors = new Cursors(
                new RingCursor(network.Id, AddressSpace.Of(network), newest?.Address),
                AddressSpace.OfIpv6(network) is { } ring6 ? new RingCursor(network.Id, ring6, newest?.Address6) : null,
                network.ExtraSubnets.Length);
            _networks[network.Id] = cursors;
        }
        if (cursors.Cycle != _cycle)
        {
            cursors.Cycle = _cycle;
            cursors.Ipv4.Begin();
            cursors.Ipv6?.Begin();
        }
        return cursors;
    }

    /// <summary>The address of the newest task, including finished tasks that are still stored.</summary>
    private NetworkAddress? NewestOn(NetworkId network)
    {
        // The value of each index entry is the ID of a task or of a service on the network.
        var services = _state.IndexEntries.StartingWith(IndexKey.OnNetwork(network))
            .Select(entry => _state.Tasks.GetValueOrDefault(entry.Value)?.ServiceId ?? new ServiceId(entry.Value))
            .Distinct();
        var newest = services.SelectMany(service => _state.TasksOf(service).Values)
            .Where(task => OnNetwork(task) is not null)
            .MaxBy(task => (task.Meta.CreatedAt, AddressBlock.ParseAddress(OnNetwork(task)!.Address)));
        return newest is null ? null : OnNetwork(newest);

        NetworkAddress? OnNetwork(ServiceTask task) => task.Addresses.FirstOrDefault(ip => ip.Network == network);
    }

    private sealed record Cursors(RingCursor Ipv4, RingCursor? Ipv6, int ExtraSubnetCount)
    {
        public long Cycle { get; set; }
    }

    /// <summary>Iterates over the network's addresses with wrap-around, at most once per scheduling cycle.</summary>
    /// <param name="last">the last allocated address; null or empty if none</param>
    private sealed class RingCursor(NetworkId network, AddressSpace addresses, string? last)
    {
        private UInt128 _next =
            last is { Length: > 0 } ? addresses.After(AddressBlock.ParseAddress(last)) : addresses.At(0);
        private UInt128 _remaining;
        private bool _isFree;

        public void Begin() => (_remaining, _isFree) = (addresses.Count, false);

        /// <summary>Skips the used addresses, so that <see cref="Take"/> returns a free one.</summary>
        public bool HasFree(StateSnapshot state)
        {
            while (!_isFree && _remaining > 0)
                if (state.IndexEntries.ContainsKey(IndexKey.Address(network, addresses.TextOf(_next))))
                    Advance();
                else
                    _isFree = true;
            return _isFree;
        }

        public string Take()
        {
            var address = addresses.TextOf(_next);
            Advance();
            return address;
        }

        private void Advance() => (_next, _remaining, _isFree) = (addresses.After(_next), _remaining - 1, false);
    }
}
