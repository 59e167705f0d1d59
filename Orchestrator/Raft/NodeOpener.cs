using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Library;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

internal static class NodeOpener
{
    /// <exception cref="LogException">the directory cannot be used</exception>
    public static NodeLoopContext Open(RaftNodeOptions options, RaftContext context)
    {
        var opened = OpenStorage(options, context);
        try
        {
            return Assemble(options, context, opened);
        }
        catch
        {
            opened.Storage.Dispose();
            throw;
        }
    }

    public static OpenedStorage OpenStorage(RaftNodeOptions options, RaftContext context) =>
        RaftStorage.Open(StorageOptions(options, context), context.Disk, context.Ids.Fill, context.Logger);

    public static NewMember BootstrapMember(RaftNodeOptions options, RaftContext context)
    {
        var id = new MemberId((ulong)context.Ids.NextNumber() | 1); // never 0, which means none
        return new NewMember(id, new Membership
        {
            Incarnation = (ulong)context.Ids.NextNumber(),
            Members = [new Member(id, options.Node, options.Address, IsVoter: true)],
        });
    }

    public static RaftStorageOptions StorageOptions(RaftNodeOptions options, RaftContext context) => new()
    {
        Directory = options.Directory,
        Node = options.Node,
        InitialMember = context.InitialMember ?? BootstrapMember(options, context),
        Encryption = context.Encryption,
        SegmentBytes = options.SegmentBytes,
        KeptEntries = options.KeptEntries,
        KeptBytes = options.KeptBytes,
    };

    private static NodeLoopContext Assemble(RaftNodeOptions options, RaftContext context, OpenedStorage opened)
    {
        var self = opened.Storage.Member.Id;
        var start = opened.State;
        var state = new ReplicatedState(context.Machine);
        if (opened.Snapshot is { } snapshot)
            state.ReadSnapshot(snapshot.Position.Index, snapshot.State).Invoke(); // the returned action installs it
        var core = new RaftCore(options.ForCore(self, (int)context.Ids.NextNumber()), start);
        var wake = new Signal(context.Time);
        var loop = new NodeLoopContext
        {
            Options = options,
            Self = self,
            Core = core,
            Shared = new SharedCore(core, self, context.Transport, wake.Set),
            Disk = new NodeDisk(opened.Storage, state.ReadSnapshot, wake.Set, context.Logger),
            State = state,
            Start = new AppliedState(start.Snapshot, start.Membership),
            Inbox = new NodeInbox(options, wake.Set),
            Wake = wake,
            StatusPublisher = new StatusBroadcaster(new MemberStatus
            {
                Self = self,
                Membership = core.Membership,
                Committed = core.CommittedMembership,
                Format = context.Format,
            }),
            Dependencies = context,
        };
        loop.SetApplied(start.Snapshot.Index);
        context.Transport.Attach(self, start.Membership.Incarnation, context.Format, loop.Inbox.OnPeerLost);
        return loop;
    }
}
