using System.Collections.Concurrent;
using System.Threading.Channels;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Tests.Unit.Raft;

/// <summary>An in-memory network between members. Tests can partition, delay and observe its links.</summary>
internal sealed class MemoryNetwork : IAsyncDisposable
{
    private readonly ConcurrentDictionary<MemberId, Func<Message, ValueTask>> _doors = new();
    private readonly ConcurrentDictionary<Link, Pump> _pumps = new();
    private readonly ConcurrentDictionary<Link, bool> _cut = new();
    private readonly ConcurrentDictionary<Link, TaskCompletionSource> _held = new();
    private readonly ConcurrentDictionary<MemberId, Membership> _followed = new();
    private long _sent;

    /// <summary>How many times a message is delivered. 0 drops it.</summary>
    public Func<Message, int> Copies { get; set; } = _ => 1;

    public long Sent => Interlocked.Read(ref _sent);

    /// <summary>True if no message is in flight, except on held links.</summary>
    public bool IsIdle => _pumps.All(pump => pump.Value.IsIdle || _held.ContainsKey(pump.Key));

    public IPeerTransport For(MemberId member) => new Port(this, member);

    public void Open(MemberId member, Func<Message, ValueTask> receiver) => _doors[member] = receiver;

    public void Close(MemberId member) => _doors.TryRemove(member, out _);

    /// <summary>The members to which a real transport would keep connections.</summary>
    public Membership FollowedBy(MemberId member) => _followed[member];

    /// <summary>Cuts or restores the member's links to all others, in both directions.</summary>
    public void Isolate(MemberId member, IEnumerable<MemberId> others, bool isCut = true)
    {
        foreach (var other in others.Where(other => other != member))
            (_cut[new Link(member, other)], _cut[new Link(other, member)]) = (isCut, isCut);
    }

    /// <summary>Cuts one direction of a link.</summary>
    public void Cut(MemberId from, MemberId to) => _cut[new Link(from, to)] = true;

    public void Heal() => _cut.Clear();

    /// <summary>Delays new messages to the member until the network is released.</summary>
    public void HoldTo(MemberId member, IEnumerable<MemberId> others)
    {
        foreach (var other in others.Where(other => other != member))
            _held[new Link(other, member)] = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    public void Release()
    {
        foreach (var link in _held.Keys)
            if (_held.TryRemove(link, out var held))
                held.SetResult();
    }

    public async ValueTask DisposeAsync()
    {
        Release();
        foreach (var pump in _pumps.Values)
            await pump.DisposeAsync();
    }

    private bool IsUp(Link link) => !_cut.GetValueOrDefault(link) && _doors.ContainsKey(link.To);

    private void Send(Message message)
    {
        var link = new Link(message.From, message.To);
        Interlocked.Increment(ref _sent);
        for (var copies = IsUp(link) ? Copies(message) : 0; copies > 0; copies--)
            _pumps.GetOrAdd(link, key => new Pump(this, key)).Add(message);
    }

    private readonly record struct Link(MemberId From, MemberId To);

    private sealed class Port(MemoryNetwork network, MemberId self) : IPeerTransport
    {
        public void Attach(MemberId member, ulong incarnation, int format, Action<MemberId> lost)
        {
            // Links are never reported as broken, so elections rely on timeouts alone.
        }

        // Only recorded: every member with a registered receiver is reachable.
        public void SetPeers(Membership membership) => network._followed[self] = membership;

        public void Send(Message message) => network.Send(message);

        public bool IsHostUp(MemberId member) => false;

        public PeerLink LinkTo(MemberId member) => new(network.IsUp(new Link(self, member)), "");
    }

    /// <summary>Carries the messages of one link, in order.</summary>
    private sealed class Pump : IAsyncDisposable
    {
        private readonly MemoryNetwork _network;
        private readonly Link _link;
        private readonly Channel<Message> _queue = Channel.CreateUnbounded<Message>();
        private readonly Task _loop;
        private int _inFlight;

        public Pump(MemoryNetwork network, Link link)
        {
            (_network, _link) = (network, link);
            _loop = LoopAsync();
        }

        public bool IsIdle => Volatile.Read(ref _inFlight) == 0;

        public void Add(Message message)
        {
            Interlocked.Increment(ref _inFlight);
            _queue.Writer.TryWrite(message);
        }

        public async ValueTask DisposeAsync()
        {
            _queue.Writer.TryComplete();
            await _loop;
        }

        private async Task LoopAsync()
        {
            await foreach (var message in _queue.Reader.ReadAllAsync())
            {
                if (_network._held.TryGetValue(_link, out var held))
                    await held.Task;
                if (_network.IsUp(_link) && _network._doors.TryGetValue(_link.To, out var receiver))
                    await receiver(message);
                Interlocked.Decrement(ref _inFlight);
            }
        }
    }
}
