using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft.Log;

/// <summary>Power cuts while an old key and the last files that need it are removed.</summary>
public sealed class KeyRemovalTests
{
    private static readonly byte[] State = StorageBench.Bytes(100);

    [Test]
    public void No_snapshot_outlives_its_key_when_only_the_keys_file_reaches_the_disk()
    {
        using var directory = TemporaryDirectory.InMemory();
        var isComplete = false;
        for (var operations = 0; !isComplete; operations++)
        {
            var (before, after) = (directory.Child($"{operations}"), directory.Child($"{operations}-after"));
            Directory.CreateDirectory(before);
            var disk = new CrashDisk(before, new Random(1), int.MaxValue);
            using (var bench = StorageBench.Open(StorageBench.Options(before), disk))
            {
                RotateUntilOneSnapshotNeedsTheOldKey(bench);
                disk.Restart(operations);
                try
                {
                    DropOldKey(bench);
                    isComplete = true;
                }
                catch (LogException e) when (e.Message.Contains("the disk is gone", StringComparison.Ordinal))
                {
                    // The power cut.
                }
            }
            disk.Crash(after, survives: name => name == DataFiles.Keys);
            var needed = Directory.GetFiles(after, "*" + DataFiles.SnapshotSuffix).Select(SnapshotFile.KeyId).ToArray();

            using var reopened = StorageBench.Open(StorageBench.Options(after));
            Assert.That(reopened.Storage.LastIndex, Is.EqualTo(3));
            var keys = LogKeys.Open(after, new PosixDisk(), _ => { }, mayCreate: false);
            Assert.That(needed.Where(keys.Lacks), Is.Empty, $"power cut after {operations} operations");
        }
    }

    [TestCase(DataFiles.SnapshotSuffix), TestCase(DataFiles.ReceiveSuffix)]
    public void A_deleted_file_that_came_back_without_its_key_is_deleted_again(string suffix)
    {
        using var directory = TemporaryDirectory.InMemory();
        var options = StorageBench.Options(directory.Child("raft"));
        string path;
        using (var bench = StorageBench.Open(options))
        {
            bench.Storage.Save(new Flush { Chunk = StorageBench.Chunks(new LogPosition(9, 1), State, 50)[0] });
            RotateUntilOneSnapshotNeedsTheOldKey(bench);
            path = Directory.GetFiles(options.Directory, "*" + suffix).Min(StringComparer.Ordinal)!;
            var bytes = File.ReadAllBytes(path);
            bench.Storage.Save(new Flush { Chunk = StorageBench.Chunks(new LogPosition(8, 2), State, 50)[0] });
            DropOldKey(bench);
            File.WriteAllBytes(path, bytes);
        }

        using var reopened = StorageBench.Open(options);
        Assert.That(reopened.Snapshot!.Position.Index, Is.EqualTo(3));
        Assert.That(path, Does.Not.Exist);
    }

    private static void RotateUntilOneSnapshotNeedsTheOldKey(StorageBench bench)
    {
        bench.Append(1, 1, "a");
        bench.WriteSnapshot(1, 1, State);
        bench.Storage.Rotate();
        bench.Append(2, 1, "b", "c");
        bench.Storage.RemoveThrough(bench.WriteSnapshot(2, 1, State));
    }

    /// <summary>Deletes no segment, which would flush the directory as a side effect.</summary>
    private static void DropOldKey(StorageBench bench)
    {
        bench.Storage.RemoveThrough(bench.WriteSnapshot(3, 1, State));
        Assert.That(bench.Storage.HasOldKeys, Is.False);
    }
}
