using System.Buffers.Binary;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft.Log;

public sealed class FileVersionTests
{
    [Test]
    public void A_file_of_another_version_is_refused_before_anything_is_repaired(
        [Values("hardstate", "keys", "00000000000000000001.log", "00000000000000000001.snap")] string name,
        [Values(1u, 3u)] uint version)
    {
        using var directory = TemporaryDirectory.InMemory();
        var options = StorageBench.Options(directory.Path);
        using (var bench = StorageBench.Open(options))
        {
            bench.Append(1, 1, "a", "b", "c");
            bench.WriteSnapshot(1, 1, [1]);
            bench.WriteSnapshot(2, 1, [2]);
        }
        File.WriteAllBytes(DataFiles.Segment(directory.Path, 4), []); // a torn segment, which recovery deletes
        var path = directory.Child(name);
        LogBench.Change(path, bytes =>
        {
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), version);
            Crc32C.WriteAfter(bytes, 12);
            return bytes;
        });
        var before = Files();

        var refusal = Assert.Throws<LogException>(() => StorageBench.Open(options));

        Assert.That(refusal.Failure, Is.EqualTo(version == 1 ? LogFailure.ObsoleteVersion : LogFailure.NewerVersion));
        Assert.That(refusal.Message, Does.StartWith($"{path} has format version {version}").And.EndWith("Nothing was changed."));
        Assert.That(Files(), Is.EquivalentTo(before));

        string[] Files() =>
        [
            .. Directory.GetFiles(directory.Path).Where(file => Path.GetFileName(file) != DataFiles.Lock)
                .Select(file => $"{file} {Convert.ToHexString(File.ReadAllBytes(file))}"),
        ];
    }
}
