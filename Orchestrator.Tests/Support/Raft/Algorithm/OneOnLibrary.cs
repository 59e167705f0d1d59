using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Library;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Tests.Support.Raft.Algorithm;

/// <summary>A <see cref="One"/> with DotNext itself. A leader's appends may be sent after a call has returned.</summary>
/// <remarks>It needs no disposal: the library has no thread, and its timer ends when it waits for the core.</remarks>
internal sealed class OneOnLibrary : One, IPeerTransport
{
    private readonly ConcurrentQueue<Message> _sent = [];
    private readonly ConcurrentQueue<Message> _history = [];
    private readonly SharedCore _shared;
    private readonly LibraryCluster _library;

    public OneOnLibrary(
        HardState hard = default, IEnumerable<LogEntry>? log = null, Membership? membership = null,
        Func<RaftOptions, RaftOptions>? adjust = null)
        : base(hard, log, membership, adjust)
    {
        using var directory = new TemporaryDirectory();
        _shared = new SharedCore(Core, Self, this, () => { });
        _library = LibraryCluster.StartAsync(_shared, directory.Path, NullLogger.Instance).GetAwaiter().GetResult();
    }

    public void Attach(MemberId self, ulong incarnation, int format, Action<MemberId> lost) => throw new NotSupportedException();

    public void SetPeers(Membership membership)
    {
        // Every message is recorded.
    }

    public void Send(Message message)
    {
        _sent.Enqueue(message);
        _history.Enqueue(message);
    }

    public bool HasSent(MemberId to, ulong index) =>
        _history.OfType<Message.Append>().Any(append => append.To == to && append.Entries.Any(entry => entry.Index == index));

    public void Proposes()
    {
        Change(() => Core.Propose(new byte[1]));
        Says();
    }

    public PeerLink LinkTo(MemberId member) => new(IsUp: true, "");

    public bool IsHostUp(MemberId member) => false;

    protected override void Step(Message message)
    {
        if (_shared.Read(core => core.Step(message)) is { } request)
            _library.DecideAsync(request).AsTask().GetAwaiter().GetResult();
    }

    protected override Ready TakeReady()
    {
        _library.FollowCoreAsync().AsTask().GetAwaiter().GetResult();
        var first = _shared.TakeReady(); // may request a round
        Assert.That(SpinWait.SpinUntil(() => !_shared.Read(core => core.Library.IsAwaited), Eventually.Patience), "the library acts");
        var ready = first with { Messages = [] } is { IsEmpty: false } work ? work : _shared.TakeReady();
        List<Message> sent = [];
        while (_sent.TryDequeue(out var message))
            sent.Add(message);
        return ready with { Messages = [.. sent] };
    }

    protected override void Change(Action change)
    {
        lock (_shared.Lock)
            change();
    }
}
