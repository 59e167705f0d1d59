using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Transport;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

/// <summary>Sends messages over one HTTP/2 stream per peer, with mutual TLS.</summary>
public sealed class PeerTransport(PeerContext context) : IPeerTransport, IAsyncDisposable
{
    /// <summary>The limit of announced addresses. When it is reached, those of non-members are evicted.</summary>
    private const int MaxAnnounced = 64;

    private readonly Lock _lock = new();
    private readonly List<PeerSender> _replaced = [];
    private volatile ImmutableSortedDictionary<MemberId, PeerSender> _senders =
        ImmutableSortedDictionary<MemberId, PeerSender>.Empty;

    // The newest stream of each member that is connected to this one.
    private readonly ConcurrentDictionary<MemberId, Connection> _connected = new();

    private ImmutableSortedDictionary<MemberId, string> _announced = ImmutableSortedDictionary<MemberId, string>.Empty;
    private Membership _membership = new() { Incarnation = 0 };
    private MemberId _self;
    private ulong _incarnation;
    private int _format;
    private bool _ended;

    public void Attach(MemberId self, ulong incarnation, int format, Action<MemberId> lost)
    {
        (_self, _incarnation, _format) = (self, incarnation, format);
        context.Lost = lost;
    }

    public void SetPeers(Membership membership)
    {
        lock (_lock)
        {
            _membership = membership;
            _announced = _announced.RemoveRange(membership.Removed);
            Update();
        }
    }

    /// <summary>Records a peer's announced address, and ends any reconnect backoff. It is tried alongside the one in
    /// the membership, because a lagging member may learn the leader's address from the log late or never.</summary>
    /// <param name="address">ignored unless it is <c>ip:port</c></param>
    public void AddAddress(MemberId member, string address)
    {
        if (member == _self || !IPEndPoint.TryParse(address, out var at) || at.Port == 0)
            return;
        lock (_lock)
        {
            if (_membership.HasRemoved(member))
                return;
            if (_announced.GetValueOrDefault(member) != address)
                SetAnnounced(member, address);
        }
        _senders.GetValueOrDefault(member)?.Retry(address);
    }

    /// <summary>Adds an address at which discovery found the member, unless the link to it is already up. An address
    /// that the member announces later replaces it.</summary>
    public void Suggest(MemberId member, string address)
    {
        if (!LinkTo(member).IsUp)
            AddAddress(member, address);
    }

    /// <summary>Registers an incoming stream. Its format replaces the old one, as the peer may be upgraded.</summary>
    /// <param name="format">the latest command format that the peer reads</param>
    /// <returns>dispose when the stream ends; the peer's format is then unknown</returns>
    public IDisposable Connect(MemberId member, int format) =>
        _connected[member] = new Connection(this, member, format);

    public void Send(Message message) => _senders.GetValueOrDefault(message.To)?.Queue.Add(message);

    public PeerLink LinkTo(MemberId member) =>
        (_senders.GetValueOrDefault(member)?.Link ?? new PeerLink(false, "the manager's address is unknown")) with
        {
            Format = _connected.GetValueOrDefault(member)?.Format ?? 0,
        };

    public bool IsHostUp(MemberId member) => _senders.GetValueOrDefault(member)?.IsHostUp == true;

    public long QueuedTo(MemberId member) => _senders.GetValueOrDefault(member)?.Queue.Bytes ?? 0;

    public async ValueTask DisposeAsync()
    {
        PeerSender[] all;
        lock (_lock)
        {
            _ended = true;
            all = [.. _senders.Values, .. _replaced];
        }
        await Task.WhenAll(all.Select(sender => sender.DisposeAsync().AsTask()));
    }

    private void SetAnnounced(MemberId member, string address)
    {
        if (_announced.Count >= MaxAnnounced)
            _announced = _announced.RemoveRange(_announced.Keys.Where(known => _membership.Find(known) is null));
        _announced = _announced.SetItem(member, address);
        Update();
    }

    private void Update()
    {
        if (_ended)
            return;
        var next = _senders.ToBuilder();
        var others = _membership.Members.Select(member => member.Id).Union(_announced.Keys)
            .Where(id => id != _self && AddressesOf(id).Length > 0).ToArray();
        foreach (var removed in _senders.Keys.Except(others))
            RetireSender(next, removed);
        foreach (var member in others)
            EnsureSender(next, member);
        _senders = next.ToImmutable();
        _replaced.RemoveAll(sender => sender.HasEnded);
    }

    private string[] AddressesOf(MemberId id) =>
    [
        .. new[] { _membership.Find(id)?.Address ?? "", _announced.GetValueOrDefault(id, "") }
            .Where(address => address.Length > 0).Distinct(StringComparer.Ordinal),
    ];

    /// <summary>Keeps a removed member's sender for a while, so that it learns of its removal.</summary>
    private void RetireSender(ImmutableSortedDictionary<MemberId, PeerSender>.Builder next, MemberId removed)
    {
        if (next[removed].HasEnded)
            next.Remove(removed);
        else if (!next[removed].IsLeaving)
            next[removed].StopAfter(context.Options.RemovalLinger);
    }

    private void EnsureSender(ImmutableSortedDictionary<MemberId, PeerSender>.Builder next, MemberId member)
    {
        var addresses = AddressesOf(member);
        if (next.TryGetValue(member, out var sender))
        {
            if (sender.TrySetAddresses(addresses))
                return;
            sender.StopAfter(TimeSpan.Zero);
            _replaced.Add(sender);
        }
        var hello = new PeerHello
        {
            Protocol = PeerHello.CurrentProtocol,
            From = _self.Value,
            To = member.Value,
            Incarnation = _incarnation,
            Address = context.Address,
            Format = _format,
        };
        next[member] = new PeerSender(hello, addresses, context);
    }

    private sealed class Connection(PeerTransport transport, MemberId member, int format) : IDisposable
    {
        public int Format => format;

        /// <summary>An earlier stream may end late, and must not unregister the current one.</summary>
        public void Dispose() => transport._connected.TryRemove(KeyValuePair.Create(member, this));
    }
}

public sealed record PeerContext(ClusterConnector Connector, TimeProvider Time, ILogger Logger)
{
    public PeerOptions Options { get; init; } = new();

    public Randomness Randomness { get; init; } = new();

    /// <summary>This member's <c>ip:port</c>, announced to peers.</summary>
    public string Address { get; init; } = "";

    /// <summary>Called when the connection to a peer breaks.</summary>
    public Action<MemberId> Lost { get; set; } = _ => { };
}
