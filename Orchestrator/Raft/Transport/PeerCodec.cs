using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

internal static class PeerCodec
{
    /// <summary>An upper bound for a frame's size without its payloads.</summary>
    private const int FrameOverhead = 128;

    private const int EntryOverhead = 24;

    /// <summary>The message's approximate size in bytes, in memory and on the wire.</summary>
    public static int SizeOf(Message message) => FrameOverhead + message switch
    {
        Message.Append append => SizeOf(append.Entries),
        Message.SnapshotChunk chunk => chunk.Bytes.Length,
        Message.Forward forward => forward.Command.Length,
        _ => 0,
    };

    public static PeerFrame ToFrame(Message message)
    {
        var frame = new PeerFrame { Term = message.Term };
        return message switch
        {
            Message.PreVote vote => At(frame, vote.Last) with { Kind = PeerFrameKind.PreVote },
            Message.PreVoteReply reply => frame with { Kind = PeerFrameKind.PreVoteReply, Flag = reply.Granted },
            Message.Vote vote => At(frame, vote.Last) with { Kind = PeerFrameKind.Vote, Flag = vote.IsTransfer },
            Message.VoteReply reply => frame with { Kind = PeerFrameKind.VoteReply, Flag = reply.Granted },
            Message.Append append => At(frame, append.Previous) with
            {
                Kind = PeerFrameKind.Append, Entries = [.. append.Entries.Select(ToEntry)], Commit = append.Commit,
                ReadRound = append.ReadRound, Acknowledged = append.Acknowledged,
                Stalled = ImmutableArray.CreateRange(append.Stalled, static member => member.Value),
            },
            Message.AppendReply reply => At(frame, reply.Match) with
            {
                Kind = PeerFrameKind.AppendReply, Flag = reply.Accepted, ReadRound = reply.ReadRound,
                Rejected = reply.Rejected,
            },
            Message.SnapshotChunk chunk => At(frame, chunk.Position) with
            {
                Kind = PeerFrameKind.SnapshotChunk, Bytes = chunk.Bytes, Offset = chunk.Offset, Total = chunk.Total,
                Membership = MembershipCodec.Encode(chunk.Membership),
            },
            Message.SnapshotReply reply => At(frame, reply.Position) with
            {
                Kind = PeerFrameKind.SnapshotReply, Offset = reply.Next, Flag = reply.Installed,
            },
            Message.TimeoutNow => frame with { Kind = PeerFrameKind.TimeoutNow },
            Message.Forward forward => frame with
            {
                Kind = PeerFrameKind.Forward, Bytes = forward.Command, RequestId = forward.RequestId,
            },
            Message.ForwardRejected rejected => frame with
            {
                Kind = PeerFrameKind.ForwardRejected, RequestId = rejected.RequestId, Reason = (int)rejected.Reason,
            },
            Message.ReadIndex read => frame with { Kind = PeerFrameKind.ReadIndex, RequestId = read.RequestId },
            Message.ReadIndexReply reply => frame with
            {
                Kind = PeerFrameKind.ReadIndexReply, RequestId = reply.RequestId, Index = reply.Index,
            },
        };
    }

    /// <returns>null for a kind that a newer version may know</returns>
    /// <exception cref="InvalidDataException">the frame is invalid</exception>
    public static Message? ToMessage(PeerFrame frame, MemberId from, MemberId to)
    {
        var position = new LogPosition(frame.Index, frame.IndexTerm);
        var term = frame.Term;
        return frame.Kind switch
        {
            PeerFrameKind.PreVote => new Message.PreVote(from, to, term, position),
            PeerFrameKind.PreVoteReply => new Message.PreVoteReply(from, to, term, frame.Flag),
            PeerFrameKind.Vote => new Message.Vote(from, to, term, position, frame.Flag),
            PeerFrameKind.VoteReply => new Message.VoteReply(from, to, term, frame.Flag),
            PeerFrameKind.Append => new Message.Append(
                from, to, term, position, EntriesOf(frame), frame.Commit, frame.ReadRound)
            {
                Acknowledged = frame.Acknowledged,
                Stalled = ImmutableArray.CreateRange(frame.Stalled, static id => new MemberId(id)),
            },
            PeerFrameKind.AppendReply => new Message.AppendReply(
                from, to, term, frame.Flag, position, frame.ReadRound) { Rejected = frame.Rejected },
            PeerFrameKind.SnapshotChunk => ChunkOf(frame, from, to, position),
            PeerFrameKind.SnapshotReply => new Message.SnapshotReply(
                from, to, term, position, AtLeastZero(frame.Offset), frame.Flag),
            PeerFrameKind.TimeoutNow => new Message.TimeoutNow(from, to, term),
            PeerFrameKind.Forward => new Message.Forward(from, to, term, frame.Bytes) { RequestId = frame.RequestId },
            PeerFrameKind.ForwardRejected =>
                new Message.ForwardRejected(from, to, term, frame.RequestId, ReasonOf(frame)),
            PeerFrameKind.ReadIndex => new Message.ReadIndex(from, to, term, frame.RequestId),
            PeerFrameKind.ReadIndexReply => new Message.ReadIndexReply(from, to, term, frame.RequestId, frame.Index),
            _ => null,
        };
    }

    private static int SizeOf(ImmutableArray<LogEntry> entries)
    {
        var bytes = 0;
        foreach (var entry in entries)
            bytes += EntryOverhead + entry.Payload.Length;
        return bytes;
    }

    private static PeerFrame At(PeerFrame frame, LogPosition position) =>
        frame with { Index = position.Index, IndexTerm = position.Term };

    private static PeerEntry ToEntry(LogEntry entry) =>
        new() { Term = entry.Term, Kind = (int)entry.Kind, Payload = entry.Payload };

    private static ImmutableArray<LogEntry> EntriesOf(PeerFrame frame)
    {
        if (frame.Index > ulong.MaxValue - (ulong)frame.Entries.Length)
            throw new InvalidDataException($"the entries after index {frame.Index} overflow the index range");
        var entries = ImmutableArray.CreateBuilder<LogEntry>(frame.Entries.Length);
        foreach (var entry in frame.Entries)
        {
            var kind = (EntryKind)entry.Kind;
            if ((int)kind != entry.Kind || !Enum.IsDefined(kind))
                throw new InvalidDataException($"entry kind {entry.Kind} is not supported by this version");
            entries.Add(new LogEntry(frame.Index + (ulong)entries.Count + 1, entry.Term, kind, entry.Payload));
        }
        return entries.MoveToImmutable();
    }

    private static Message.SnapshotChunk ChunkOf(PeerFrame frame, MemberId from, MemberId to, LogPosition position)
    {
        var total = AtLeastZero(frame.Total);
        if (AtLeastZero(frame.Offset) > total - frame.Bytes.Length)
            throw new InvalidDataException(
                $"invalid chunk of {frame.Bytes.Length} bytes at offset {frame.Offset} in a snapshot of {total} bytes");
        return new Message.SnapshotChunk(from, to, frame.Term, position, frame.Offset, total, frame.Bytes)
        {
            Membership = MembershipCodec.Decode(frame.Membership.Span),
        };
    }

    private static ProposeResult ReasonOf(PeerFrame frame)
    {
        var reason = (ProposeResult)frame.Reason;
        return Enum.IsDefined(reason) && reason != ProposeResult.Accepted ? reason : ProposeResult.NoLeader;
    }

    private static long AtLeastZero(long value) =>
        value >= 0 ? value : throw new InvalidDataException($"invalid value {value}: it must be 0 or greater");
}
