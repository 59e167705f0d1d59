using System.Formats.Tar;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Tests.Unit.TaskAccess;

public sealed class OwnerFilterTests
{
    [Test]
    public void Only_the_owners_of_known_entries_change([Seeds(20)] int seed)
    {
        var random = new Random(seed);
        var files = Enumerable.Range(0, 8).Select(index => (
            Name: $"{index}/{new string('é', random.Next(200))}x", Data: random.GetItems<byte>([0, 48, 76], random.Next(2000)),
            Owner: random.Next(2) == 0 ? 0 : random.Next())).ToArray();
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive, leaveOpen: true))
            foreach (var (name, data, _) in files)
                writer.WriteEntry(new GnuTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(data) });
        var filter = new OwnerFilter(name => files.Single(file => file.Name == name).Owner is > 0 and var id ? ((uint)id, 7) : null);

        using var passed = new MemoryStream();
        foreach (var chunk in archive.ToArray().Chunk(random.Next(1, 1500)))
            passed.Write(filter.Transform(chunk).Span);

        Assert.That(passed.Length, Is.EqualTo(archive.Length));
        passed.Position = 0;
        using var reader = new TarReader(passed);
        foreach (var (name, data, owner) in files)
        {
            var entry = reader.GetNextEntry(copyData: true)!;
            Assert.That((entry.Name, entry.Uid, entry.Gid), Is.EqualTo((name, owner, owner == 0 ? 0 : 7)));
            Assert.That((entry.DataStream as MemoryStream)?.ToArray() ?? [], Is.EqualTo(data));
        }
    }

    [Test]
    public void Damaged_data_passes_at_its_length([Seeds(20)] int seed)
    {
        var data = new Random(seed).GetItems<byte>([0, 0, 0, 0, 0, 0, 48, 49, 76, 128, 255], 512 * 20);
        Assert.That(new OwnerFilter(_ => (1, 1)).Transform(data).Length, Is.EqualTo(data.Length));
    }
}
