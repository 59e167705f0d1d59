using Orchestrator.Control.Store;

namespace Orchestrator.Control.Networks;

/// <summary>
/// Gives tasks their addresses, those of a network in a row: one that is free again rests until all others had their
/// turn, as caches and connections may still know whose it was. Who begins without a memory goes on behind the newest
/// address that the state shows. For one thread.
/// </summary>
public sealed class TaskAddresses
{
    private readonly Dictionary<NetworkId, AddressRows> _networks = [];
    private StateSnapshot _state = StateSnapshot.Empty;
    private long _run;

    public TaskAddresses()
    {
    }

    public TaskAddresses(StateSnapshot state) => Begin(state);

    /// <summary>What was given until now is in the state, or has not come about.</summary>
    public void Begin(StateSnapshot state)
    {
        (_state, _run) = (state, _run + 1);
        if (_networks.Count <= state.Networks.Count)
            return;
        foreach (var gone in _networks.Keys.Where(id => state.Network(id) is null).ToArray())
            _networks.Remove(gone);
    }

    public bool HasFree(SwarmNetwork network)
    {
        var rows = RowsOf(network);
        return rows.First.HasFree(_state) && rows.Second?.HasFree(_state) != false;
    }

    /// <summary>The next free address; nobody else gets it in this run.</summary>
    public NetworkAddress Take(SwarmNetwork network)
    {
        Invariant.Require(HasFree(network), "the caller has checked that an address is free");
        var rows = RowsOf(network);
        return new NetworkAddress
        {
            Network = network.Id, Address = rows.First.Take(), Address6 = rows.Second?.Take() ?? "",
        };
    }

    private AddressRows RowsOf(SwarmNetwork network)
    {
        if (!_networks.TryGetValue(network.Id, out var rows)
            || (rows.Run != _run && rows.ExtraSubnets != network.ExtraSubnets.Length))
        {
            var newest = NewestOn(network.Id);
            rows = new AddressRows(
                new AddressRow(network.Id, AddressSpace.Of(network), newest?.Address),
                AddressSpace.Of6(network) is { } space6 ? new AddressRow(network.Id, space6, newest?.Address6) : null,
                network.ExtraSubnets.Length);
            _networks[network.Id] = rows;
        }
        if (rows.Run != _run)
        {
            rows.Run = _run;
            rows.First.Begin();
            rows.Second?.Begin();
        }
        return rows;
    }

    /// <summary>Of the task that was made last; ended ones count, as long as they are kept.</summary>
    private NetworkAddress? NewestOn(NetworkId network)
    {
        var services = new HashSet<ServiceId>();
        foreach (var (_, owner) in _state.Claims.StartingWith(Claim.OnNetwork(network)))
            if (_state.Tasks.TryGetValue(owner, out var task))
                services.Add(task.ServiceId);
            else
                services.Add(new ServiceId(owner));
        var newest = services.SelectMany(service => _state.TasksOf(service).Values)
            .Where(task => OnNetwork(task) is not null)
            .MaxBy(task => (task.Meta.CreatedAt, AddressBlock.ParseAddress(OnNetwork(task)!.Address)));
        return newest is null ? null : OnNetwork(newest);

        NetworkAddress? OnNetwork(ServiceTask task) => task.Addresses.FirstOrDefault(has => has.Network == network);
    }

    /// <param name="First">IPv4</param>
    /// <param name="Second">IPv6</param>
    private sealed record AddressRows(AddressRow First, AddressRow? Second, int ExtraSubnets)
    {
        public long Run { get; set; }
    }

    /// <summary>Goes round the ring of addresses, once in a run at most.</summary>
    /// <param name="last">given before; null or empty: none</param>
    private sealed class AddressRow(NetworkId network, AddressSpace space, string? last)
    {
        private UInt128 _next = last is { Length: > 0 } ? space.After(AddressBlock.ParseAddress(last)) : space.At(0);
        private UInt128 _left;
        private bool _isFree;

        public void Begin() => (_left, _isFree) = (space.Count, false);

        public bool HasFree(StateSnapshot state)
        {
            while (!_isFree && _left > 0)
                if (state.Claims.ContainsKey(Claim.Address(network, space.TextOf(_next))))
                    Advance();
                else
                    _isFree = true;
            return _isFree;
        }

        public string Take()
        {
            var address = space.TextOf(_next);
            Advance();
            return address;
        }

        private void Advance() => (_next, _left, _isFree) = (space.After(_next), _left - 1, false);
    }
}
