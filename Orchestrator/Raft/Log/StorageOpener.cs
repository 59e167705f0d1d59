using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>Creates a Raft member's data directory, or recovers its snapshot, log and hard state from it.</summary>
internal sealed class StorageOpener
{
    private readonly RaftStorageOptions _options;
    private readonly ILogDisk _disk;
    private readonly Action<Span<byte>> _random;
    private readonly string _directory;
    private readonly MemberFile _memberFile;

    public StorageOpener(RaftStorageOptions options, ILogDisk disk, Action<Span<byte>> random)
    {
        _options = options;
        _disk = disk;
        _random = random;
        _directory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.Directory));
        _memberFile = new MemberFile(_directory, disk);
    }

    private StoredMember NewMember => new()
    {
        Id = _options.InitialMember.Id, Node = _options.Node, Initial = _options.InitialMember.Initial,
    };

    public OpenedStorage Run(ILogger logger)
    {
        LogDirectory.Create(_disk, _directory);
        var dirLock = DirectoryLock.Acquire(_directory);
        try
        {
            return Recover(dirLock, logger);
        }
        catch
        {
            dirLock.Dispose();
            throw;
        }
    }

    public void Create(StoredSnapshot snapshot)
    {
        LogDirectory.Create(_disk, _directory);
        using var dirLock = DirectoryLock.Acquire(_directory);
        if (Directory.EnumerateFiles(_directory).Any(path => Path.GetFileName(path) != DataFiles.Lock))
            throw new LogException(LogFailure.InUse, $"{_directory} contains files of another Raft log. Nothing was "
                + "changed. Specify a directory that is empty or does not exist.");
        var env = OpenEnv(mayCreateKeys: true, NullLogger.Instance);
        SnapshotFile.Write(env, snapshot.Position.Index, SnapshotFiles.Content(snapshot));
        _memberFile.Save(NewMember with { HardState = new HardState(snapshot.Position.Term, MemberId.None) });
    }

    private OpenedStorage Recover(DirectoryLock dirLock, ILogger logger)
    {
        LogDirectory.Clean(_disk, _directory);
        var loaded = LoadMember();
        var member = loaded?.Member ?? NewMember;
        var isCurrentFormat = loaded is { IsFirstFormat: false }; // false for a new or unencrypted (format 1) directory
        var env = OpenEnv(mayCreateKeys: !isCurrentFormat, logger);
        var snapshots = new SnapshotFiles(env);
        var snapshot = snapshots.Load(member.Initial);
        var entries = new RecoveredEntries(snapshot.Start.Snapshot.Index, _options);
        var log = DurableLog.Open(env, snapshot.Start, entries.Add);
        if (!isCurrentFormat)
            _memberFile.Save(member); // before snapshots are rewritten, so that all have the same member ID
        snapshots.Upgrade(member.Initial); // from the unencrypted format 1
        snapshots.QuarantineDamaged(snapshot.Damaged);
        snapshots.DropKeyless(); // older snapshots whose encryption key is gone
        snapshots.DropOtherGroups(member.Initial); // left by a forced recovery
        var context = new StorageContext
        {
            Env = env,
            Lock = dirLock,
            MemberFile = _memberFile,
            Member = member,
            Snapshots = snapshots,
            Log = log,
            Received = ReceivedSnapshot.Recover(env, snapshots.Newest),
        };
        return new OpenedStorage(new RaftStorage(context), State(context, snapshot, entries), snapshot.Snapshot);
    }

    private static RecoveredState State(
        StorageContext context, LoadedSnapshot snapshot, RecoveredEntries entries) => new()
    {
        HardState = context.Member.HardState,
        Snapshot = snapshot.Start.Snapshot,
        Membership = snapshot.Snapshot?.Membership ?? context.Member.Initial,
        Entries = entries.KeptIn(context.Log),
        Received = context.Received is { } received
            ? new ReceivedPart(received.Position, received.Length, received.Total)
            : default,
    };

    private LoadedMember? LoadMember()
    {
        var loaded = _memberFile.Load(NewMember);
        if (loaded is { } known && known.Member.Node != _options.Node)
            throw new LogException(LogFailure.WrongMember, $"data directory {_directory} belongs to member "
                + $"{known.Member.Node}, but this member is {_options.Node}. Give each member its own directory.");
        Invariant.Require(
            loaded is not { IsFirstFormat: true } || _options.InitialMember.Initial.Members is [{ IsVoter: true }],
            "format 1 is a single manager's");
        return loaded;
    }

    private LogEnv OpenEnv(bool mayCreateKeys, ILogger logger) => new()
    {
        Directory = _directory,
        Disk = _disk,
        Keys = LogKeys.Open(_directory, _disk, _random, mayCreateKeys, _options.Encryption),
        Logger = logger,
        SegmentBytes = _options.SegmentBytes,
        ReserveBytes = _options.ReserveBytes,
    };
}

public sealed record StorageContext
{
    public required LogEnv Env { get; init; }
    public required DirectoryLock Lock { get; init; }
    public required MemberFile MemberFile { get; init; }
    public required StoredMember Member { get; init; }
    public required SnapshotFiles Snapshots { get; init; }
    public required DurableLog Log { get; init; }

    /// <summary>A partial snapshot received before the restart.</summary>
    public required ReceivedSnapshot? Received { get; init; }
}
