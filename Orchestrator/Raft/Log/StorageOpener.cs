using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>Creates a Raft member's data directory, or recovers its snapshot, log and hard state from it.</summary>
internal sealed class StorageOpener(RaftStorageOptions options, ILogDisk disk, Action<Span<byte>> random)
{
    private readonly string _directory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.Directory));

    private MemberFile MemberFile => new(_directory, disk);

    private StoredMember NewMember => new()
    {
        Id = options.InitialMember.Id, Node = options.Node, Initial = options.InitialMember.Initial,
    };

    public OpenedStorage Run(ILogger logger)
    {
        LogDirectory.Create(disk, _directory);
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
        LogDirectory.Create(disk, _directory);
        using var dirLock = DirectoryLock.Acquire(_directory);
        if (Directory.EnumerateFiles(_directory).Any(path => Path.GetFileName(path) != DataFiles.Lock))
            throw new LogException(LogFailure.InUse, $"{_directory} contains files of another Raft log. Nothing was "
                + "changed. Specify a directory that is empty or does not exist.");
        var env = OpenEnv(mayCreateKeys: true, NullLogger.Instance);
        SnapshotFile.Write(env, snapshot.Position.Index, SnapshotFiles.Content(snapshot));
        MemberFile.Save(NewMember with { HardState = new HardState(snapshot.Position.Term, MemberId.None) });
    }

    private OpenedStorage Recover(DirectoryLock dirLock, ILogger logger)
    {
        RequireSupportedVersions();
        var loaded = LoadMember();
        LogDirectory.Clean(disk, _directory);
        var member = loaded ?? NewMember;
        var env = OpenEnv(mayCreateKeys: loaded is null, logger);
        var snapshots = new SnapshotFiles(env);
        var snapshot = snapshots.Load(member.Initial);
        var entries = new RecoveredEntries(snapshot.Start.Snapshot.Index, options);
        var log = DurableLog.Open(env, snapshot.Start, entries.Add);
        if (loaded is null)
            MemberFile.Save(member);
        snapshots.QuarantineDamaged(snapshot.Damaged);
        snapshots.DropKeyless(); // older snapshots whose encryption key is gone
        snapshots.DropOtherGroups(member.Initial); // left by a forced recovery
        var received = ReceivedSnapshot.Recover(env, snapshots.Newest);
        var storage = new RaftStorage(new StorageContext(env, dirLock, MemberFile, member, snapshots, log, received));
        var state = new RecoveredState
        {
            HardState = member.HardState,
            Snapshot = snapshot.Start.Snapshot,
            Membership = snapshot.Snapshot?.Membership ?? member.Initial,
            Entries = entries.KeptIn(log),
            Received = received is null
                ? default
                : new ReceivedPart(received.Position, received.Length, received.Total),
        };
        return new OpenedStorage(storage, state, snapshot.Snapshot);
    }

    /// <summary>Runs before any repair, so that a directory with a file of another version stays unchanged.</summary>
    private void RequireSupportedVersions()
    {
        foreach (var index in DataFiles.Indexes(_directory, DataFiles.SegmentSuffix))
            Require(DataFiles.Segment(_directory, index), FileHeader.Segment);
        foreach (var index in DataFiles.Indexes(_directory, DataFiles.SnapshotSuffix))
            Require(DataFiles.Snapshot(_directory, index), FileHeader.Snapshot);

        static void Require(string path, ReadOnlySpan<byte> kind)
        {
            using var window = new FileWindow(path);
            FileHeader.RequireSupportedVersion(window, kind);
        }
    }

    private StoredMember? LoadMember()
    {
        var loaded = MemberFile.Load();
        if (loaded is not null && loaded.Node != options.Node)
            throw new LogException(LogFailure.WrongMember, $"data directory {_directory} belongs to member "
                + $"{loaded.Node}, but this member is {options.Node}. Give each member its own directory.");
        return loaded;
    }

    private LogEnv OpenEnv(bool mayCreateKeys, ILogger logger) => new()
    {
        Directory = _directory,
        Disk = disk,
        Keys = LogKeys.Open(_directory, disk, random, mayCreateKeys, options.Encryption),
        Logger = logger,
        SegmentBytes = options.SegmentBytes,
        ReserveBytes = options.ReserveBytes,
    };
}

/// <param name="Received">a partial snapshot received before the restart</param>
public sealed record StorageContext(
    LogEnv Env, DirectoryLock Lock, MemberFile MemberFile, StoredMember Member, SnapshotFiles Snapshots, DurableLog Log,
    ReceivedSnapshot? Received);
