using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>The bounded input queues of the node's loop: proposals, requests and peer messages.</summary>
public sealed class NodeInbox(RaftNodeOptions options, Action wake)
{
    /// <summary>The sender of a larger message waits until the loop has taken it.</summary>
    private const int SmallMessage = 64 * 1024;

    private const int MessageCapacity = 256;

    /// <summary>Disconnect notifications are only hints, so any beyond this are dropped.</summary>
    private const int LostCapacity = 64;

    private readonly Channel<Proposal> _proposals = Bounded<Proposal>(options.InboxCapacity);
    private readonly Channel<NodeRequest> _requests = Bounded<NodeRequest>(options.InboxCapacity);
    private readonly Channel<Inbound> _messages = Bounded<Inbound>(MessageCapacity);
    private readonly Channel<MemberId> _lost = Bounded<MemberId>(LostCapacity);
    private int _waiting;
    private volatile string? _closed;

    /// <exception cref="ProposalException">too large, overloaded, no leader, or the node is stopping</exception>
    internal async Task<Applied> ProposeAsync(Proposal proposal, CancellationToken ct)
    {
        if (proposal.Command.Length > options.MaxProposalBytes)
            throw new ProposalException(ProposalFailure.TooLarge, $"the change is {proposal.Command.Length} bytes; "
                + $"the limit is {options.MaxProposalBytes} bytes. Split it into smaller changes.");
        var start = Stopwatch.GetTimestamp();
        RaftInstruments.Waiting.Add(1);
        try
        {
            await AddAsync(_proposals, proposal, ct);
            var applied = await proposal.Outcome.WaitAsync(ct);
            RaftInstruments.Transactions.Record(Stopwatch.GetElapsedTime(start).TotalSeconds);
            return applied;
        }
        finally
        {
            RaftInstruments.Waiting.Add(-1);
        }
    }

    /// <exception cref="ProposalException">overloaded, no leader, or the node is stopping</exception>
    internal async Task RequestAsync(NodeRequest request, CancellationToken ct)
    {
        await AddAsync(_requests, request, ct);
        await request.Outcome.WaitAsync(ct);
    }

    /// <summary>Completes when the message is queued. A stopped node drops it.</summary>
    internal async ValueTask ReceiveAsync(Message message, int bytes, CancellationToken ct)
    {
        // Continue asynchronously, so that the network read does not run on the loop.
        var taken = bytes > SmallMessage
            ? new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
            : null;
        if (!await TryAddAsync(_messages, new Inbound(message, taken), ct) || taken is null)
            return;
        await taken.Task.WaitAsync(ct);
    }

    public void OnPeerLost(MemberId member)
    {
        if (_lost.Writer.TryWrite(member))
            wake();
    }

    public bool TryTake(out MemberId lost) => _lost.Reader.TryRead(out lost);

    internal bool TryTake(out Message message)
    {
        var found = _messages.Reader.TryRead(out var inbound);
        message = inbound.Message;
        inbound.Taken?.TrySetResult();
        return found;
    }

    internal bool TryTake([MaybeNullWhen(false)] out Proposal proposal) =>
        _proposals.Reader.TryRead(out proposal);

    internal bool TryTake([MaybeNullWhen(false)] out NodeRequest request) =>
        _requests.Reader.TryRead(out request);

    public void ThrowIfClosed()
    {
        if (_closed is { } reason)
            throw Closed(reason);
    }

    /// <summary>Fails all queued and future requests.</summary>
    public void Close(string reason)
    {
        _closed ??= reason;
        _proposals.Writer.TryComplete();
        _requests.Writer.TryComplete();
        _messages.Writer.TryComplete();
        while (TryTake(out Proposal? proposal))
            proposal.Fail(Closed(_closed));
        while (TryTake(out NodeRequest? request))
            request.Fail(Closed(_closed));
        while (TryTake(out Message _))
        {
            // Drain the messages, so that their senders stop waiting.
        }
    }

    public static ProposalException Closed(string reason) => new(ProposalFailure.ShuttingDown, reason);

    private async Task AddAsync<T>(Channel<T> channel, T item, CancellationToken ct)
    {
        if (Interlocked.Increment(ref _waiting) > options.MaxWaiting)
        {
            Interlocked.Decrement(ref _waiting);
            throw new ProposalException(ProposalFailure.Overloaded,
                $"{options.MaxWaiting} requests are already waiting for the managers: try again in a moment");
        }
        try
        {
            if (!await TryAddAsync(channel, item, ct))
                ThrowIfClosed();
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }

    private async ValueTask<bool> TryAddAsync<T>(Channel<T> channel, T item, CancellationToken ct)
    {
        try
        {
            await channel.Writer.WriteAsync(item, ct);
            wake();
            return true;
        }
        catch (ChannelClosedException)
        {
            return false;
        }
    }

    private static Channel<T> Bounded<T>(int capacity) =>
        Channel.CreateBounded<T>(new BoundedChannelOptions(capacity) { SingleReader = true });

    /// <param name="Taken">completed when the loop has dequeued the message</param>
    private readonly record struct Inbound(Message Message, TaskCompletionSource? Taken);
}
